"""Puts a complete data directory in the place of the member's. After an interruption, the next start finishes that.

Callers hold `node.data_lock`.
"""

import json
from dataclasses import asdict, dataclass

from . import api, kept, node
from .config_plan import COPY, DATA, HOME, READY, UNFINISHED
from .member_plan import RESERVATION

PENDING = HOME / "replacement.json"


@dataclass(frozen=True)
class Replacement:
    """Directories are given by their names in HOME."""

    source: str
    # Where the member's present data goes.
    old_data: str
    identity: str
    # Otherwise the data is for a new primary, and counts only once etcd has its identity.
    is_copy: bool


def stage(replacement: Replacement) -> None:
    node.write(PENDING, json.dumps(asdict(replacement)))
    (HOME / replacement.source).rename(READY)
    node.run("sync", HOME)


def finish() -> None:
    """Completes or withdraws a staged replacement, and then deletes what is unfinished or discarded."""
    if PENDING.exists():
        replacement = Replacement(**json.loads(PENDING.read_text()))
        if READY.exists() and is_decided(replacement):
            swap(replacement)
        elif READY.exists():
            READY.rename(HOME / replacement.source)
        node.run("sync", HOME)
        PENDING.unlink()
    kept.erase(UNFINISHED)


def is_decided(replacement: Replacement) -> bool:
    if replacement.is_copy or (HOME / replacement.old_data).exists():
        return True
    # Without the reservation, a transaction that is still on its way fails.
    api.store({RESERVATION: None}, [api.unchanged(RESERVATION, node.config().name)])
    return api.keys().get("id") == replacement.identity


def swap(replacement: Replacement) -> None:
    # An earlier copy, on which no server has run.
    kept.erase(COPY)
    if DATA.exists():
        DATA.rename(HOME / replacement.old_data)
    node.LAST_NAME.unlink(missing_ok=True)
    node.write(node.IDENTITY, replacement.identity)
    if replacement.is_copy:
        node.UNUSED.touch()
    READY.rename(COPY if replacement.is_copy else DATA)
