"""Cuts a part out of binary logs, in a form in which each table's rows can fail alone.

mariadb-binlog makes one statement of all rows that a statement changed, also through triggers. That takes several times
their size in memory, and one bad row undoes them all. So here every row event ends a statement.
"""

import gzip
import struct
import zlib
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from windlass_lib.errors import Failure

from ..mariadb import Table
from ..system import Readable

DECODER = ("mariadb-binlog", "--no-defaults", "--verify-binlog-checksum", "--skip-gtid-strict-mode")
MAGIC = b"\xfebin"
# Time, type, server, length, next position, flags.
HEADER = struct.Struct("<IBIIIH")
QUERY, FORMAT, TABLE_MAP, COMPRESSED_QUERY = 2, 15, 19, 165
ROWS = {23, 24, 25, 30, 31, 32, *range(166, 172)}
# Stop, rotate, annotation, checkpoint, GTID list.
UNNEEDED = {3, 4, 160, 161, 163}
# Table maps and row events begin alike.
TABLE_ID, FLAGS = slice(19, 25), 25
END_OF_STATEMENT = 1


class Position(NamedTuple):
    # An index into the chain's logs.
    log: int
    offset: int


class Event(NamedTuple):
    offset: int
    time: int
    kind: int
    # With the header, without the checksum.
    data: bytes
    has_checksum: bool

    def encoded(self) -> bytes:
        return self.data + zlib.crc32(self.data).to_bytes(4, "little") if self.has_checksum else self.data

    def table(self) -> Table:
        """Of a table map: each name has its length before it, and a zero after it."""
        database, name, _ = self.data[FLAGS + 2 :].split(b"\0", 2)
        return Table(database[1:].decode(), name[1:].decode())

    def query(self) -> tuple[str, str]:
        """The default database and the statement."""
        layout = struct.Struct("<IIBHH")
        *_, status_length = layout.unpack_from(self.data, HEADER.size)
        database, _, statement = self.data[HEADER.size + layout.size + status_length :].partition(b"\0")
        if self.kind == COMPRESSED_QUERY:
            statement = zlib.decompress(statement[1 + (statement[0] & 7) :])
        return database.decode(), statement.decode(errors="replace")


def events(log: Readable) -> Iterator[Event]:
    """After a crash the last event may be incomplete."""
    if log.read(len(MAGIC)) != MAGIC:
        raise Failure("a binary log is damaged at its start")
    offset, has_checksums = len(MAGIC), False
    while len(header := log.read(HEADER.size)) == HEADER.size:
        time, kind, _, length, *_ = HEADER.unpack(header)
        if length < HEADER.size:
            raise Failure(f"a binary log is damaged at byte {offset}")
        if len(data := header + log.read(length - HEADER.size)) < length:
            return
        if kind == FORMAT:
            has_checksums = data[-5] == 1
        # The format's checksum has rules of its own, so it stays for mariadb-binlog to verify.
        is_checked = has_checksums and kind != FORMAT
        event = Event(offset, time, kind, data[:-4] if is_checked else data, is_checked)
        if event.encoded() != data:
            raise Failure(f"a binary log is damaged at byte {offset}")
        yield event
        offset += length


def between(logs: list[Path], start: Position, stop: Position | None, until: int | None) -> Iterator[Event]:
    for index in range(start.log, len(logs)):
        with gzip.open(logs[index]) as log:
            for event in events(log):
                position = (index, event.offset)
                if position >= start and ((stop and position >= stop) or (until and event.time >= until)):
                    return
                if event.kind == FORMAT or (position >= start and event.kind not in UNNEEDED):
                    yield event


def separated(source: Iterable[Event]) -> Iterator[bytes]:
    """One log, in which each row event follows its table's map."""
    yield MAGIC
    maps: dict[bytes, bytes] = {}
    for event in source:
        data = event.data
        if event.kind == TABLE_MAP:
            maps[data[TABLE_ID]] = event.encoded()
        elif event.kind in ROWS:
            yield maps[data[TABLE_ID]]
            yield event._replace(data=data[:FLAGS] + bytes([data[FLAGS] | END_OF_STATEMENT]) + data[FLAGS + 1 :]).encoded()
            if data[FLAGS] & END_OF_STATEMENT:
                maps.clear()
        else:
            yield event.encoded()
