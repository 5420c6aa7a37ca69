"""Reads all live tables as of one position in the binary log: for a dump, and for checksums.

Only InnoDB has snapshots. Writes to other tables wait while those are read, or a row would be in both dump and log.
"""

import re
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from itertools import accumulate, groupby
from pathlib import Path
from typing import IO

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import identifier, text

from ..errors import ProcessFailure
from ..mariadb import USER_DATA, Server, Table, compressed
from ..system import Json, process, save
from . import checksums as galera_checksums
from .chains import log_number
from .checksums import INNODB, WITHOUT_SNAPSHOT

# These bound how long writes wait. Beyond them tables are read without the lock, and the drill names them.
LOCKED_BYTES = 128 << 20
LOCKED_SECONDS = 30
POSITION = re.compile(rb"^-- CHANGE MASTER TO MASTER_LOG_FILE='(.+)', MASTER_LOG_POS=(\d+);", re.MULTILINE)


class NotLocked(Failure):
    """The lock was refused, or has expired."""


@dataclass(frozen=True)
class Scope:
    locked: list[Table]
    unreadable: list[Table]


def _ask(session: tuple[IO[bytes], IO[bytes]], statements: str, lines: int = 1) -> str:
    given, printed = session
    given.write(f"{statements};\n".encode())
    given.flush()
    answer = [printed.readline() for _ in range(lines)]
    if not all(answer):
        raise EOFError("MariaDB has closed the connection")
    return b"".join(answer).decode()


@contextmanager
def _locked(server: Server, tables: list[Table]) -> Iterator[None]:
    """The server ends the idle session that has the lock, even if this program hangs."""
    if not tables:
        yield
        return
    with process(*server.client) as session:

        def require(statements: str) -> None:
            try:
                _ask(session, f"{statements}; SELECT 1")
            except (EOFError, BrokenPipeError):
                raise NotLocked from None

        # Behind LOCK TABLES, a waiting writer would block the dump.
        names = ", ".join(identifier(*table) for table in tables)
        require(f"SET lock_wait_timeout = 5, wait_timeout = {LOCKED_SECONDS}; FLUSH LOCAL TABLES {names} WITH READ LOCK")
        yield
        require("UNLOCK TABLES")


def _lockable(server: Server, unreadable: list[Table]) -> list[Table]:
    source = f"information_schema.tables WHERE {USER_DATA} AND {WITHOUT_SNAPSHOT} ORDER BY data_length"
    sizes = {Table(*table): size or 0 for *table, size in server.select("table_schema, table_name, data_length", source)}
    totals = zip(sizes, accumulate(sizes.values()), strict=True)
    return sorted(table for table, total in totals if total <= LOCKED_BYTES and table not in unreadable)


def _is_unreadable(server: Server, table: Table) -> bool:
    """A schema change fails a reader too, but hardly twice."""
    for _ in range(2):
        with suppress(ProcessFailure):
            deque(server.dump_data("--", *table), maxlen=0)
            return False
        server.sql("SELECT 1 FROM mysql.db LIMIT 0")
    return table.name in server.tables(table.database)


def _despite_odd_tables(server: Server, read: Callable[[Scope], Json]) -> Json:
    def without(unreadable: list[Table]) -> Json:
        scope = Scope(_lockable(server, unreadable), unreadable)
        try:
            return read(scope)
        except NotLocked:
            return read(replace(scope, locked=[]))

    unopened = server.find("tables", "table_type != 'VIEW' AND engine IS NULL")
    try:
        return without([table for table in unopened if _is_unreadable(server, table)])
    except ProcessFailure:
        if not (
            unreadable := [table for table in server.find("tables", "table_type != 'VIEW'") if _is_unreadable(server, table)]
        ):
            raise
        return without(unreadable)


def _preamble(server: Server, scope: Scope) -> bytes:
    """The locked tables come first, and any table may use a sequence of a database that comes later."""
    sequences, collations = server.find("tables", "table_type = 'SEQUENCE'"), server.databases()
    needed = {table.database for table in (*scope.locked, *sequences)}
    lines = [f"CREATE DATABASE {identifier(name)} COLLATE {text(collations[name])}" for name in collations if name in needed]
    lines += [f"CREATE SEQUENCE {identifier(*sequence)}" for sequence in sequences]
    return ";\n".join(["SET NAMES utf8mb4", *lines, ""]).encode()


def dump(server: Server, path: Path, reserve: int) -> Json:
    """Returns where in the log and when the snapshot was taken, and which tables were treated apart."""
    facts: Json = {}

    def content(scope: Scope, lock: ExitStack) -> Iterator[bytes]:
        options = ["--all-databases", "--ignore-database=mysql", "--ignore-database=sys", "--routines", "--events"]
        options += [f"--ignore-table={'.'.join(table)}" for table in (*server.broken_views(), *scope.locked, *scope.unreadable)]
        yield _preamble(server, scope)
        # mariadb-dump has the active log scanned, and crashes if an event in it exceeds max_allowed_packet.
        server.sql("FLUSH LOCAL BINARY LOGS")
        lock.enter_context(_locked(server, scope.locked))
        for database, tables in groupby(scope.locked, lambda table: table.database):
            yield f"USE {identifier(database)};\n".encode()
            yield from server.dump_data("--", database, *(table.name for table in tables))
        rest = server.dump_data("--master-data=2", *options)
        head = next(rest)
        lock.close()
        taken = time.time()
        yield head
        yield from rest
        if not (position := POSITION.search(head)):
            raise Failure("the dump names no position in the binary log")
        facts.update(time=taken, first=log_number(position[1].decode()), position=int(position[2]))

    def read(scope: Scope) -> Json:
        with ExitStack() as lock:
            save(path, compressed(content(scope, lock)), reserve)
        return facts | {"locked": scope.locked, "unreadable": scope.unreadable}

    return _despite_odd_tables(server, read)


def checksums(server: Server) -> Json:
    def read(scope: Scope) -> Json:
        innodb = [table for table in server.find("tables", INNODB) if table not in scope.unreadable]
        tables = scope.locked + innodb
        queries = galera_checksums.queries(server, tables)
        with process(*server.client) as session:
            with _locked(server, scope.locked):
                lines = [_ask(session, query) for query in queries[: len(scope.locked)]]
                status = _ask(session, "START TRANSACTION WITH CONSISTENT SNAPSHOT; SHOW STATUS LIKE 'binlog\\_snapshot\\_%'", 2)
            lines += [_ask(session, query) for query in queries[len(scope.locked) :]]
        if galera_checksums.queries(server, tables) != queries:
            raise Failure("a table was altered while its checksum was computed")
        (_, log), (_, position) = (line.split("\t") for line in status.splitlines())
        found = galera_checksums.parse(tables, lines)
        return {
            "log": log,
            "position": int(position),
            # A store with release 0.3.0 expects only InnoDB's here.
            "tables": {str(table): found[table] for table in innodb},
            "other_tables": {str(table): found[table] for table in scope.locked},
            "unreadable": [str(table) for table in scope.unreadable],
        }

    return _despite_odd_tables(server, read)
