"""The store tells a node what it has, and the node leaves that out.

An inventory is sorted JSON lines. `[PATH, -1, VERSION]` is a file of the previous snapshot. `[PATH, OFFSET, SHA-256]` is
a chunk that an interrupted pull received. Chunks are hashed anew, so neither a power cut nor a changed file misleads.
"""

import hashlib
import heapq
import json
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from ..errors import EXPECTED
from . import stream
from .order import Cursor, position

Line = tuple[str, int, str]


def _versions(previous: Path | None) -> Iterator[Line]:
    for entry in stream.manifest(previous) if previous else ():
        if "sha256" in entry:
            yield entry["path"], -1, entry["version"]


def _chunks(partial: Path) -> Iterator[Line]:
    # What cannot be read is transferred again.
    with suppress(*EXPECTED):
        for entry, content in stream.walk(partial, skip=()):
            offset = 0
            for chunk in content or ():
                yield entry["path"], offset, hashlib.sha256(chunk).hexdigest()
                offset += len(chunk)


def write(previous: Path | None, partial: Path) -> Iterator[str]:
    for line in heapq.merge(_versions(previous), _chunks(partial), key=lambda line: position(*line[:2])):
        yield f"{json.dumps(line)}\n"


def read(lines: Iterable[bytes]) -> Cursor:
    return Cursor((position(path, offset), value) for path, offset, value in map(json.loads, lines))


def _marked(path: str, content: Iterable[bytes], inventory: Cursor) -> Iterator[bytes]:
    offset = 0
    for chunk in content:
        digest = inventory.get(position(path, offset))
        yield stream.KnownChunk(chunk) if digest and digest == hashlib.sha256(chunk).hexdigest() else chunk
        offset += len(chunk)


def subtract(items: Iterable[stream.Item], inventory: Cursor) -> Iterator[stream.Item]:
    for entry, content in items:
        is_known = entry["version"] and inventory.get(position(entry["path"])) == entry["version"]
        yield entry, None if is_known or content is None else _marked(entry["path"], content, inventory)
