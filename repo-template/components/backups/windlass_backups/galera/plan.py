"""Decides what a restore does to Galera, and in which order. `galera_swap` queries the server and runs the steps."""

import re
from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum, auto
from itertools import count

from windlass_lib.sql.mariadb import identifier, text

from ..mariadb import Table
from ..restore.targets import Target
from ..system import Json
from ..units import counted, stamp

LONGEST_NAME = 64
NO_KEY_CHECKS = "SET foreign_key_checks = 0"
WORK_PREFIXES = ("windlass_restore_", "windlass_replaced_")
# The other members ignore a session's setting. They would lack a table with wide rows, and leave at its first row.
NOT_STRICT = "SET STATEMENT innodb_strict_mode = 0 FOR "
# How versioned tables mark their current rows: MariaDB 10, and MariaDB 11.8.
OLD_ROW_END, NEW_ROW_END = b"'2038-01-19 03:14:07.999999'", b"'2106-02-07 06:28:15.999999'"
OTHER_ENGINE = re.compile(rb"(?<= ENGINE)( ?= ?)(MyISAM|Aria|MEMORY|ARCHIVE|CSV)\b")
OTHER_OPTIONS = re.compile(rb" (ROW_FORMAT=(FIXED|PAGE)|KEY_BLOCK_SIZE=\d+|PAGE_CHECKSUM=\d|TRANSACTIONAL=\d)")
ZONE_TABLES = ("time_zone", "time_zone_leap_second", "time_zone_name", "time_zone_transition", "time_zone_transition_type")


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
    # A store with release 0.3.0 sends none of the following, and its nodes expect only InnoDB's in `checksums`.
    other_checksums: Json = field(default_factory=dict)
    # Names, and the reasons for the operator. The live tables stay.
    left_out: dict[str, str] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    # A function can be created only with log_bin_trust_function_creators.
    needs_trust: bool = False
    has_zones: bool = False
    # The bytes that each member could spare, or None if it did not answer.
    room: dict[str, int | None] = field(default_factory=dict)

    @property
    def needed_room(self) -> int:
        """Once as tables, and once in the binary log."""
        return 2 * self.size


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
    # Dropped from a live table, which could otherwise take no more rows.
    ORPHANED = auto()


@dataclass(frozen=True)
class Evidence:
    """The state of a database that shows that the RENAME has happened."""

    database: str
    has_tables: bool


def databases(target: Target, now: float) -> Databases:
    suffix = f"{stamp(now).lower()}_{target.database}"
    return Databases(target.database, *(f"{prefix}{suffix}"[:LONGEST_NAME].rstrip() for prefix in WORK_PREFIXES))


def unused_databases(target: Target, now: float, existing: Container[str]) -> Databases:
    """Two restores may begin in one second, and long names are cut."""
    candidates = (databases(target, now + delay) for delay in count())
    return next(names for names in candidates if names.staging not in existing and names.kept not in existing)


def lacking_room(export: Export, here: str, room_here: int) -> dict[str, int]:
    """What this member has used since the store asked, the others have used too."""
    used = max((export.room.get(here) or room_here) - room_here, 0)
    rooms = {name: room - used for name, room in export.room.items() if room is not None} | {here: room_here}
    return {name: room for name, room in rooms.items() if room < export.needed_room}


def replaced_tables(target: Target, live: dict[str, str], left_out: Container[str] = ()) -> list[str]:
    """Also those that the backup lacks. A view cannot move to another database."""
    return [name for name, kind in live.items() if kind != "VIEW" and target.includes(name) and name not in left_out]


def displaced_views(live: dict[str, str], staged: list[str]) -> dict[str, str]:
    """Live views that have the name of a saved table, and their names between the RENAME and their end."""
    spare = (name for number in count() if (name := f"windlass_view_{number}") not in live)
    return {name: next(spare) for name in staged if live.get(name) == "VIEW"}


