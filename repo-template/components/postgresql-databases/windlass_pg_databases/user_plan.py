"""Decides which users can log in with which passwords. No I/O."""

from dataclasses import dataclass, field, replace
from enum import Enum, auto

from .passwords import matches

OWNER = "owner"


@dataclass(frozen=True)
class User:
    name: str
    database: str
    access: str
    password: str = field(repr=False)


@dataclass(frozen=True)
class Database:
    name: str
    locale: str
    extensions: list[str]
    users: list[User]


@dataclass(frozen=True)
class Login:
    """A role as the server has it, or is to have it."""

    # The first is the role's own. With several, the role logs in through PAM.
    verifiers: tuple[str, ...]
    # Those to which Windlass has admitted it. None at all: the role is unmanaged.
    databases: frozenset[str] = frozenset()
    is_locked: bool = False
    # It has an attribute such as SUPERUSER.
    is_privileged: bool = False
    owns: frozenset[str] = frozenset()


class Obstacle(Enum):
    UNMANAGED = auto()
    PRIVILEGED = auto()
    OWNS_DATABASE = auto()


def _matching(user: User, login: Login) -> tuple[str, ...]:
    return tuple(verifier for verifier in login.verifiers if matches(user.password, verifier))[:1]


def obstacle(user: User, login: Login) -> Obstacle | None:
    """A role is adopted only if that locks nobody out, and gives an application no more than its definition says."""
    if not login.databases and login.is_privileged:
        return Obstacle.PRIVILEGED
    if not login.databases and (login.is_locked or not _matching(user, login)):
        return Obstacle.UNMANAGED
    return Obstacle.OWNS_DATABASE if user.access != OWNER and login.owns else None


def granted(user: User, login: Login | None, new_verifier: str) -> Login:
    """Whatever worked before still works."""
    login = login or Login(())
    # Nobody uses the passwords from before its removal.
    kept = replace(login, verifiers=(), is_locked=False) if login.is_locked else login
    verifiers = kept.verifiers if _matching(user, kept) else (*kept.verifiers, new_verifier)
    return replace(kept, verifiers=verifiers, databases=login.databases | {user.database})


def revoked(user: User | None, login: Login) -> Login:
    """Only what is defined still works."""
    if not login.databases:
        return login
    if user is None:
        return replace(login, verifiers=login.verifiers[:1], is_locked=True)
    # This node's files are behind the server then, or were never applied.
    if not _matching(user, login) or user.database not in login.databases:
        return login
    return replace(login, verifiers=_matching(user, login), databases=frozenset({user.database}))
