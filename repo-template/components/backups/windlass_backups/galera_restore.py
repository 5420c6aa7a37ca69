"""Loads tables beside the live ones, verifies them, and swaps them in with one RENAME."""

import time
from pathlib import Path

from .errors import Failure, NotHere
from .mariadb import GALERA, compare, compressed, identifier, text
from .retry import patiently
from .system import STATE, Json, read_json, require_room, save, settings, uninterrupted
from .units import counted, stamp


def require_member(what: str) -> None:
    if what.partition(".")[0].lower() in ("mysql", "sys", "information_schema", "performance_schema"):
        raise Failure("MariaDB's own databases cannot be restored")
    if settings()["name"] not in settings()["galera"]:
        raise NotHere("Galera does not run on this node")
    try:
        GALERA.sql("SELECT 1 FROM mysql.db LIMIT 0")
    except Failure as error:
        raise NotHere(str(error)) from error


def _replaced(what: str) -> list[str]:
    database, _, table = what.partition(".")
    return [name for name, kind in GALERA.tables(database).items() if kind != "VIEW" and table in ("", name)]


def describe(what: str, files: Path) -> list[str]:
    database, facts, live = what.partition(".")[0], read_json(files / "facts.json"), _replaced(what)
    lines = []
    for table in sorted({*live, *facts["tables"]}):
        query = f"SELECT COUNT(*) FROM {identifier(database, table)}"
        now = counted(int(GALERA.sql(query)), "row") if table in live else "missing"
        then = counted(facts["rows"][table], "row") if table in facts["tables"] else "missing"
        lines.append(f"{database}.{table}: {now} now, {then} in the backup")
    lines += [f"{database}.{view}: a view" for view in facts["views"]]
    return lines + [f"The backup is from after {drop}" for drop in facts["drops"]]


def _repoint_foreign_keys(database: str, staging: str, kept: str) -> list[str]:
    """Foreign keys follow a renamed table. Live tables must refer to live tables, and kept ones must not constrain them."""
    columns = "constraint_schema, table_name, constraint_name, unique_constraint_schema, referenced_table_name"
    keys = GALERA.select(f"{columns}, update_rule, delete_rule", "information_schema.referential_constraints")
    statements = []
    for schema, table, name, parent_schema, parent, on_update, on_delete in keys:
        if schema == parent_schema or not {schema, parent_schema} & {staging, kept}:
            continue
        alter = f"ALTER TABLE {identifier(schema, table)}"
        statements.append(f"{alter} DROP FOREIGN KEY {identifier(name)}")
        if schema != kept:
            where = f"table_schema = {text(schema)} AND table_name = {text(table)} AND constraint_name = {text(name)}"
            source = f"information_schema.key_column_usage WHERE {where} AND referenced_column_name IS NOT NULL"
            pairs = GALERA.select("column_name, referenced_column_name", f"{source} ORDER BY ordinal_position")
            ours, theirs = (", ".join(map(identifier, names)) for names in zip(*pairs, strict=True))
            rules = [f"ON {event} {rule}" for event, rule in (("UPDATE", on_update), ("DELETE", on_delete)) if rule != "RESTRICT"]
            target = f"{identifier(database, parent)} ({theirs}) {' '.join(rules)}"
            statements.append(f"{alter} ADD CONSTRAINT {identifier(name)} FOREIGN KEY ({ours}) REFERENCES {target}")
    return statements


def _detach_sequences(kept: str) -> None:
    """A kept table still names the live sequence. No dump could be loaded in which that comes later, or is missing."""
    source = f"information_schema.columns WHERE table_schema = {text(kept)} AND column_default REGEXP '(next|last|set)val[(]`'"
    for table, column in GALERA.select("table_name, column_name", source):
        GALERA.sql(f"ALTER TABLE {identifier(kept, table)} ALTER {identifier(column)} DROP DEFAULT")


def _was_renamed(staging: str, staged: list[str], kept: str) -> bool:
    """The client also fails if its connection is lost after the server has taken the RENAME."""
    try:
        # Galera runs schema changes in one order, so this one ends after a RENAME that still runs.
        patiently(lambda: GALERA.sql(f"CREATE DATABASE IF NOT EXISTS {identifier(staging)}"))
        return not GALERA.tables(staging) if staged else bool(GALERA.tables(kept))
    except Failure as error:
        raise Failure(
            f"MariaDB stopped responding during the swap: {error}. The tables may have been replaced, and may lack their "
            f"triggers. Repeat the restore when it is back, and check that no foreign key refers to {kept} or {staging}"
        ) from error


