"""Copies a table's rows from any server into the cluster."""

import hashlib
import shutil
import sqlite3
import time
from collections.abc import Iterable, Iterator
from contextlib import closing

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import identifier

from . import rows_plan
from .rows_plan import Column, Content
from .server import Server
from .sql import Table

# A copy fills all members' disks at once, so it ends well before the guard takes them out.
LEAST_FREE_BYTES = 512 * 2**20
REPORT_SECONDS = 15


def stamp() -> str:
    return time.strftime("%Y%m%dt%H%M%Sz", time.gmtime())


def stored_columns(server: Server, table: Table) -> list[Column]:
    source = f"information_schema.columns WHERE {table.condition()} AND is_generated = 'NEVER' ORDER BY ordinal_position"
    return [Column(*row) for row in server.select("column_name, data_type, column_type, collation_name", source)]


def content(server: Server, table: Table, columns: list[Column]) -> Content:
    digest = f"CAST(CONV(LEFT(MD5({rows_plan.row_literal(columns)}), 15), 16, 10) AS UNSIGNED)"
    return Content(*server.select(f"COUNT(*), COALESCE(SUM({digest}), 0)", table.sql)[0])


def read(server: Server, table: Table, columns: list[Column]) -> Iterator[bytes]:
    return server.lines(f"SELECT {rows_plan.row_literal(columns)} FROM {table.sql}")


def union(sources: list[Iterator[bytes]]) -> Iterator[bytes]:
    """Each row as often as the source with most such rows has it. The digests go to a temporary file, not into memory."""
    if len(sources) == 1:
        yield from sources[0]
        return
    with closing(sqlite3.connect("")) as seen:
        seen.execute("CREATE TABLE rows (digest PRIMARY KEY, earlier DEFAULT 0, here DEFAULT 1) WITHOUT ROWID")
        count = "INSERT INTO rows (digest) VALUES (?) ON CONFLICT DO UPDATE SET here = here + 1 RETURNING here > earlier"
        for source in sources:
            yield from (row for row in source if seen.execute(count, [hashlib.sha256(row).digest()]).fetchone()[0])
            seen.execute("UPDATE rows SET earlier = MAX(earlier, here), here = 0")


def write(server: Server, table: Table, columns: list[Column], rows: Iterable[bytes]) -> Content:
    """Returns what the table must now contain."""
    ((data,),) = server.select("@@datadir")
    count = checksum = 0

    def counted() -> Iterator[bytes]:
        nonlocal count, checksum
        for row in rows:
            count += 1
            checksum += int(hashlib.md5(row).hexdigest()[:15], 16)
            yield row

    def script() -> Iterator[bytes]:
        reported = time.monotonic()
        for statement in rows_plan.inserts(table, columns, counted()):
            disk = shutil.disk_usage(data)
            if disk.free < min(LEAST_FREE_BYTES, disk.total / 10):
                raise Failure(f"the disk of {data} has no room for the copy")
            if time.monotonic() - reported > REPORT_SECONDS:
                reported = time.monotonic()
                print(f"copied {count} rows", flush=True)
            yield statement

    server.feed(script())
    return Content(count, checksum)


def save(source: Server, table: Table, cluster: Server, target: Table) -> Content:
    """Copies the rows into a new table, which all members get."""
    columns = stored_columns(source, table)
    cluster.run(f"CREATE DATABASE IF NOT EXISTS {identifier(target.database)}", rows_plan.plain_table(target, columns))
    written = write(cluster, target, columns, read(source, table, columns))
    if content(cluster, target, columns) != written:
        raise Failure(f"{target} differs from {table}")
    return written
