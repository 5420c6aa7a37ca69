"""Walks, streams and manifests list paths in one order, so two lists can be compared without holding either in memory."""

import heapq
import json
import os
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import ExitStack
from itertools import islice

NAMES_IN_MEMORY = 20_000

Position = tuple[list[str], int]


def position(path: str, offset: int = -1) -> Position:
    """A folder comes directly before its content, and a file before its bytes."""
    return path.split("/"), offset


class Cursor:
    """Looks up ascending positions in a sorted list."""

    def __init__(self, pairs: Iterable[tuple[Position, str]]) -> None:
        self._pairs = iter(pairs)
        self._head = next(self._pairs, None)

    def get(self, wanted: Position) -> str | None:
        while self._head and self._head[0] < wanted:
            self._head = next(self._pairs, None)
        return self._head[1] if self._head and self._head[0] == wanted else None


def sorted_names(folder: int) -> Iterator[str]:
    """A huge folder is sorted in temporary files."""
    with ExitStack() as files:
        runs = []
        with os.scandir(folder) as entries:
            while len(names := sorted(entry.name for entry in islice(entries, NAMES_IN_MEMORY))) == NAMES_IN_MEMORY:
                file = files.enter_context(tempfile.TemporaryFile("w+"))
                file.writelines(f"{json.dumps(name)}\n" for name in names)
                file.seek(0)
                runs.append(map(json.loads, file))
        last = None
        for name in heapq.merge(names, *runs):
            # A file that is replaced meanwhile may be listed twice.
            if name != last:
                yield name
            last = name