def preview(database: str, live_rows: dict[str, int | None], export: Export, live_views: Container[str] = ()) -> list[str]:
    lines = []
    states = {table: "unreadable" if rows is None else counted(rows, "row") for table, rows in live_rows.items()}
    for table in sorted({*live_rows, *export.tables}):
        now = states.get(table, "a view" if table in live_views else "missing")
        then = counted(export.rows[table], "row") if table in export.tables else "missing"
        lines.append(f"{database}.{table}: {now} now, {then} in the backup")
    lines += [f"{database}.{view}: a view" for view in export.views]
    lines += [f"NOT restored: {reason}" for reason in export.left_out.values()]
    lines += [f"The free disk space of {name} is unknown" for name, room in export.room.items() if room is None]
    return lines + export.notes + [f"The backup is from after {drop}" for drop in export.drops]


def orphaned_keys(database: str, replaced: list[str], export: Export, keys: list[ForeignKey]) -> list[ForeignKey]:
    """Before the swap: the keys of remaining tables whose parent the backup lacks."""
    gone = {*replaced} - {*export.tables}
    remaining = [key for key in keys if key.schema != database or key.table not in replaced]
    return [key for key in remaining if key.parent_schema == database and key.parent in gone]


def create_database(name: str, export: Export) -> str:
    return f"CREATE DATABASE IF NOT EXISTS {identifier(name)} COLLATE {text(export.collation)}"


def stage(names: Databases, export: Export) -> list[str]:
    """A column's default names its sequence with the database, so a missing one gets a marked placeholder."""
    sequences = [identifier(names.live, name) for name, kind in export.tables.items() if kind == "SEQUENCE"]
    return [
        create_database(names.staging, export),
        *([create_database(names.live, export)] if sequences else []),
        *(f"CREATE SEQUENCE IF NOT EXISTS {sequence} NOCACHE COMMENT {text(names.staging)}" for sequence in sequences),
    ]


def adapted(dump: Iterable[bytes], has_new_row_end: bool) -> Iterator[bytes]:
    """Fits the lines of exported tables to the server that loads them. No value contains a line break."""
    foreign, native = (OLD_ROW_END, NEW_ROW_END) if has_new_row_end else (NEW_ROW_END, OLD_ROW_END)
    is_history = False
    for line in dump:
        if line.startswith(b"CREATE TABLE `"):
            yield NOT_STRICT.encode()
        elif line.startswith(b"/*M!"):
            is_history = b"system_versioning_insert_history=1" in line
        yield line.replace(foreign, native) if is_history else line


def as_innodb(dump: Iterable[bytes]) -> Iterator[bytes]:
    """For a cluster that refuses other engines. A table's options follow its columns, and its partitions follow them."""
    is_converting = False
    for line in dump:
        if line.startswith(b") ENGINE="):
            options, mark, comment = line.partition(b" COMMENT=")
            is_converting = bool(OTHER_ENGINE.search(options))
            if is_converting:
                line = OTHER_OPTIONS.sub(b"", OTHER_ENGINE.sub(rb"\1InnoDB", options)) + mark + comment
        elif is_converting:
            line = OTHER_ENGINE.sub(rb"\1InnoDB", line)
        is_converting = is_converting and not line.endswith(b";\n")
        yield line


def after_failed_staging(names: Databases, placeholders: list[Table]) -> list[str]:
    sequences = (f"DROP SEQUENCE {identifier(*sequence)}" for sequence in placeholders)
    return [NO_KEY_CHECKS, f"DROP DATABASE IF EXISTS {identifier(names.staging)}", *sequences]


def swap(names: Databases, replaced: list[str], staged: list[str], triggers: list[Trigger], views: dict[str, str]) -> list[str]:
    """All tables move in one RENAME, which is atomic."""
    moves = [(Table(names.live, old), Table(names.live, new)) for old, new in views.items()]
    moves += [(Table(names.live, table), Table(names.kept, table)) for table in replaced]
    moves += [(Table(names.staging, table), Table(names.live, table)) for table in staged]
    renames = ", ".join(f"{identifier(*old)} TO {identifier(*new)}" for old, new in moves)
    statements = [f"CREATE DATABASE {identifier(names.kept)}"] if replaced else []
    # A table with triggers cannot move to another database.
    statements += [f"DROP TRIGGER {identifier(names.live, trigger.name)}" for trigger in triggers if trigger.table in replaced]
    return [*statements, f"RENAME TABLE {renames}" if moves else "DO 0"]


