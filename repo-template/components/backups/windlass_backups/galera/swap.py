"""Loads tables beside the live ones, verifies them, and swaps them in with one RENAME: on a node, and in the drill."""

import gzip
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, fields
from pathlib import Path

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import identifier, text

from ..mariadb import Server, Table, compare, compressed
from ..restore.targets import Target
from ..retry import patiently
from ..system import read_json, save
from . import checksums as galera_checksums, plan
from .damage import in_dump
from .plan import Databases, Evidence, Export, ForeignKey, KeyFate, Load, Sql, Step, Trigger

# Changes the lines of the exported tables before they are loaded.
Rewrite = Callable[[Iterable[bytes]], Iterable[bytes]]


@dataclass
class Outcome:
    """Of a swap that has happened."""

    problems: list[str] = field(default_factory=list)
    remarks: list[str] = field(default_factory=list)


def read_export(files: Path) -> Export:
    """A store with another release may send more facts, or fewer."""
    facts = read_json(files / "facts.json")
    return Export(**{known.name: facts[known.name] for known in fields(Export) if known.name in facts})


def foreign_keys(server: Server) -> list[ForeignKey]:
    columns = "constraint_schema, table_name, constraint_name, unique_constraint_schema, referenced_table_name"
    rows = server.select(f"{columns}, update_rule, delete_rule", "information_schema.referential_constraints")
    return [ForeignKey(*row) for row in rows]


def allows_only_innodb(server: Server) -> bool:
    return server.sql("SELECT @@enforce_storage_engine") == "InnoDB"


