"""Decides by which order a loaded PostgreSQL database sorts text. No I/O."""

import re
from dataclasses import dataclass
from enum import StrEnum

from windlass_lib.errors import Failure


@dataclass(frozen=True)
class Order:
    # Without an encoding.
    locale: str
    is_icu: bool = False

    def __str__(self) -> str:
        return "code point" if self == CODE_POINT else f"{self.locale} ({'ICU' if self.is_icu else 'glibc'})"


CODE_POINT = Order("C")
# Every member has these of glibc's locales. With another, a standby could not open the database.
INSTALLED = {CODE_POINT: "C.UTF-8", Order("en_US"): "en_US.utf8"}


class Sort(StrEnum):
    """The tasks' argument `sort`: whose order counts if the two differ."""

    UNDECIDED = ""
    SOURCE = "source"
    TARGET = "target"


@dataclass(frozen=True)
class Request:
    sort: Sort
    # The task as the owner has called it, without `sort`.
    command: str = ""
    # The definition has a `locale`, which Git would no longer match.
    is_fixed: bool = False


def named(locale: str, is_icu: bool = False) -> Order:
    if is_icu:
        return Order(locale.replace("_", "-"), is_icu=True)
    name = re.sub(r"\.[^@]*", "", locale)
    return CODE_POINT if name in ("C", "POSIX") else Order(name)


def of_creation(options: str) -> Order | None:
    """Reads the options of pg_dump's CREATE DATABASE."""
    values = dict(re.findall(r"(\w+) = '?((?<=')[^']*|\w+)", options))
    if values.get("LOCALE_PROVIDER") == "builtin":
        return CODE_POINT
    if "ICU_LOCALE" in values:
        return named(values["ICU_LOCALE"], is_icu=True)
    locale = values.get("LC_COLLATE") or values.get("LOCALE")
    return named(locale) if locale else None


def choose(source: Order, target: Order, request: Request) -> Order:
    if source == target or request.sort is Sort.TARGET:
        return target
    problem = f"the data is sorted by {source}, but the database sorts by {target}"
    if request.is_fixed:
        obstacle = "The `locale` in its file sets that"
    elif not source.is_icu and source not in INSTALLED:
        closest = source.locale.partition("@")[0].replace("_", "-")
        obstacle = "The cluster lacks the data's order"
        if re.fullmatch("[a-z]{2,3}-[A-Z]{2}", closest):
            obstacle += f", to which a new database with `locale: {closest}` comes closest"
    elif request.sort is Sort.SOURCE:
        return source
    else:
        raise Failure(f"{problem}. To keep the data's order, run `{request.command} sort=source`; `sort=target` changes it")
    raise Failure(f"{problem}. {obstacle}. To change the data's order, run `{request.command} sort=target`")


def columns(order: Order) -> dict[str, str]:
    """The values of pg_database for a new database with this order."""
    locale = INSTALLED[CODE_POINT if order.is_icu else order]
    return {"datcollate": locale, "datctype": locale, "datlocprovider": "i" if order.is_icu else "c", "datlocale": order.locale}
