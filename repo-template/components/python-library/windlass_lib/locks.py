"""Locks between processes. The kernel frees them when their holder ends, and shell scripts can share them through `flock`."""

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from .errors import Failure

EXCLUSIVE = fcntl.LOCK_EX
SHARED = fcntl.LOCK_SH
# Added to a mode, it raises BlockingIOError instead of waiting.
AT_ONCE = fcntl.LOCK_NB


@contextmanager
def on_file(path: str | Path, mode: int = EXCLUSIVE, busy: str = "") -> Iterator[IO[str]]:
    """Yields the locked file, which is created if need be. With `busy`, it fails with that message instead of waiting."""
    # Whoever can read a file can lock it.
    with open(path, "a+", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
        _take(file.fileno(), mode, busy)
        yield file


@contextmanager
def on_folder(path: Path, mode: int = EXCLUSIVE, busy: str = "") -> Iterator[None]:
    """Like `on_file`, for a folder that must exist."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        _take(descriptor, mode, busy)
        yield
    finally:
        os.close(descriptor)


def is_held(path: str | Path) -> bool:
    """Whether the file is locked exclusively."""
    try:
        with on_file(path, SHARED | AT_ONCE):
            return False
    except BlockingIOError:
        return True


def _take(descriptor: int, mode: int, busy: str) -> None:
    try:
        fcntl.flock(descriptor, mode | AT_ONCE if busy else mode)
    except BlockingIOError:
        if busy:
            raise Failure(busy) from None
        raise
