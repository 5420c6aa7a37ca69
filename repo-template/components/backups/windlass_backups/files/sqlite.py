"""Copies SQLite databases in a consistent state, each as one file.

Root only copies bytes, under the locks of a reader (sqlite.org/lockingv3.html and walformat.html), and creates nothing
in the volume. SQLite itself sees only the copy, and runs without privileges.
"""

import fcntl
import os
import stat
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import IO

from windlass_lib.errors import Failure

from ..errors import EXPECTED, ChangedMeanwhile
from ..system import CHUNK, chunks, require_room
from .stream import SINGLE_FILE, Item, OpenFile

MAGIC = b"SQLite format 3\0"
SMALLEST_PAGE = 512
LOGS = ("-wal", "-journal")
INDEX = "-shm"
# It changes whenever a log starts over.
LOG_HEADER = 32
# Length and offset. The last is in the index: it lets writers go on, but keeps them from changing the main file.
PENDING_LOCK, SHARED_LOCK, FIRST_READ_LOCK = (1, 1 << 30), (510, (1 << 30) + 2), (1, 123)
LOCK_SECONDS = 3
ATTEMPTS = 4
IDLE_SECONDS = 3600
# Debian reserves it, so no other process can read the copy.
UNUSED_ID = 65533
# The first read recovers the database, and closing it merges the log.
RECOVER = "import sqlite3; copy = sqlite3.connect('copy'); copy.execute('PRAGMA schema_version').fetchall(); copy.close()"


def _open_beside(file: OpenFile, suffix: str, held: ExitStack) -> int | None:
    try:
        if not stat.S_ISREG(os.lstat(file.name + suffix, dir_fd=file.folder).st_mode):
            raise Failure(f"{file.name}{suffix} is not a file")
        handle = os.open(file.name + suffix, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=file.folder)
    except FileNotFoundError:
        return None
    held.callback(os.close, handle)
    return handle


def _lock(handle: int, *ranges: tuple[int, int]) -> None:
    """Some applications never release their lock. The copy then succeeds only between their writes."""
    deadline = time.monotonic() + LOCK_SECONDS
    while time.monotonic() < deadline:
        try:
            for length, offset in ranges:
                fcntl.lockf(handle, fcntl.LOCK_SH | fcntl.LOCK_NB, length, offset)
            return
        except (BlockingIOError, PermissionError):
            fcntl.lockf(handle, fcntl.LOCK_UN)
            time.sleep(0.001)


def _state(handle: int) -> tuple[int, int]:
    info = os.fstat(handle)
    return info.st_size, info.st_ctime_ns


def _save(handle: int, path: Path, reserve: int) -> None:
    size = os.fstat(handle).st_size
    require_room(path.parent, reserve + size)
    with path.open("xb") as target:
        target.writelines(os.pread(handle, min(CHUNK, size - offset), offset) for offset in range(0, size, CHUNK))


def _save_with_logs(file: OpenFile, folder: Path, reserve: int) -> bool:
    """Whether the files belong together. SQLite ignores an incomplete end of a log."""
    with ExitStack() as held:
        held.callback(fcntl.lockf, file.handle, fcntl.LOCK_UN)
        _lock(file.handle, PENDING_LOCK, SHARED_LOCK)
        fcntl.lockf(file.handle, fcntl.LOCK_UN, *PENDING_LOCK)
        if (index := _open_beside(file, INDEX, held)) is not None:
            _lock(index, FIRST_READ_LOCK)
        before = _state(file.handle)
        # A write within the same tick of the kernel's clock would leave the time unchanged.
        time.sleep(0.02)
        _save(file.handle, folder / "copy", reserve)
        for suffix in LOGS:
            if (log := _open_beside(file, suffix, held)) is not None:
                header = os.pread(log, LOG_HEADER, 0)
                _save(log, folder / f"copy{suffix}", reserve)
                if os.pread(log, LOG_HEADER, 0) != header:
                    return False
        return _state(file.handle) == before


def _recover(folder: Path) -> None:
    user = None if os.getuid() else UNUSED_ID
    for path in [*folder.iterdir(), folder] if user else []:
        os.chown(path, UNUSED_ID, UNUSED_ID)
    command, groups = ["/usr/bin/python3", "-I", "-c", RECOVER], list[int]() if user else None
    subprocess.run(command, cwd=folder, user=user, group=user, extra_groups=groups, input=b"", capture_output=True, check=True)
    if (folder / "copy-wal").exists():
        raise Failure("the log was not merged")


def _copy(file: OpenFile, reserve: int) -> Iterator[bytes]:
    """Fails before it returns, or not at all."""
    for _ in range(ATTEMPTS):
        with tempfile.TemporaryDirectory(prefix="windlass-sqlite-", dir="/var/tmp") as name:
            folder = Path(name)
            if _save_with_logs(file, folder, reserve):
                # Before the folder changes hands.
                copy = (folder / "copy").open("rb")
                if any(log.stat().st_size for log in folder.glob("copy-*")):
                    _recover(folder)
                return _read(copy)
    raise Failure(f"{file.name} changed while it was copied")


def _read(copy: IO[bytes]) -> Iterator[bytes]:
    with copy:
        yield from chunks(copy)


def _idle(file: OpenFile, state: tuple[int, int]) -> Iterator[bytes]:
    """Needs neither room nor locks. After a failure the database is no longer idle, so the next attempt makes a copy."""
    yield from file.item()[1] or ()
    if _state(file.handle) != state:
        raise ChangedMeanwhile(f"{file.name} changed while it was sent")


class Copier:
    """For `stream.walk`. What it cannot copy consistently passes unmarked, with its logs, and the drill names it."""

    def __init__(self, reserve: int) -> None:
        self._reserve = reserve
        self._merged: set[str] = set()

    def __call__(self, file: OpenFile) -> Item | None:
        if file.entry["path"] in self._merged:
            return None
        if file.size % SMALLEST_PAGE == 0 and os.pread(file.handle, len(MAGIC), 0) == MAGIC:
            with suppress(*EXPECTED):
                item = self._consistent(file)
                self._merged.update(file.entry["path"] + suffix for suffix in (*LOGS, INDEX))
                return item
        return file.item()

    def _consistent(self, file: OpenFile) -> Item:
        has_wal = os.pread(file.handle, 1, 18) == b"\2"
        if has_wal and file.entry["path"] == f"./{SINGLE_FILE}":
            raise Failure("its log is in the container")
        with ExitStack() as held:
            logs = [_state(log) for suffix in LOGS if (log := _open_beside(file, suffix, held)) is not None]
        states = [_state(file.handle), *(log for log in logs if log[0])]
        age = time.time() - max(changed for _, changed in states) / 1e9
        entry = file.entry | {"consistent": True, "version": f"sqlite {states}" if age > 2 else ""}
        is_idle = len(states) == 1 and age > IDLE_SECONDS
        return entry, _idle(file, states[0]) if is_idle else _copy(file, self._reserve)
