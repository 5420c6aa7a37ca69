"""Routines, views, triggers and events. MariaDB cannot move them to another database, so they are created again."""

from collections.abc import Iterator
from dataclasses import dataclass

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import identifier, text

from . import mariadb_plan
from .mariadb_client import Login, as_root, select
from .statements import Statement

CATALOGS = (
    ("routine_type, routine_name", "routines WHERE routine_schema = {} ORDER BY routine_type"),
    ("'VIEW', table_name", "views WHERE table_schema = {}"),
    ("'TRIGGER', trigger_name", "triggers WHERE trigger_schema = {} ORDER BY action_order"),
    ("'EVENT', event_name", "events WHERE event_schema = {}"),
)


@dataclass(frozen=True)
class Definition:
    kind: str
    name: str
    # The session's settings, and then CREATE.
    statements: tuple[bytes, bytes]


def read(database: str) -> Iterator[Definition]:
    for columns, source in CATALOGS:
        for kind, name in select(columns, "information_schema." + source.format(text(database))):
            # In its own database, a view names its tables without the database.
            (row,) = as_root(f"USE {identifier(database)}", f"SHOW CREATE {kind} {identifier(name)}")
            zone = row.pop(2) if kind == "EVENT" else b"SYSTEM"
            mode = b"" if kind == "VIEW" else row.pop(1)
            creation = mariadb_plan.without_definer(mariadb_plan.enabled(row[1]) if kind == "EVENT" else row[1])
            settings = b"SET sql_mode = '%b', time_zone = '%b', collation_connection = '%b'" % (mode, zone, row[3])
            # The body may end with a comment.
            yield Definition(kind, name, (settings, creation + b"\n"))


def drop(database: str, definitions: list[Definition]) -> None:
    as_root(*(f"DROP {found.kind} IF EXISTS {identifier(database, found.name)}" for found in definitions))


def create(owner: Login, definitions: list[Definition]) -> list[str]:
    """Returns what has failed. A view may need a later one, so it repeats while any succeeds."""
    while True:
        failed = {}
        for definition in definitions:
            try:
                owner.run(Statement(1, statement) for statement in definition.statements)
            except Failure as failure:
                failed[definition] = f"{definition.kind.lower()} {definition.name} ({failure})"
        if len(failed) in (0, len(definitions)):
            return list(failed.values())
        definitions = list(failed)


def script(definitions: list[Definition]) -> bytes:
    return b"DELIMITER ;;\n" + b"".join(statement + b";;\n" for found in definitions for statement in found.statements)
