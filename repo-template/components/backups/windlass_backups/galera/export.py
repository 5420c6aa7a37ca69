"""Writes the files that a restore sends from the scratch server to a node."""

from collections.abc import Iterable
from dataclasses import asdict
from pathlib import Path

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import identifier, text

from ..mariadb import PLAIN, Server, Table, compressed, within
from ..restore.targets import Target
from ..system import Json, save, save_json
from . import checksums as galera_checksums
from .checksums import INNODB, WITHOUT_SNAPSHOT
from .damage import Fault, Unreadable
from .divergence_plan import RowCount, rows_elsewhere
from .plan import Export
from .replay import Replay


def _advice(table: Table, fault: Fault) -> str:
    if not table.name:
        return f"a trigger, routine or event of {table} {fault}"
    if fault.time is None:
        return f"{table} {fault}. Restore it to an earlier time, or from another member"
    return f"{table} {fault}. Restore it to that time, or to `dump` for the dump alone"


def _notes(replay: Replay, target: Target) -> list[str]:
    server, database = replay.server, target.database
    kinds = {
        "Written during the dump without a lock, so rows may be wrong or doubled": sorted(replay.damage.imprecise),
        "Not InnoDB, so one member had their rows; choose it with `--from`, and `--node` unless they become InnoDB": server.find(
            "tables", WITHOUT_SNAPSHOT, database
        ),
        "FLOAT columns keep six digits": server.find("columns", "data_type = 'float' AND numeric_scale IS NULL", database),
    }
    notes = []
    for note, tables in kinds.items():
        if names := [table.name for table in tables if table.database == database and target.includes(table.name)]:
            notes.append(f"{note}: {', '.join(names)}")
    return notes


def _size(server: Server, database: str, tables: list[str]) -> int:
    # The statistics lag behind a load.
    server.sql(*(f"ANALYZE TABLE {identifier(database, name)}" for name in tables))
    sizes = dict(server.select("table_name, data_length + index_length", f"information_schema.tables WHERE {within(database)}"))
    return sum(sizes[name] or 0 for name in tables)


def _checksums(server: Server, database: str, names: dict[str, str], engines: str) -> Json:
    tables = [table for table in server.find("tables", engines, database) if table.name in names]
    return {table.name: value for table, value in galera_checksums.at_rest(server, tables, database).items()}


def _facts(replay: Replay, target: Target) -> Export:
    server, database = replay.server, target.database
    collations, existing = server.databases(), server.tables(database)
    found = {name: kind for name, kind in existing.items() if target.includes(name)}
    rows = {name: server.count(Table(database, name)) for name, kind in found.items() if kind != "VIEW"}
    for name in (name for name, count in rows.items() if count is None):
        replay.damage.add(Table(database, name), Fault(Unreadable.IN_SCRATCH))
    faults = {table.name: _advice(table, fault) for table, fault in replay.damage.faults.items() if table.database == database}
    if target.table and target.table in faults:
        raise Failure(faults[target.table])
    if database not in collations or (target.table and not found):
        hint = f"The logs show: {'; '.join(replay.drops)}" if replay.drops else f"There are: {', '.join(existing or collations)}"
        raise Failure(f"{target.name} does not exist at that time. {hint}")
    unusable = {*faults, *(view.name for view in server.broken_views(database))}
    tables = {name: kind for name, kind in found.items() if kind != "VIEW" and name not in unusable}
    checksums, other_checksums = (_checksums(server, database, tables, engines) for engines in (INNODB, WITHOUT_SNAPSHOT))
    rows |= {name: int(count) for name, (count, _) in (checksums | other_checksums).items()}
    undeclared = "routine_type = 'FUNCTION' AND is_deterministic = 'NO' AND sql_data_access NOT IN ('NO SQL', 'READS SQL DATA')"
    functions = server.select("1", f"information_schema.routines WHERE routine_schema = {text(database)} AND {undeclared}")
    return Export(
        collation=collations[database],
        tables=tables,
        views=[name for name, kind in found.items() if kind == "VIEW" and name not in unusable],
        rows={name: rows[name] or 0 for name in tables},
        size=_size(server, database, list(tables)),
        checksums=checksums,
        drops=list(replay.drops),
        other_checksums=other_checksums,
        left_out={} if target.table else faults,
        notes=_notes(replay, target) + ([faults[""]] if target.table and "" in faults else []),
        needs_trust=bool(functions) and not target.table,
        has_zones=not target.table and _needs_zones(replay, database),
    )


def _needs_zones(replay: Replay, database: str) -> bool:
    """If the zones are the store's, only an event shows that the node had any."""
    events = f"information_schema.events WHERE event_schema = {text(database)} AND time_zone NOT REGEXP '^([+-]|SYSTEM$)'"
    return bool(replay.server.select("1", "mysql.time_zone_name LIMIT 1" if replay.has_zones else events))


def write(replay: Replay, target: Target, out: Path, room: Json, elsewhere: Iterable[RowCount] = ()) -> None:
    server, database, export = replay.server, target.database, _facts(replay, target)
    unreplicated = {str(Table(database, name)): export.rows[name] for name in export.other_checksums}
    export.notes.extend(rows_elsewhere(unreplicated, elsewhere))
    tables, bare = ["--", database, *export.tables], ["--no-data", "--no-create-info"]
    plain = ["--skip-triggers", *PLAIN]
    parts = {
        "tables": server.dump_data(*plain, *tables) if export.tables else None,
        "routines": None if target.table else server.dump(*bare, "--skip-triggers", "--routines", "--events", "--", database),
        "triggers": server.dump(*bare, *tables) if export.tables else None,
        "views": server.dump("--no-data", "--", database, *export.views) if export.views else None,
        "zones": server.dump("--system=timezones", "--skip-add-locks", *plain) if export.has_zones else None,
    }
    for name, content in parts.items():
        save(out / f"{name}.sql.gz", compressed(content or []))
    save_json(out / "facts.json", asdict(export) | {"room": room})