def _swap(what: str, files: Path, staging: str, kept: str) -> None:
    database, live, staged = what.partition(".")[0], _replaced(what), list(GALERA.tables(staging))
    moves = [(database, kept, table) for table in live] + [(staging, database, table) for table in staged]
    renames = ", ".join(f"{identifier(old, table)} TO {identifier(new, table)}" for old, new, table in moves)
    old_triggers = files.parent / "old-triggers.sql.gz"
    options = ("--no-data", "--no-create-info", "--add-drop-trigger", "--", database, *live)
    save(old_triggers, compressed(GALERA.dump(*options) if live else []))
    # A table with triggers cannot move to another database.
    triggers = GALERA.select(
        "trigger_name, event_object_table", f"information_schema.triggers WHERE trigger_schema = {text(database)}"
    )
    statements = [f"CREATE DATABASE {identifier(kept)}"] if live else []
    statements += [f"DROP TRIGGER {identifier(database, name)}" for name, table in triggers if table in live]
    try:
        GALERA.sql(*statements, f"RENAME TABLE {renames}" if moves else "DO 0")
    except Failure as error:
        if not _was_renamed(staging, staged, kept):
            GALERA.load(old_triggers, f"--database={database}")
            unused = [staging] if GALERA.tables(kept) else [staging, kept]
            GALERA.sql(*(f"DROP DATABASE IF EXISTS {identifier(name)}" for name in unused))
            raise Failure(f"no table was replaced: {error}") from error
    try:
        GALERA.sql("SET foreign_key_checks = 0", *_repoint_foreign_keys(database, staging, kept))
        for part in ("triggers", "routines", "views"):
            GALERA.load(files / f"{part}.sql.gz", f"--database={database}")
        _detach_sequences(kept)
        GALERA.sql(f"DROP DATABASE {identifier(staging)}")
    except Failure as error:
        raise Failure(f"the tables are restored and the old ones are in {kept}, but a later step failed: {error}") from error


def _stage(database: str, files: Path, facts: Json, staging: str) -> None:
    collation = text(facts["collation"])
    GALERA.sql(*(f"CREATE DATABASE IF NOT EXISTS {identifier(name)} COLLATE {collation}" for name in (database, staging)))
    # A column's default names its sequence with the database.
    for name in (name for name, kind in facts["tables"].items() if kind == "SEQUENCE"):
        GALERA.sql(f"CREATE SEQUENCE IF NOT EXISTS {identifier(database, name)} NOCACHE")
    GALERA.load(files / "tables.sql.gz", f"--database={staging}")
    compare(facts["checksums"], GALERA.checksums(staging)["tables"])


def apply(what: str, files: Path) -> str:
    database, now, facts = what.partition(".")[0], stamp(time.time()).lower(), read_json(files / "facts.json")
    staging, kept = (f"windlass_{purpose}_{now}_{database}"[:64] for purpose in ("restore", "replaced"))
    schema = STATE / f"{kept}.sql"
    # Once as tables, and once in the binary log.
    require_room(Path(GALERA.sql("SELECT @@datadir")), settings()["reserve"] + 2 * facts["size"])
    try:
        _stage(database, files, facts, staging)
        # Views of a dropped table cannot be dumped, so their text is read from the catalog.
        views = GALERA.select("table_name, view_definition", f"information_schema.views WHERE table_schema = {text(database)}")
        ignored = (f"--ignore-table={database}.{name}" for name, _ in views)
        definitions = GALERA.dump("--no-data", "--skip-add-drop-table", "--routines", "--events", *ignored, "--", database)
        save(schema, [*definitions, *(f"CREATE VIEW {identifier(name)} AS {query};\n".encode() for name, query in views)])
    except BaseException:
        GALERA.sql("SET foreign_key_checks = 0", f"DROP DATABASE IF EXISTS {identifier(staging)}")
        raise
    uninterrupted(lambda: _swap(what, files, staging, kept))
    tables = f"The replaced tables are in the database {kept}." if GALERA.tables(kept) else "No table was replaced."
    return f"{tables} The earlier schema is in {schema}."
