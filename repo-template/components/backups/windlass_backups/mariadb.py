"""Queries, dumps and checksums, alike for Galera and for the scratch server."""

import gzip
import json
import zlib
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .errors import Failure
from .system import Json, chunks, output, process, run

USER_DATA = "table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')"
SESSION = "SET sql_mode = '', time_zone = '+00:00', max_statement_time = 0, tx_isolation = 'REPEATABLE-READ'"
COMMON = ("--default-character-set=utf8mb4", "--max-allowed-packet=1G")
DATA = ("--single-transaction", "--hex-blob", "--dump-history", "--skip-add-locks")


def text(value: str) -> str:
    return "'" + value.replace("\\", "\\\\").replace("'", "''") + "'"


def identifier(*names: str) -> str:
    return ".".join("`" + name.replace("`", "``") + "`" for name in names)


def compressed(content: Iterable[bytes]) -> Iterator[bytes]:
    packer = zlib.compressobj(3, wbits=31)
    yield from map(packer.compress, content)
    yield packer.flush()


@dataclass(frozen=True)
class Server:
    login: tuple[str, ...] = ()
    session: str = f"{SESSION}, wsrep_sync_wait = 1"

    @property
    def client(self) -> list[str]:
        """In binary mode it runs no shell command that a dump may hold."""
        return ["mariadb", *self.login, *COMMON, "--binary-mode", "--local-infile=0", "--comments", "--raw", "-NB"]

    def sql(self, *statements: str) -> str:
        return run(*self.client, given=";\n".join([self.session, *statements, ""]).encode())

    def select(self, columns: str, source: str) -> list[Any]:
        return [json.loads(row) for row in self.sql(f"SELECT JSON_ARRAY({columns}) FROM {source}").split("\n") if row]

    def dump(self, *options: str) -> Iterator[bytes]:
        return output("mariadb-dump", *self.login, *COMMON, "--skip-lock-tables", *options)

    def load(self, path: Path, *options: str) -> None:
        with process(*self.client, *options) as (given, _), gzip.open(path) as file:
            given.writelines(chunks(file))

    def tables(self, database: str) -> dict[str, str]:
        """Names and types, also of views and sequences."""
        return dict(self.select("table_name, table_type", f"information_schema.tables WHERE table_schema = {text(database)}"))

    def broken_views(self) -> list[str]:
        """Those whose tables are gone, as DATABASE.VIEW. One of them would fail a whole dump."""
        names = "table_schema, table_name"
        views = self.select(names, f"information_schema.views WHERE {USER_DATA}")
        usable = self.select(names, f"information_schema.columns WHERE {USER_DATA} AND ordinal_position = 1")
        return [".".join(view) for view in views if view not in usable]

    def columns(self, database: str = "") -> dict[tuple[str, str], list[str]]:
        """The stored columns of InnoDB tables; other engines have no consistent snapshot."""
        where = f"WHERE table_schema = {text(database)}" if database else f"WHERE {USER_DATA}"
        kinds = f"information_schema.tables {where} AND engine = 'InnoDB' AND table_type != 'SEQUENCE'"
        tables = {tuple(row) for row in self.select("table_schema, table_name", kinds)}
        found = defaultdict(list)
        source = f"information_schema.columns {where} AND is_generated = 'NEVER' ORDER BY ordinal_position"
        for schema, table, column in self.select("table_schema, table_name, column_name", source):
            if (schema, table) in tables:
                found[schema, table].append(column)
        return found

    def tables_beyond(self, checksums: Json) -> list[str]:
        """Those that could have a checksum and have none, as DATABASE.TABLE."""
        return sorted({".".join(table) for table in self.columns()} - {*checksums})

    def checksums(self, database: str = "") -> Json:
        """Rows and a digest for each table, all at one position of the binary log. CHECKSUM TABLE differs between versions."""
        tables = self.columns(database)
        statements = ["START TRANSACTION WITH CONSISTENT SNAPSHOT", "SHOW STATUS LIKE 'binlog\\_snapshot\\_%'"]
        for table, columns in tables.items():
            row = ", ".join(f"IFNULL(CRC32(CAST({identifier(column)} AS BINARY)), '-')" for column in columns)
            digest = f"SUM(CAST(CONV(LEFT(MD5(CONCAT_WS(',', {row})), 15), 16, 10) AS UNSIGNED))"
            statements.append(f"SELECT COUNT(*), {digest} FROM {identifier(*table)}")
        (_, log), (_, position), *rows = (line.split("\t") for line in self.sql(*statements).split("\n"))
        if self.columns(database) != tables:
            raise Failure("a table was altered while its checksum was computed")
        names = (table if database else f"{schema}.{table}" for schema, table in tables)
        return {"log": log, "position": int(position), "tables": dict(zip(names, rows, strict=True))}


def compare(expected: Json, found: Json) -> None:
    if different := sorted(name for name in {*expected, *found} if expected.get(name) != found.get(name)):
        raise Failure(f"checksums differ after the restore: {', '.join(different[:10])}")


GALERA = Server()
