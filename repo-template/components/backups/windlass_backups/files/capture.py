"""Copies a volume's databases as of one moment, as a crash would leave them. Each can recover from that.

Files are copied while the database runs, again and again until little changes. Only the rest is copied in a pause. The
copies have no names, so nothing is left of them after a kill.
"""

import heapq
import os
import re
import resource
import tempfile
import time
from collections.abc import Callable, Collection, Iterator
from contextlib import AbstractContextManager, closing
from dataclasses import dataclass, replace
from itertools import groupby
from pathlib import Path

from windlass_lib.errors import Failure, printable

from ..errors import EXPECTED, ChangedMeanwhile
from ..system import CHUNK, Json, require_room
from . import sqlite, stream
from .order import position
from .stream import Item, OpenFile

# Redis and CouchDB only append to these files, or replace them, so an open file and its length are as good as a copy.
APPENDED = re.compile(r"\.(aof|aof\.manifest|rdb|couch)$")
# A file that has not changed for so long is sent without a copy. If it changes meanwhile, the next attempt copies it.
IDLE_SECONDS = sqlite.IDLE_SECONDS
# A file that changed a moment ago may change again under the same time.
SETTLED_SECONDS = 2
# The longest pass after which the next one may be paused, at first and once `PREFERENCE` seconds have brought none so short.
SHORT_PASS, LONGEST_PASS, PREFERENCE = 1, 4, 20
# Seconds. MongoDB changes its large files once a minute, so this gives it three quiet stretches.
PATIENCE = 180
MOST_PAUSES = 3
PIECE = 16 * CHUNK
REMEDY = "Schedule a dump to another volume, and `exclude` this data set"
TOO_SLOW = f"its changed files cannot be copied in a pause of {LONGEST_PASS} seconds. {REMEDY}"
OTHER_WRITER = f"its writer is no container of this node, and cannot be paused. {REMEDY}"
# It pauses the writers, and yields whether there are any.
Pause = Callable[[], AbstractContextManager[bool]]


@dataclass(frozen=True)
class _Paths:
    """For `omit` of `stream.walk`: what is inside the databases, or else what is neither inside nor on the way to them."""

    prefixes: tuple[str, ...]
    omitted: Collection[str]
    is_inside: bool

    def __contains__(self, path: object) -> bool:
        assert isinstance(path, str)
        if path in self.omitted:
            return True
        if path.startswith(self.prefixes):
            return self.is_inside
        return not self.is_inside and not any(prefix.startswith(f"{path}/") for prefix in self.prefixes)


@dataclass(frozen=True)
class _Kept:
    # Of the copy, or of the file itself.
    handle: int
    size: int
    # What tells that the file has changed since.
    state: tuple[int, ...]
    # For the store's inventory. Empty if the file could change without a new state.
    version: str
    # Of an idle file, which must still have it after it was read.
    mtime: int | None = None

    def content(self, path: str) -> Iterator[bytes]:
        for offset in range(0, self.size, CHUNK):
            if not (chunk := os.pread(self.handle, min(CHUNK, self.size - offset), offset)):
                raise ChangedMeanwhile(f"{path} was cut while it was sent")
            yield chunk
        if self.mtime not in (None, os.fstat(self.handle).st_mtime_ns):
            raise ChangedMeanwhile(f"{path} changed while it was sent")


def _state(path: str, info: os.stat_result) -> tuple[int, ...]:
    return (info.st_ino,) if APPENDED.search(path) else (info.st_ino, info.st_size, info.st_ctime_ns)


def _copy_piece(source: int, target: int, offset: int, length: int) -> int:
    try:
        # XFS and Btrfs share the blocks instead.
        return os.copy_file_range(source, target, length, offset, offset)
    except OSError:
        return os.pwrite(target, os.pread(source, length, offset), offset)


@dataclass(frozen=True)
class Source:
    root: Path
    # The data folders that are dumped instead.
    omit: Collection[str]
    # The folder for the copies, and the bytes to leave free in it.
    scratch: Path
    reserve: int
    pause: Pause
    # Tells the store that the work advances.
    beat: Callable[[], None]


