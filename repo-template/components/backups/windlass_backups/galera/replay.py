"""Loads a chain into the scratch server. It goes on after an error, and records which table that has damaged."""

import gzip
import re
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from windlass_lib.errors import Failure

from ..mariadb import Server, SqlError, Table, unpacked
from ..system import output, process, read_json
from ..units import moment
from . import binlog
from .binlog import DECODER, Event, Position
from .chains import Chain
from .checksums import WITHOUT_SNAPSHOT
from .damage import Damage, Fault, Statement, Unreadable, in_dump

DESTRUCTIVE = re.compile(r"^(DROP (TABLE|DATABASE|SCHEMA)|TRUNCATE) [^/\n]{1,80}", re.IGNORECASE | re.MULTILINE)
MAP_COMMENT = re.compile(rb"#\d{6} [^\t]+\tTable_map: `")


def _decoded(log: Path) -> Iterator[bytes]:
    """mariadb-binlog puts table names in comments, which a line break in a name would end."""
    with process(*DECODER, log) as (_, lines):
        for line in lines:
            if MAP_COMMENT.match(line):
                while line.count(b"`") % 2 and (rest := lines.readline()):
                    line = line[:-1] + rest
            yield line


def _with_offsets(log: Path, errors: Iterator[SqlError]) -> Iterator[tuple[int, SqlError]]:
    """The client reports lines, so the log is decoded again to find their events."""
    if not (error := next(errors, None)):
        return
    offset = 0
    for number, line in enumerate(_decoded(log), 1):
        if line.startswith(b"# at ") and line[5:-1].isdigit():
            offset = int(line[5:])
        while error and error.line <= number:
            yield offset, error
            error = next(errors, None)
    if error:
        raise Failure(str(error))


class Replay:
    def __init__(self, server: Server, chain: Chain, work: Path) -> None:
        self.server, self.chain, self._log = server, chain, work / "binlog"
        self.facts = read_json(chain.path / "dump.json")
        self._position = Position(0, self.facts["position"])
        self.damage = Damage(dump_end=chain.dump_end())
        # The last statements that dropped something, with their times.
        self.drops = deque[str](maxlen=3)

    @property
    def has_zones(self) -> bool:
        """Chains of release 0.3.0 lack the named time zones."""
        return (self.chain.path / "zones.sql.gz").exists()

    def _try(self, script: Iterable[bytes]) -> None:
        deque(self.server.errors_of(script, "--force", "--database=mysql"), maxlen=0)

    def load_dump(self) -> None:
        # Views need their definers. Grants on tables fail, since no table exists yet.
        with suppress(Failure):
            self._try([(self.chain.path / "users.sql").read_bytes()])
        with suppress(Failure):
            zones = self.chain.path / "zones.sql.gz"
            self._try(unpacked(zones) if self.has_zones else output("mariadb-tzinfo-to-sql", "/usr/share/zoneinfo"))
        dump = self.chain.path / "dump.sql.gz"
        with gzip.open(dump) as lines:
            for table, error in in_dump(lines, self.server.errors_of(unpacked(dump), "--force")):
                self.damage.add(table, Fault(error))
        for names in self.facts.get("unreadable", []):
            self.damage.add(Table(*names), Fault(Unreadable.ON_NODE))
        locked = {Table(*names) for names in self.facts.get("locked", [])}
        self.damage.unlocked = {*self.server.find("tables", WITHOUT_SNAPSHOT)} - locked

    def _script(self, events: Iterable[Event]) -> Iterator[bytes]:
        with self._log.open("wb") as log:
            log.writelines(binlog.separated(events))
        return _decoded(self._log) if self.chain.logs() else iter([])

    def load_logs(self, stop: Position | None = None, until: int | None = None) -> None:
        """Continues from the last `stop`."""
        try:
            script = self._script(binlog.between(self.chain.logs(), self._position, stop, until))
            self._assess(_with_offsets(self._log, self.server.errors_of(script, "--force")))
        except Failure as error:
            hint = "Restore to an earlier time, or to `dump` for the dump alone"
            raise Failure(f"the binary logs cannot be replayed: {error}. {hint}") from error
        self._log.unlink()
        self._position = stop or self._position

    def _assess(self, errors: Iterator[tuple[int, SqlError]]) -> None:
        pending, table = next(errors, None), Table("", "")
        with self._log.open("rb") as log:
            for event in binlog.events(log):
                error = None
                while pending and pending[0] <= event.offset:
                    error, pending = error or pending[1], next(errors, None)
                if event.kind == binlog.TABLE_MAP:
                    table = event.table()
                if event.kind in binlog.ROWS:
                    self.damage.rows(table, event.time, error)
                elif event.kind in (binlog.QUERY, binlog.COMPRESSED_QUERY):
                    self._assess_query(event, error)
                elif error:
                    raise Failure(f"{error} at {moment(event.time)}")
        if pending:
            raise Failure(str(pending[1]))

    def _assess_query(self, event: Event, error: SqlError | None) -> None:
        database, sql = event.query()
        if (found := DESTRUCTIVE.search(sql)) and "windlass_" not in found[0]:
            self.drops.append(f"{found[0].strip()} at {moment(event.time)}")
        if error or self.damage.faults or self.damage.imprecise:
            self.damage.statement(Statement(database, sql.lower() if int(self.facts["lower_case"]) else sql), event.time, error)

    def load_databases(self, until: int | None) -> None:
        """Only enough to list them."""
        with gzip.open(self.chain.path / "dump.sql.gz") as lines:
            self._try(line for line in lines if line.startswith(b"CREATE DATABASE /*!32312 "))
        events = binlog.between(self.chain.logs(), self._position, None, until)
        self._try(self._script(event for event in events if event.kind in (binlog.FORMAT, binlog.QUERY, binlog.COMPRESSED_QUERY)))
