"""A restore of one database on a member of the PostgreSQL cluster. `stage` changes nothing that applications use."""

import hashlib
from contextlib import suppress
from pathlib import Path

from windlass_lib.errors import Failure, NotHere
from windlass_lib.process import run

from .. import datasets
from ..errors import DiskFull
from ..restore.targets import Target
from ..system import read_json, settings
from ..units import counted, size
from . import member as wal_member
from .database import FACTS, Server

PRIMARY = Server(("windlass-postgresql", "exec"))
LISTED_TABLES = 20


def _staging(target: Target) -> str:
    """Always the same, so that the next restore deletes what a killed one has left."""
    return f"windlass_restore_{hashlib.sha256(target.name.encode()).hexdigest()[:16]}"


def require_member() -> None:
    if settings()["name"] not in datasets.postgresql_members():
        raise NotHere("PostgreSQL does not run on this node")
    try:
        PRIMARY.sql("SELECT")
    except Failure as error:
        raise NotHere(str(error)) from error


def has_survived(target: Target, backed_up: int) -> bool:
    """A system identifier begins with the time at which its cluster was created."""
    created = int(PRIMARY.sql("SELECT system_identifier >> 32 & 4294967295 FROM pg_control_system()"))
    return created < backed_up and target.database in PRIMARY.databases()


def describe(target: Target, files: Path) -> list[str]:
    facts = read_json(files / FACTS)
    rooms = read_json(files / "room.json") | {settings()["name"]: wal_member.room()}
    # The other half is for its logs.
    needed = facts["size"] * 3 // 2
    if lacking := [f"{node} has {size(max(room, 0))}" for node, room in rooms.items() if room is not None and room < needed]:
        raise DiskFull(f"the disk is full: each member needs {size(needed)} above its reserve, but {', '.join(lacking)}")
    tables = sorted(facts["tables"].items(), key=lambda table: (-table[1][0], table[0]))
    lines = [f"{name}: {counted(rows, 'row')}" for name, (rows, _) in tables[:LISTED_TABLES]]
    fate = "replace the whole database" if target.database in PRIMARY.databases() else "form a new database"
    return [f"{counted(len(tables), 'table')} will {fate}", *lines, *(["…"] if tables[LISTED_TABLES:] else [])]


def discard(target: Target) -> None:
    with suppress(Failure):
        PRIMARY.drop(_staging(target))


def stage(target: Target, files: Path) -> None:
    PRIMARY.drop(_staging(target))
    # Its members must still have room, now that all parts have arrived.
    describe(target, files)
    try:
        PRIMARY.load(files, _staging(target))
    except BaseException:
        discard(target)
        raise


def apply(target: Target) -> str:
    return run("windlass-load", "swap", target.database, _staging(target))
