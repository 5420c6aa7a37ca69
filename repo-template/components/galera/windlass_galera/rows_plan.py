"""How rows travel between servers: as SQL literals that lose no bit, in transactions that Galera can bear."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import identifier

from .sql import Table

BATCH_BYTES = 2**20
BATCH_ROWS = 5000
NUMBERS = ("tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "year")
# Their stored bytes are not what an INSERT takes.
FORMATTED = ("date", "time", "datetime", "timestamp", "uuid", "inet4", "inet6")


class Column(NamedTuple):
    name: str
    data_type: str
    full_type: str
    collation: str | None


class Content(NamedTuple):
    """Is equal for tables with the same rows, in any order."""

    rows: int
    checksum: int

    def __str__(self) -> str:
        return "1 row" if self.rows == 1 else f"{self.rows} rows"


def _literal(column: Column) -> str:
    name = identifier(column.name)
    if column.data_type in NUMBERS:
        value = f"CONCAT({name})"
    elif column.data_type in ("float", "double"):
        # A FLOAT is otherwise printed with six digits.
        value = f"CONCAT(CAST({name} AS DOUBLE))"
    elif column.data_type in ("bit", "enum", "set"):
        value = f"CONCAT(CAST({name} AS UNSIGNED))"
    elif column.data_type in FORMATTED:
        value = f"QUOTE(CAST({name} AS CHAR))"
    else:
        value = f"CONCAT('x''', HEX({name}), '''')"
    return f"IF({name} <=> NULL, 'NULL', {value})"


def row_literal(columns: list[Column]) -> str:
    """An expression for a row as `(1,x'6162')`. It is NULL for a row that exceeds max_allowed_packet."""
    return "CONCAT('(', " + ", ',', ".join(map(_literal, columns)) + ", ')')"


def inserts(table: Table, columns: list[Column], rows: Iterable[bytes]) -> Iterator[bytes]:
    head = f"INSERT INTO {table.sql} ({', '.join(identifier(column.name) for column in columns)}) VALUES ".encode()
    batch: list[bytes] = []
    size = 0
    for row in rows:
        if row == b"NULL":
            raise Failure("a row is larger than half of max_allowed_packet")
        if batch and (size + len(row) > BATCH_BYTES or len(batch) == BATCH_ROWS):
            yield head + b",".join(batch) + b";\n"
            batch.clear()
            size = 0
        batch.append(row)
        size += len(row)
    if batch:
        yield head + b",".join(batch) + b";\n"


def hidden_key(name: str) -> str:
    """A primary key that `SELECT *` and an INSERT without column names do not notice."""
    return f"{identifier(name)} BIGINT UNSIGNED INVISIBLE AUTO_INCREMENT PRIMARY KEY"


def plain_table(table: Table, columns: list[Column]) -> str:
    """Creates a table for these columns' values, without their constraints."""
    lines = [f"{identifier(c.name)} {c.full_type} {f'COLLATE {c.collation}' if c.collation else ''} NULL" for c in columns]
    return f"CREATE TABLE {table.sql} ({', '.join(lines)}, {hidden_key('windlass_row')}) ENGINE = InnoDB"


def kept_database(stamp: str, database: str) -> str:
    """The name under which loads and restores also keep what they replace."""
    return f"windlass_replaced_{stamp}_{database}"[:64].rstrip()
