"""A restore of tables on a member of Galera. `stage` changes nothing that applications use, and `apply` swaps."""

import gzip
import hashlib
import re
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import asdict
from itertools import takewhile
from pathlib import Path

from windlass_lib.errors import Failure, NotHere
from windlass_lib.sql.mariadb import identifier, text

from ..copies.mariadb_plan import MARK
from ..errors import DiskFull, ProcessFailure
from ..mariadb import GALERA, Table
from ..restore.targets import Target
from ..retry import patiently
from ..system import STATE, read_json, save, save_json, settings, uninterrupted
from ..units import size
from . import backup as galera_backup, plan
from .plan import Databases, Export
from .swap import Outcome, Restore, Rewrite, foreign_keys, read_export

# A line of CREATE TABLE in a dump.
COLUMN = re.compile(r"  `((?:[^`]|``)+)` ")


class Incomplete(Failure):
    """The tables are swapped in, but something was left out."""


def require_member(target: Target) -> None:
    if target.is_system_database:
        raise Failure("MariaDB's own databases cannot be restored")
    if settings()["name"] not in settings()["galera"]:
        raise NotHere("Galera does not run on this node")
    try:
        GALERA.sql("SELECT 1 FROM mysql.db LIMIT 0")
    except Failure as error:
        raise NotHere(str(error)) from error


def _require_room(export: Export) -> None:
    if lacking := plan.lacking_room(export, settings()["name"], galera_backup.room()):
        members = ", ".join(f"{name} has {size(max(room, 0))}" for name, room in lacking.items())
        raise DiskFull(f"the disk is full: each member needs {size(export.needed_room)} above its reserve, but {members}")


def _outdated_columns(target: Target, files: Path) -> list[str]:
    """The database's record of its migrations stays as it is, so no migration would alter a single table again."""
    where = f"table_schema = {text(target.database)} AND table_name = {text(target.table)}"
    live = {name for (name,) in GALERA.select("column_name", f"information_schema.columns WHERE {where}")}
    with gzip.open(files / "tables.sql.gz", "rt", encoding="utf-8", errors="replace") as script:
        definition = takewhile(lambda line: not line.startswith(")"), script)
        saved = {found[1].replace("``", "`") for line in definition if (found := COLUMN.match(line))}
    lost = ", ".join(sorted(live - saved))
    advice = f"No migration adds them again. To keep them, restore the database with `--as {target.database}_old` instead"
    return [f"{target.name} LOSES the columns {lost}. {advice}"] if saved and lost else []


def describe(target: Target, files: Path) -> list[str]:
    database, export, live = target.database, read_export(files), GALERA.tables(target.database)
    _require_room(export)
    replaced = plan.replaced_tables(target, live, export.left_out)
    rows = {name: GALERA.count(Table(database, name)) for name in replaced}
    lines = plan.preview(database, rows, export, plan.displaced_views(live, list(export.tables)))
    for key in plan.orphaned_keys(database, replaced, export, foreign_keys(GALERA)):
        lines.append(f"{Table(key.schema, key.table)} loses its foreign key to {Table(database, key.parent)}")
    return lines + (_outdated_columns(target, files) if target.table else [])


def _record(files: Path) -> Path:
    """Names a staging database. It outlasts the files, in case MariaDB is down when they are discarded."""
    return STATE / f"staging-{hashlib.sha256(bytes(files)).hexdigest()[:16]}.json"


def _placeholders(names: Databases, database: str) -> list[Table]:
    return GALERA.find("tables", f"table_type = 'SEQUENCE' AND table_comment = {text(names.staging)}", database)


def _drop_staging(record: Path) -> None:
    names = Databases(**read_json(record)["names"])
    GALERA.sql(*plan.after_failed_staging(names, _placeholders(names, names.live)))
    record.unlink()


def discard(target: Target, files: Path) -> None:
    """If this fails, the next restore catches up."""
    if _record(files).exists():
        with suppress(Failure):
            patiently(lambda: _drop_staging(_record(files)))


def stage(target: Target, files: Path, rewrite: Rewrite = iter) -> None:
    for record in STATE.glob("staging-*.json"):
        if record == _record(files) or not Path(read_json(record)["files"]).exists():
            _drop_staging(record)
    restore = Restore(GALERA, target, files, plan.unused_databases(target, time.time(), GALERA.databases()))
    _require_room(restore.export)
    facts = {"files": str(files), "names": asdict(restore.names)}
    save_json(_record(files), facts | {"is_verified": False})
    try:
        restore.stage(rewrite)
    except BaseException:
        discard(target, files)
        raise
    save_json(_record(files), facts | {"is_verified": True})


def _schema(database: str) -> Iterator[bytes]:
    # Views of a dropped table cannot be dumped, so their text is read from the catalog.
    views = GALERA.select("table_name, view_definition", f"information_schema.views WHERE table_schema = {text(database)}")
    ignored = (f"--ignore-table={database}.{name}" for name, _ in views)
    # A broken table or a missing database may be the reason for this restore.
    with suppress(ProcessFailure):
        yield from GALERA.dump(
            "--force", "--no-data", "--skip-add-drop-table", "--routines", "--events", *ignored, "--", database
        )
    yield from (f"CREATE VIEW {identifier(name)} AS {query};\n".encode() for name, query in views)


def _has_content(database: str) -> bool:
    """Apart from what staging has put there."""
    sources = (
        f"tables WHERE table_schema = {text(database)} AND table_comment NOT LIKE '{plan.WORK_PREFIXES[0]}%'",
        f"routines WHERE routine_schema = {text(database)} AND routine_name != '{MARK}'",
        f"events WHERE event_schema = {text(database)}",
    )
    return any(GALERA.select("1", f"information_schema.{source} LIMIT 1") for source in sources)


def apply(target: Target, files: Path) -> str:
    record, report = _record(files), files.parent / "outcome.json"
    if not record.exists() or not read_json(record)["is_verified"]:
        raise Failure("the loaded tables are gone, so no table was replaced")
    names, had_content = Databases(**read_json(record)["names"]), _has_content(target.database)
    restore, schema = Restore(GALERA, target, files, names), STATE / f"{names.kept.replace('/', '_')}.sql"

    def swap() -> None:
        try:
            if had_content:
                save(schema, _schema(names.live))
            save_json(report, asdict(restore.swap()))
        finally:
            discard(target, files)

    uninterrupted(swap)
    outcome = Outcome(**read_json(report))
    if (unused := _placeholders(names, names.kept)) and len(unused) == len(GALERA.tables(names.kept)):
        GALERA.sql(f"DROP DATABASE {identifier(names.kept)}")
    tables = f"The replaced tables are in the database {names.kept}." if GALERA.tables(names.kept) else "No table was replaced."
    result = " ".join([tables, *([f"The earlier schema is in {schema}."] if had_content else []), *outcome.remarks])
    if problems := [*restore.export.left_out.values(), *outcome.problems]:
        raise Incomplete(f"{target.name} is restored only in part: {'; '.join(problems)}. {result}")
    return result