class _Capture:
    def __init__(self, source: Source, prefixes: tuple[str, ...]) -> None:
        self._source, self._others = source, _Paths(prefixes, source.omit, is_inside=False)
        self._entries: list[Json] = []
        self._kept: dict[str, _Kept] = {}
        self._has_changed = False
        # When the pause must end. None outside of one.
        self._deadline: float | None = None
        self._bytes, self._seconds = 0, 0.0

    def close(self) -> None:
        for path in list(self._kept):
            self._drop(path)

    def items(self) -> Iterator[Item]:
        for entry in self._entries:
            if kept := self._kept.get(entry["path"]):
                version = kept.version and f"captured {kept.version}"
                yield entry | {"consistent": True, "version": version}, kept.content(entry["path"])
            else:
                yield entry, None

    def take(self) -> None:
        self._refresh()
        began, failures = time.monotonic(), 0
        while True:
            start = time.monotonic()
            # If nothing has changed since it was copied, the copies belong together.
            if not self._refresh():
                return
            lasted, waited = time.monotonic() - start, start - began
            is_short = lasted < (SHORT_PASS if waited < PREFERENCE else LONGEST_PASS)
            try:
                if is_short and self._finish_paused():
                    return
            except Failure:
                # MongoDB may have begun a checkpoint, or a container may have ended.
                if (failures := failures + 1) == MOST_PAUSES:
                    raise
            if waited > PATIENCE:
                raise Failure(OTHER_WRITER if is_short else TOO_SLOW)
            time.sleep(is_short)

    def _finish_paused(self) -> bool:
        """Returns False if there is nothing to pause."""
        with self._source.pause() as has_writers:
            if has_writers:
                self._finish()
        return has_writers

    def _finish(self) -> None:
        self._deadline = time.monotonic() + LONGEST_PASS
        try:
            self._refresh()
        finally:
            self._deadline = None
        states = {}
        # A write within the same tick of the kernel's clock would leave a file's time unchanged.
        time.sleep(0.02)

        def note(file: OpenFile) -> None:
            states[file.entry["path"]] = _state(file.entry["path"], os.fstat(file.handle))

        for _ in stream.walk(self._source.root, omit=self._others, copy=note):
            pass
        if states != {path: kept.state for path, kept in self._kept.items()}:
            raise Failure(OTHER_WRITER)

    def _refresh(self) -> bool:
        """Returns whether anything has changed, or may have."""
        self._has_changed = False
        self._entries = [entry for entry, _ in stream.walk(self._source.root, omit=self._others, copy=self._keep)]
        for path in self._kept.keys() - {entry["path"] for entry in self._entries if entry["type"] == "file"}:
            self._drop(path)
        return self._has_changed

    def _drop(self, path: str) -> None:
        self._has_changed = True
        if kept := self._kept.pop(path, None):
            os.close(kept.handle)

    def _keep(self, file: OpenFile) -> Item:
        path, info = file.entry["path"], os.fstat(file.handle)
        known, state = self._kept.get(path), _state(path, info)
        self._advance(0)
        if APPENDED.search(path):
            if not known or known.state != state:
                self._drop(path)
                known = _Kept(os.dup(file.handle), 0, state, "")
            self._kept[path] = replace(known, size=file.size, version=file.entry["version"])
        elif not known or known.state != state or not known.version:
            self._drop(path)
            is_idle = time.time() - info.st_ctime > IDLE_SECONDS
            held = is_idle and _Kept(os.dup(file.handle), info.st_size, state, str(state), info.st_mtime_ns)
            self._kept[path] = held or self._copy(file)
        return file.entry, None

    def _advance(self, upcoming: int) -> None:
        """Ends a pause as soon as so many further bytes would not fit into it."""
        if self._deadline is None:
            self._source.beat()
        elif time.monotonic() + upcoming * self._seconds / max(self._bytes, PIECE) > self._deadline:
            raise Failure(TOO_SLOW)

    def _copy(self, file: OpenFile) -> _Kept:
        settled_before = time.time() - SETTLED_SECONDS
        # A write through a memory map changes the file's time only if its page has been written to the disk before.
        is_synced = self._deadline is None and os.fstat(file.handle).st_ctime < settled_before
        if is_synced:
            os.fdatasync(file.handle)
        info, offset = os.fstat(file.handle), 0
        require_room(self._source.scratch, self._source.reserve + info.st_size)
        with tempfile.TemporaryFile(prefix=stream.RESERVED, dir=self._source.scratch) as copy:
            while offset < info.st_size:
                self._advance(info.st_size - offset)
                start = time.monotonic()
                if not (count := _copy_piece(file.handle, copy.fileno(), offset, min(PIECE, info.st_size - offset))):
                    break
                offset, self._bytes = offset + count, self._bytes + count
                self._seconds += time.monotonic() - start
            state = _state(file.entry["path"], info)
            return _Kept(os.dup(copy.fileno()), offset, state, str(state) if is_synced and info.st_ctime < settled_before else "")


def items(source: Source, prefixes: Collection[str]) -> Iterator[Item]:
    """All of the volume. If its databases cannot be captured they are sent as they are, and the first entry tells why."""
    copier = sqlite.Copier(source.reserve)
    everything = stream.walk(source.root, omit=source.omit, copy=copier)
    if not prefixes:
        yield from everything
        return
    # Each file of a database stays open.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with closing(_Capture(source, tuple(prefixes))) as capture:
        try:
            capture.take()
        except EXPECTED as error:
            capture.close()
            yield next(everything)[0] | {"problem": printable(error)}, None
            yield from everything
            return
        inside = _Paths(tuple(prefixes), source.omit, is_inside=True)
        # A single file is not subject to `omit`.
        others = stream.walk(source.root, omit=inside, copy=lambda file: None if file.entry["path"] in inside else copier(file))
        merged = heapq.merge(capture.items(), others, key=lambda item: position(item[0]["path"]))
        # Both walks have the folders on the way to a database.
        for _, same in groupby(merged, key=lambda item: item[0]["path"]):
            yield next(same)
