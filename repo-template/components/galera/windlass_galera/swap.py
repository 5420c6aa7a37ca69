"""Replaces a table with its copy, while no member accepts writes to it.

Galera has no lock across members, so triggers refuse the writes. A replicated journal lets any member finish a swap
that was interrupted: before the RENAME that undoes it, and afterwards it completes it.
"""

import json
import secrets
from dataclasses import astuple, dataclass
from typing import NamedTuple

from windlass_lib.sql.mariadb import identifier, text

from .server import Server
from .sql import Table

JOURNAL = Table("windlass", "conversions")
EVENTS = ("INSERT", "UPDATE", "DELETE")
REFUSAL = "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'This table is read-only until `windlass run galera convert` has finished'"


class Trigger(NamedTuple):
    name: str
    sql_mode: str
    creation: str
    character_set: str
    collation: str


def _trigger_names(server: Server, table: Table, condition: str = "TRUE") -> list[str]:
    where = f"{table.condition('event_object_schema', 'event_object_table')} AND {condition}"
    return [name for (name,) in server.select("trigger_name", f"information_schema.triggers WHERE {where} ORDER BY action_order")]


@dataclass(frozen=True)
class Swap:
    # Begins the names of its tables and triggers.
    prefix: str
    live: Table
    kept: Table
    triggers: list[Trigger]

    @property
    def new(self) -> Table:
        return Table(self.live.database, f"{self.prefix}_new")

    @property
    def _old(self) -> Table:
        """A table with triggers cannot move to another database at once."""
        return Table(self.live.database, f"{self.prefix}_old")

    def refuse_writes(self, server: Server, table: Table) -> None:
        for event in EVENTS:
            # Nothing would undo what an earlier trigger has written to a MyISAM table.
            earlier = _trigger_names(server, table, f"action_timing = 'BEFORE' AND event_manipulation = '{event}'")
            order = f"PRECEDES {identifier(earlier[0])}" if earlier else ""
            trigger = f"{self.prefix}_{secrets.token_hex(4)} BEFORE {event} ON {identifier(table.name)}"
            _run_in(server, table.database, f"CREATE TRIGGER {trigger} FOR EACH ROW {order} {REFUSAL}")

    def commit(self, server: Server) -> None:
        # Until the new table has the owner's triggers.
        self.refuse_writes(server, self.new)
        server.run(f"RENAME TABLE {self.live.sql} TO {self._old.sql}, {self.new.sql} TO {self.live.sql}")

    def finish(self, server: Server) -> None:
        # First, so that no RENAME can succeed once writes are accepted again.
        server.run(f"DROP TABLE IF EXISTS {self.new.sql}")
        is_committed = server.has(self._old)
        if is_committed:
            self._move_triggers(server)
        self._drop_triggers(server, [name for name in _trigger_names(server, self.live) if name.startswith(self.prefix)])
        if is_committed:
            server.run(f"CREATE DATABASE IF NOT EXISTS {identifier(self.kept.database)}")
            server.run(f"RENAME TABLE {self._old.sql} TO {self.kept.sql}")
        server.run(f"DELETE FROM {JOURNAL.sql} WHERE prefix = {text(self.prefix)}")

    def _drop_triggers(self, server: Server, names: list[str]) -> None:
        server.run(*(f"DROP TRIGGER IF EXISTS {identifier(self.live.database, name)}" for name in names))

    def _move_triggers(self, server: Server) -> None:
        self._drop_triggers(server, _trigger_names(server, self._old))
        present = _trigger_names(server, self.live)
        for trigger in self.triggers:
            if trigger.name not in present:
                session = f"SET sql_mode = {text(trigger.sql_mode)}, collation_connection = {text(trigger.collation)}"
                _run_in(server, self.live.database, session, trigger.creation)


def _run_in(server: Server, database: str, *statements: str) -> None:
    """Runs statements that may contain semicolons, or end with a comment."""
    delimiter = f";{secrets.token_hex(6)};"
    client = Server((*server.options, f"--database={database}", f"--delimiter={delimiter}"))
    client.feed(f"{statement}\n{delimiter}\n".encode() for statement in statements)


def begin(server: Server, live: Table, kept: Table) -> Swap:
    shown = server.run(*(f"SHOW CREATE TRIGGER {identifier(live.database, name)}" for name in _trigger_names(server, live)))
    swap = Swap(f"windlass_convert_{secrets.token_hex(4)}", live, kept, [Trigger(*row[:5]) for row in shown])
    server.run(
        f"CREATE DATABASE IF NOT EXISTS {JOURNAL.database}",
        f"CREATE TABLE IF NOT EXISTS {JOURNAL.sql} (prefix VARCHAR(64) PRIMARY KEY, swap LONGTEXT) ENGINE = InnoDB",
        f"INSERT INTO {JOURNAL.sql} VALUES ({text(swap.prefix)}, {text(json.dumps(astuple(swap)))})",
    )
    return swap


def finish_all(server: Server) -> None:
    # A restored backup may have such triggers without their journal. They are listed first, to spare a swap that begins now.
    ours = "information_schema.triggers WHERE trigger_name REGEXP '^windlass_convert_'"
    refusing = server.select("trigger_schema, trigger_name", ours)
    for (entry,) in server.run(f"SELECT swap FROM {JOURNAL.sql}") if server.has(JOURNAL) else []:
        prefix, live, kept, triggers = json.loads(entry)
        Swap(prefix, Table(*live), Table(*kept), [Trigger(*trigger) for trigger in triggers]).finish(server)
    server.run(*(f"DROP TRIGGER IF EXISTS {identifier(*names)}" for names in refusing))
