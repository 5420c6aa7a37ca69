"""Loads tables beside the live ones, verifies them, and swaps them in with one RENAME."""

import time
from dataclasses import fields
from pathlib import Path

from . import galera_plan as plan
from .errors import Failure, NotHere
from .galera_plan import Databases, Evidence, Export, ForeignKey, KeyFate, Load, Step, Trigger
from .mariadb import GALERA, compare, compressed, identifier, text
from .retry import patiently
from .system import STATE, read_json, require_room, save, settings, uninterrupted
from .targets import Target


def require_member(target: Target) -> None:
    if target.is_system_database:
        raise Failure("MariaDB's own databases cannot be restored")
    if settings()["name"] not in settings()["galera"]:
        raise NotHere("Galera does not run on this node")
    try:
        GALERA.sql("SELECT 1 FROM mysql.db LIMIT 0")
    except Failure as error:
        raise NotHere(str(error)) from error


def _export(files: Path) -> Export:
    """A store with a newer release may send more facts."""
    facts = read_json(files / "facts.json")
    return Export(**{field.name: facts[field.name] for field in fields(Export)})


def _replaced(target: Target) -> list[str]:
    return plan.replaced_tables(target, GALERA.tables(target.database))


def describe(target: Target, files: Path) -> list[str]:
    database, export, tables = target.database, _export(files), sorted(_replaced(target))
    rows = {table: int(GALERA.sql(f"SELECT COUNT(*) FROM {identifier(database, table)}")) for table in tables}
    return plan.preview(database, rows, export)


def _triggers(database: str) -> list[Trigger]:
    source = f"information_schema.triggers WHERE trigger_schema = {text(database)}"
    return [Trigger(*row) for row in GALERA.select("trigger_name, event_object_table", source)]


def _foreign_keys() -> list[ForeignKey]:
    columns = "constraint_schema, table_name, constraint_name, unique_constraint_schema, referenced_table_name"
    rows = GALERA.select(f"{columns}, update_rule, delete_rule", "information_schema.referential_constraints")
    return [ForeignKey(*row) for row in rows]


def _key_columns(key: ForeignKey) -> list[tuple[str, str]]:
    where = f"table_schema = {text(key.schema)} AND table_name = {text(key.table)} AND constraint_name = {text(key.name)}"
    source = f"information_schema.key_column_usage WHERE {where} AND referenced_column_name IS NOT NULL"
    return GALERA.select("column_name, referenced_column_name", f"{source} ORDER BY ordinal_position")


def _sequence_columns(database: str) -> list[tuple[str, str]]:
    where = f"table_schema = {text(database)} AND column_default REGEXP '(next|last|set)val[(]`'"
    return GALERA.select("table_name, column_name", f"information_schema.columns WHERE {where}")


def _run(steps: list[Step], files: Path) -> None:
    for step in steps:
        if isinstance(step, Load):
            GALERA.load(files / f"{step.part}.sql.gz", f"--database={step.database}")
        else:
            GALERA.sql(*step.statements)


def _was_renamed(names: Databases, evidence: Evidence) -> bool:
    """The client also fails if its connection is lost after the server has taken the RENAME."""
    try:
        # Galera runs schema changes in one order, so this one ends after a RENAME that still runs.
        patiently(lambda: GALERA.sql(f"CREATE DATABASE IF NOT EXISTS {identifier(names.staging)}"))
        return bool(GALERA.tables(evidence.database)) == evidence.has_tables
    except Failure as error:
        raise Failure(
            f"MariaDB stopped responding during the swap: {error}. The tables may have been replaced, and may lack their "
            f"triggers. Repeat the restore when it is back, and check that no foreign key refers to {names.kept} or "
            f"{names.staging}"
        ) from error


def _swap(target: Target, files: Path, names: Databases) -> None:
    replaced, staged = _replaced(target), list(GALERA.tables(names.staging))
    old_triggers = files.parent / "old-triggers.sql.gz"
    options = ("--no-data", "--no-create-info", "--add-drop-trigger", "--", names.live, *replaced)
    save(old_triggers, compressed(GALERA.dump(*options) if replaced else []))
    statements = plan.swap(names, replaced, staged, _triggers(names.live))
    try:
        GALERA.sql(*statements)
    except Failure as error:
        if not _was_renamed(names, plan.evidence_of_swap(names, staged)):
            GALERA.load(old_triggers, f"--database={names.live}")
            GALERA.sql(*plan.after_failed_swap(names, kept_has_tables=bool(GALERA.tables(names.kept))))
            raise Failure(f"no table was replaced: {error}") from error
    try:
        keys = _foreign_keys()
        columns = {key: _key_columns(key) for key in keys if plan.key_fate(names, key) is KeyFate.REPOINTED}
        _run(plan.reconnect(names, keys, columns), files)
        _run(plan.clean_up(names, _sequence_columns(names.kept)), files)
    except Failure as error:
        raise Failure(
            f"the tables are restored and the old ones are in {names.kept}, but a later step failed: {error}"
        ) from error


def _save_schema(database: str, path: Path) -> None:
    # Views of a dropped table cannot be dumped, so their text is read from the catalog.
    views = GALERA.select("table_name, view_definition", f"information_schema.views WHERE table_schema = {text(database)}")
    ignored = (f"--ignore-table={database}.{name}" for name, _ in views)
    definitions = GALERA.dump("--no-data", "--skip-add-drop-table", "--routines", "--events", *ignored, "--", database)
    save(path, [*definitions, *(f"CREATE VIEW {identifier(name)} AS {query};\n".encode() for name, query in views)])


def apply(target: Target, files: Path) -> str:
    names, export = plan.databases(target, time.time()), _export(files)
    schema = STATE / f"{names.kept}.sql"
    # Once as tables, and once in the binary log.
    require_room(Path(GALERA.sql("SELECT @@datadir")), settings()["reserve"] + 2 * export.size)
    try:
        _run(plan.stage(names, export), files)
        compare(export.checksums, GALERA.checksums(names.staging)["tables"])
        _save_schema(names.live, schema)
    except BaseException:
        GALERA.sql(*plan.after_failed_staging(names))
        raise
    uninterrupted(lambda: _swap(target, files, names))
    tables = f"The replaced tables are in the database {names.kept}." if GALERA.tables(names.kept) else "No table was replaced."
    return f"{tables} The earlier schema is in {schema}."