class Restore:
    def __init__(self, server: Server, target: Target, files: Path, names: Databases) -> None:
        self.server, self.target, self.files, self.names = server, target, files, names
        self.export = read_export(files)
        self._outcome = Outcome()

    def stage(self, rewrite: Rewrite = iter) -> None:
        staging, dump = self.names.staging, self.files / "tables.sql.gz"
        self.server.sql(*plan.stage(self.names, self.export))
        has_new_row_end = self.server.sql("SELECT FROM_UNIXTIME(1 << 31) IS NOT NULL") == "1"
        with gzip.open(dump) as script, gzip.open(dump) as lines:
            adapted = plan.adapted(rewrite(script), has_new_row_end)
            fitted = plan.as_innodb(adapted) if allows_only_innodb(self.server) else adapted
            errors = self.server.errors_of(fitted, f"--database={staging}")
            for table, error in in_dump(lines, errors, self.names.live):
                raise Failure(f"{table} cannot be loaded: {error}")
        expected = self.export.checksums | self.export.other_checksums
        found = galera_checksums.at_rest(self.server, [Table(staging, name) for name in expected], staging)
        compare(expected, {table.name: value for table, value in found.items()})

    def swap(self) -> Outcome:
        self._rename()
        try:
            self._reconnect()
            self._load_definitions()
            where = f"table_schema = {text(self.names.kept)} AND column_default REGEXP '(next|last|set)val[(]`'"
            sequence_columns = self.server.select("table_name, column_name", f"information_schema.columns WHERE {where}")
            self._run(plan.clean_up(self.names, sequence_columns))
        except Failure as error:
            self._outcome.problems.append(str(error))
        return self._outcome

    def _run(self, steps: list[Step]) -> None:
        """The tables are swapped by now, so one failure must not cost the remaining definitions."""
        for step in steps:
            try:
                if isinstance(step, Load):
                    self.server.load(self.files / f"{step.part}.sql.gz", "--force", f"--database={step.database}")
                else:
                    self.server.sql(*step.statements)
            except Failure as error:
                self._outcome.problems.append(f"{step.part if isinstance(step, Load) else step.statements[-1]}: {error}")

    def _rename(self) -> None:
        server, names = self.server, self.names
        live, staged = server.tables(names.live), list(server.tables(names.staging))
        if {*staged} != {*self.export.tables}:
            raise Failure(f"no table was replaced: {names.staging} has changed since it was loaded")
        replaced = plan.replaced_tables(self.target, live, self.export.left_out)
        source = f"information_schema.triggers WHERE trigger_schema = {text(names.live)}"
        triggers = [Trigger(*row) for row in server.select("trigger_name, event_object_table", source)]
        old_triggers, tables = self.files.parent / "old-triggers.sql.gz", {trigger.table for trigger in triggers} & {*replaced}
        options = ("--no-data", "--no-create-info", "--add-drop-trigger", "--", names.live, *tables)
        save(old_triggers, compressed(server.dump(*options) if tables else []))
        views = plan.displaced_views(live, staged)
        try:
            server.sql(plan.create_database(names.live, self.export), *plan.swap(names, replaced, staged, triggers, views))
        except Failure as error:
            if not self._was_renamed(plan.evidence_of_swap(names, staged)):
                if tables:
                    server.load(old_triggers, f"--database={names.live}")
                server.sql(plan.NO_KEY_CHECKS, *plan.after_failed_swap(names, kept_has_tables=bool(server.tables(names.kept))))
                raise Failure(f"no table was replaced: {error}") from error
        self._run([Sql([f"DROP VIEW {identifier(names.live, name)}"]) for name in views.values()])

    def _was_renamed(self, evidence: Evidence) -> bool:
        """The client also fails if its connection is lost after the server has taken the RENAME."""
        try:
            # Galera runs schema changes in one order, so this one ends after a RENAME that still runs.
            patiently(lambda: self.server.sql(f"CREATE DATABASE IF NOT EXISTS {identifier(self.names.staging)}"))
            return bool(self.server.tables(evidence.database)) == evidence.has_tables
        except Failure as error:
            raise Failure(
                f"MariaDB stopped responding during the swap: {error}. The tables may have been replaced, and may lack their "
                f"triggers. Repeat the restore when it is back, and check that no foreign key refers to {self.names.kept} or "
                f"{self.names.staging}"
            ) from error

    def _key_columns(self, key: ForeignKey) -> list[tuple[str, str]]:
        where = f"table_schema = {text(key.schema)} AND table_name = {text(key.table)} AND constraint_name = {text(key.name)}"
        source = f"information_schema.key_column_usage WHERE {where} AND referenced_column_name IS NOT NULL"
        return self.server.select("column_name, referenced_column_name", f"{source} ORDER BY ordinal_position")

    def _indexes(self, key: ForeignKey) -> set[str]:
        source = f"information_schema.statistics WHERE table_schema = {text(key.schema)} AND table_name = {text(key.table)}"
        return {name for (name,) in self.server.select("index_name", source)}

    def _reconnect(self) -> None:
        existing = {*self.server.find("tables", "TRUE")}
        for key in foreign_keys(self.server):
            fate = plan.key_fate(self.names, key, existing)
            columns = self._key_columns(key) if fate in (KeyFate.REPOINTED, KeyFate.ORPHANED) else []
            indexes = self._indexes(key) if fate is KeyFate.REPOINTED else set()
            self._run(plan.reconnect(self.names, key, fate, columns))
            if indexes:
                self._run(plan.keep_index_name(key, indexes - self._indexes(key)))
            child = Table(key.schema, key.table)
            parent = Table(key.parent_schema if fate is KeyFate.UNTOUCHED else self.names.live, key.parent)
            if fate is KeyFate.ORPHANED:
                definition = plan.key_definition(self.names.live, key, columns)
                self._outcome.remarks.append(f"The backup lacks {parent}, so {child} has lost its {definition}.")
            elif key.schema == self.names.live and key.table in self.export.tables and parent not in existing:
                self._outcome.remarks.append(f"{child} refers to {parent}, which is missing; restore that too.")

    def _events(self, status: str) -> dict[str, str]:
        """Names and definers."""
        source = f"information_schema.events WHERE event_schema = {text(self.names.live)} AND status = {text(status)}"
        return {} if self.target.table else dict(self.server.select("event_name, definer", source))

    def _load_definitions(self) -> None:
        live, running = self.names.live, self._events("ENABLED")
        self._run([Load("triggers", live)])
        if self.export.has_zones and not self.server.select("1", "mysql.time_zone_name LIMIT 1"):
            self._run(plan.load_zones(allows_only_innodb(self.server)))
        if self.export.needs_trust and self.server.sql("SELECT @@log_bin_trust_function_creators") == "0":
            # The load would drop the live functions, and fail to create them.
            self._outcome.problems.append(
                "its routines and events need log_bin_trust_function_creators; run `windlass component update galera`"
            )
        else:
            self._run([Load("routines", live)])
        # Views may call routines. Their dump begins with DROP TABLE, which Galera refuses for a view without its definer.
        drops = [f"DROP VIEW IF EXISTS {identifier(live, name)}" for name in self.export.views]
        self._run([Sql(drops), Load("views", live)] if drops else [])
        # Galera disables an event on all members but one, and so in their backups.
        idle = self._events("SLAVESIDE_DISABLED")
        self._run([plan.enable_event(live, name, definer) for name, definer in idle.items() if name in running])
        if stopped := sorted({*idle} - {*running}):
            self._outcome.remarks.append(f"These events run nowhere until you use ALTER EVENT … ENABLE: {', '.join(stopped)}.")
