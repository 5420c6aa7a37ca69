"""The drill in the scratch server: compares the node's checksums, then restores every database as a node would."""

from pathlib import Path

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import identifier, text

from ..mariadb import Table
from ..restore.targets import Target
from ..system import Json, read_json, workspace
from ..units import counted
from . import checksums as galera_checksums, export as galera_export, plan as galera_plan
from .binlog import Position
from .chains import RULES, log_number
from .checksums import INNODB
from .replay import Replay
from .swap import Restore

HOLDS_ROWS = "table_type NOT IN ('VIEW', 'SEQUENCE')"


def _compare(replay: Replay, recorded: Json) -> tuple[dict[Table, int], list[str]]:
    """The rows of the tables that were compared, and the names of those that differ or are missing."""
    expected, tables = recorded["tables"] | recorded.get("other_tables", {}), {}
    inexact = {*replay.damage.faults, *replay.damage.imprecise}
    for table in sorted({*replay.server.find("tables", HOLDS_ROWS), *inexact}):
        # Release 0.3.0 quoted no name.
        value = expected.pop(str(table) if "other_tables" in recorded else ".".join(table), None)
        if value and table not in inexact:
            tables[table] = value
    found = galera_checksums.at_rest(replay.server, list(tables))
    different = [str(table) for table in tables if tables[table] != found[table]]
    return {table: int(count) for table, (count, _) in found.items()}, sorted([*different, *expected])


def _replicated(replay: Replay) -> Json:
    """The checksums that all members must share. A table whose backup is not exact has None."""
    tables = [table for table in replay.server.find("tables", INNODB) if not table.database.startswith(galera_plan.WORK_PREFIXES)]
    inexact = {*replay.damage.faults, *replay.damage.imprecise}
    found = galera_checksums.at_rest(replay.server, [table for table in tables if table not in inexact])
    return {str(table): found.get(table) for table in (*tables, *inexact)}


def _rehearse(replay: Replay, database: str, folder: Path) -> list[str]:
    target = Target.of_database(database)
    names = galera_plan.unused_databases(target, replay.chain.end(), replay.server.databases())
    try:
        with workspace(folder):
            galera_export.write(replay, target, folder, {})
            restore = Restore(replay.server, target, folder, names)
            restore.stage()
            return restore.swap().problems
    except Failure as error:
        return [str(error)]
    finally:
        unused = (f"DROP DATABASE IF EXISTS {identifier(name)}" for name in (names.staging, names.kept))
        replay.server.sql(galera_plan.NO_KEY_CHECKS, *unused)


def _restore_all(replay: Replay, settings: Json, folder: Path) -> list[str]:
    for name, default in RULES.items():
        value = settings.get(name, default)
        replay.server.sql(f"SET GLOBAL {name} = {int(value) if value.isdigit() else text(value)}")
    databases = [name for name in replay.server.databases() if not name.startswith(galera_plan.WORK_PREFIXES)]
    return [f"a restore of {name} would fail: {problem}" for name in databases for problem in _rehearse(replay, name, folder)]


def summary(compared: dict[Table, int], skipped: list[Table], newer: list[Table]) -> str:
    rows = counted(sum(compared.values()), "row")
    parts = [f"the checksums match for {counted(len(compared), 'table')} with {rows}" if compared else "no table was compared"]
    if skipped:
        parts.append(f"NOT compared, for lack of a consistent read: {counted(len(skipped), 'table')}, such as {skipped[0]}")
    if newer:
        parts.append(f"NOT compared, for lack of checksums: {counted(len(newer), 'newer table')}, such as {newer[0]}")
    return "; ".join(parts)


def run(replay: Replay, folder: Path, mark: str | None) -> tuple[str, Json]:
    """The result, and its details: the tables that were not compared, and the checksums at the mark."""
    if not (path := replay.chain.checksums()):
        raise Failure("the binary logs reach no recorded checksums")
    recorded = read_json(path)
    replay.load_dump()
    own = Position(log_number(recorded["log"]) - replay.chain.first, recorded["position"])
    marked = replay.chain.marks().get(mark) if mark else None
    at_mark = None
    for stop in sorted({own, marked or own}):
        replay.load_logs(Position(*stop))
        if stop == marked:
            at_mark = _replicated(replay)
        if stop == own:
            compared, different = _compare(replay, recorded)
            earlier = {*replay.server.find("tables", HOLDS_ROWS)}
    replay.load_logs()
    uncompared = [table for table in replay.server.find("tables", HOLDS_ROWS) if table not in compared]

    problems = [f"checksums differ after the restore: {', '.join(different[:10])}"] if different else []
    problems += _restore_all(replay, recorded.get("settings", {}), folder)
    problems += [f"{table} {fault}" for table, fault in replay.damage.faults.items()]
    problems += [f"the node could not compute the checksum of {name}" for name in recorded.get("unreadable", [])]
    if problems:
        raise Failure("; ".join(problems[:4]) + (f"; and {len(problems) - 4} more" if problems[4:] else ""))
    skipped, newer = [table for table in uncompared if table in earlier], [table for table in uncompared if table not in earlier]
    return summary(compared, skipped, newer), {"names": list(map(str, uncompared)), "at_mark": at_mark}
