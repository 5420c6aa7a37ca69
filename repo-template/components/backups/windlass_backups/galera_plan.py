"""Decides what a restore does to Galera, and in which order. `galera_restore` queries the server and runs the steps."""

from dataclasses import dataclass
from enum import Enum, auto

from .mariadb import identifier, text
from .system import Json
from .targets import Target
from .units import counted, stamp

LONGEST_NAME = 64
NO_KEY_CHECKS = "SET foreign_key_checks = 0"


@dataclass(frozen=True)
class Export:
    """The `facts.json` that the scratch server writes beside the exported tables."""

    collation: str
    # Names and types, also of sequences.
    tables: dict[str, str]
    views: list[str]
    rows: dict[str, int]
    size: int
    checksums: Json
    # The last replayed statements that dropped something.
    drops: list[str]


@dataclass(frozen=True)
class Databases:
    """Tables move from `live` to `kept`, and from `staging` to `live`."""

    live: str
    staging: str
    kept: str


@dataclass(frozen=True)
class Sql:
    """Statements that share a session."""

    statements: list[str]


@dataclass(frozen=True)
class Load:
    """Loads PART.sql.gz of the export."""

    part: str
    database: str


Step = Sql | Load


@dataclass(frozen=True)
class Trigger:
    name: str
    table: str


@dataclass(frozen=True)
class ForeignKey:
    schema: str
    table: str
    name: str
    parent_schema: str
    parent: str
    on_update: str
    on_delete: str


class KeyFate(Enum):
    UNTOUCHED = auto()
    DROPPED = auto()
    REPOINTED = auto()


@dataclass(frozen=True)
class Evidence:
    """The state of a database that shows that the RENAME has happened."""

    database: str
    has_tables: bool


def databases(target: Target, now: float) -> Databases:
    suffix = f"{stamp(now).lower()}_{target.database}"
    return Databases(target.database, f"windlass_restore_{suffix}"[:LONGEST_NAME], f"windlass_replaced_{suffix}"[:LONGEST_NAME])


def replaced_tables(target: Target, live: dict[str, str]) -> list[str]:
    """Also those that the backup lacks. A view cannot move to another database."""
    return [name for name, kind in live.items() if kind != "VIEW" and target.includes(name)]


def preview(database: str, live_rows: dict[str, int], export: Export) -> list[str]:
    lines = []
    for table in sorted({*live_rows, *export.tables}):
        now = counted(live_rows[table], "row") if table in live_rows else "missing"
        then = counted(export.rows[table], "row") if table in export.tables else "missing"
        lines.append(f"{database}.{table}: {now} now, {then} in the backup")
    lines += [f"{database}.{view}: a view" for view in export.views]
    return lines + [f"The backup is from after {drop}" for drop in export.drops]


def stage(names: Databases, export: Export) -> list[Step]:
    collation = text(export.collation)
    create = [f"CREATE DATABASE IF NOT EXISTS {identifier(name)} COLLATE {collation}" for name in (names.live, names.staging)]
    # A column's default names its sequence with the database.
    sequences = [identifier(names.live, name) for name, kind in export.tables.items() if kind == "SEQUENCE"]
    return [
        Sql(create),
        *(Sql([f"CREATE SEQUENCE IF NOT EXISTS {sequence} NOCACHE"]) for sequence in sequences),
        Load("tables", names.staging),
    ]


def after_failed_staging(names: Databases) -> list[str]:
    return [NO_KEY_CHECKS, f"DROP DATABASE IF EXISTS {identifier(names.staging)}"]


def swap(names: Databases, replaced: list[str], staged: list[str], triggers: list[Trigger]) -> list[str]:
    """All tables move in one RENAME, which is atomic."""
    moves = [(names.live, names.kept, table) for table in replaced] + [(names.staging, names.live, table) for table in staged]
    renames = ", ".join(f"{identifier(old, table)} TO {identifier(new, table)}" for old, new, table in moves)
    statements = [f"CREATE DATABASE {identifier(names.kept)}"] if replaced else []
    # A table with triggers cannot move to another database.
    statements += [f"DROP TRIGGER {identifier(names.live, trigger.name)}" for trigger in triggers if trigger.table in replaced]
    return [*statements, f"RENAME TABLE {renames}" if moves else "DO 0"]


def evidence_of_swap(names: Databases, staged: list[str]) -> Evidence:
    return Evidence(names.staging, has_tables=False) if staged else Evidence(names.kept, has_tables=True)


def after_failed_swap(names: Databases, kept_has_tables: bool) -> list[str]:
    unused = [names.staging] if kept_has_tables else [names.staging, names.kept]
    return [f"DROP DATABASE IF EXISTS {identifier(name)}" for name in unused]


def key_fate(names: Databases, key: ForeignKey) -> KeyFate:
    """Foreign keys follow a renamed table. Live tables must refer to live tables, and kept ones must not constrain them."""
    ends = {key.schema, key.parent_schema}
    if key.schema == key.parent_schema or ends.isdisjoint({names.staging, names.kept}):
        return KeyFate.UNTOUCHED
    return KeyFate.DROPPED if key.schema == names.kept else KeyFate.REPOINTED


def _key_definition(database: str, key: ForeignKey, columns: list[tuple[str, str]]) -> str:
    referring, referred = (", ".join(map(identifier, side)) for side in zip(*columns, strict=True))
    rules = [f"ON {event} {rule}" for event, rule in (("UPDATE", key.on_update), ("DELETE", key.on_delete)) if rule != "RESTRICT"]
    return f"FOREIGN KEY ({referring}) REFERENCES {identifier(database, key.parent)} ({referred}) {' '.join(rules)}"


def reconnect(names: Databases, keys: list[ForeignKey], columns: dict[ForeignKey, list[tuple[str, str]]]) -> list[Step]:
    """Follows the swap. `columns` pairs each column of a repointed key with the column of its parent."""
    statements = [NO_KEY_CHECKS]
    for key in keys:
        alter, fate = f"ALTER TABLE {identifier(key.schema, key.table)}", key_fate(names, key)
        if fate is not KeyFate.UNTOUCHED:
            statements.append(f"{alter} DROP FOREIGN KEY {identifier(key.name)}")
        if fate is KeyFate.REPOINTED:
            statements.append(f"{alter} ADD CONSTRAINT {identifier(key.name)} {_key_definition(names.live, key, columns[key])}")
    # Views may call routines.
    return [Sql(statements), *(Load(part, names.live) for part in ("triggers", "routines", "views"))]


def clean_up(names: Databases, sequence_columns: list[tuple[str, str]]) -> list[Step]:
    """A kept table still names the live sequence. No dump could be loaded in which that comes later, or is missing."""
    detach = [
        Sql([f"ALTER TABLE {identifier(names.kept, table)} ALTER {identifier(column)} DROP DEFAULT"])
        for table, column in sequence_columns
    ]
    return [*detach, Sql([f"DROP DATABASE {identifier(names.staging)}"])]