def evidence_of_swap(names: Databases, staged: list[str]) -> Evidence:
    return Evidence(names.staging, has_tables=False) if staged else Evidence(names.kept, has_tables=True)


def after_failed_swap(names: Databases, kept_has_tables: bool) -> list[str]:
    unused = [names.staging] if kept_has_tables else [names.staging, names.kept]
    return [f"DROP DATABASE IF EXISTS {identifier(name)}" for name in unused]


def key_fate(names: Databases, key: ForeignKey, existing: Container[Table]) -> KeyFate:
    """Foreign keys follow a renamed table. Live tables must refer to live tables, and kept ones must not constrain them."""
    ends = {key.schema, key.parent_schema}
    if key.schema == key.parent_schema or ends.isdisjoint({names.staging, names.kept}):
        return KeyFate.UNTOUCHED
    if key.schema == names.kept:
        return KeyFate.DROPPED
    is_orphan = key.parent_schema == names.kept and Table(names.live, key.parent) not in existing
    return KeyFate.ORPHANED if is_orphan else KeyFate.REPOINTED


def key_definition(database: str, key: ForeignKey, columns: list[tuple[str, str]]) -> str:
    referring, referred = (", ".join(map(identifier, side)) for side in zip(*columns, strict=True))
    rules = [f"ON {event} {rule}" for event, rule in (("UPDATE", key.on_update), ("DELETE", key.on_delete)) if rule != "RESTRICT"]
    return f"FOREIGN KEY ({referring}) REFERENCES {identifier(database, key.parent)} ({referred}) {' '.join(rules)}".rstrip()


def _alter(database: str, table: str) -> str:
    """MariaDB would refuse to alter a versioned table, or one with wide rows."""
    settings = "innodb_strict_mode = 0, system_versioning_alter_history = KEEP"
    return f"SET STATEMENT {settings} FOR ALTER TABLE {identifier(database, table)}"


def reconnect(names: Databases, key: ForeignKey, fate: KeyFate, columns: list[tuple[str, str]]) -> list[Step]:
    """Follows the swap. `columns` pairs each column of the key with the column of its parent."""
    if fate is KeyFate.UNTOUCHED:
        return []
    alter = _alter(key.schema, key.table)
    statements = [NO_KEY_CHECKS, f"{alter} DROP FOREIGN KEY {identifier(key.name)}"]
    if fate is KeyFate.REPOINTED:
        statements.append(f"{alter} ADD CONSTRAINT {identifier(key.name)} {key_definition(names.live, key, columns)}")
    return [Sql(statements)]


def keep_index_name(key: ForeignKey, lost: set[str]) -> list[Step]:
    """An index that MariaDB made for a key takes the key's name when that is added again. In a replay it does not."""
    rename = f"{_alter(key.schema, key.table)} RENAME INDEX IF EXISTS {identifier(key.name)}"
    return [Sql([f"{rename} TO {identifier(name)}"]) for name in lost]


def load_zones(only_innodb: bool) -> list[Step]:
    """As mariadb-tzinfo-to-sql does it, because Galera replicates only InnoDB."""
    before, after = (
        Sql([f"ALTER TABLE mysql.{name} ENGINE = {engine}" for name in ZONE_TABLES]) for engine in ("InnoDB", "Aria")
    )
    return [before, Load("zones", "mysql"), *([] if only_innodb else [after])]


def enable_event(database: str, name: str, definer: str) -> Step:
    """Without its definer the event would run as root. A role has no host."""
    account = "@".join(identifier(part) for part in definer.rsplit("@", 1) if part)
    return Sql([f"ALTER DEFINER = {account} EVENT {identifier(database, name)} ENABLE"])


def clean_up(names: Databases, sequence_columns: list[tuple[str, str]]) -> list[Step]:
    """A kept table still names the live sequence. No dump could be loaded in which that comes later, or is missing."""
    detach = [Sql([f"{_alter(names.kept, table)} ALTER {identifier(column)} DROP DEFAULT"]) for table, column in sequence_columns]
    return [*detach, Sql([f"DROP DATABASE {identifier(names.staging)}"])]
