"""Reads the files of Docker's driver json-file in chunks, from either end."""

import os
from collections.abc import Iterator
from contextlib import suppress
from typing import BinaryIO

from . import search_plan
from .search_plan import Entry, Origin, Query

CHUNK = 256 * 1024


def first_time(path: str) -> int:
    """0 if the first line cannot be read."""
    with suppress(FileNotFoundError), open(path, "rb") as file:
        if entry := search_plan.decode(file.readline(CHUNK), Origin("", "")):
            return entry.time
    return 0


def _forwards(file: BinaryIO) -> Iterator[bytes]:
    while chunk := file.read(CHUNK):
        yield chunk + file.readline(CHUNK)


def _backwards(file: BinaryIO) -> Iterator[bytes]:
    end = file.seek(0, os.SEEK_END)
    while end:
        start = file.seek(max(end - CHUNK, 0))
        chunk = file.read(end - start)
        # The partial line at its start belongs to the next chunk. Docker splits lines long before they fill one.
        partial = chunk.find(b"\n", 0, -1) + 1 if start else 0
        yield chunk[partial:]
        end = start + partial


def _is_outside(chunk: bytes, query: Query, origin: Origin) -> bool:
    first = search_plan.decode(chunk[: chunk.find(b"\n")], origin)
    last = search_plan.decode(chunk[chunk.rfind(b"\n", 0, -1) + 1 :], origin)
    # Standard output and standard error can be slightly out of order.
    slack = search_plan.SECOND
    return bool((first and first.time - slack > query.until) or (last and last.time + slack < query.since))


def read(path: str, origin: Origin, query: Query, is_reversed: bool) -> Iterator[Entry]:
    # The quota may delete it meanwhile.
    with suppress(FileNotFoundError), open(path, "rb") as file:
        for chunk in _backwards(file) if is_reversed else _forwards(file):
            lines = [] if _is_outside(chunk, query, origin) else search_plan.candidates(chunk, query.needles)
            for line in reversed(lines) if is_reversed else lines:
                if (entry := search_plan.decode(line, origin)) and query.accepts(entry):
                    yield entry
