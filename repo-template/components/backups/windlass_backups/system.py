"""Settings, programs, locks, and files that are either complete or absent."""

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import cache
from pathlib import Path
from typing import IO, Any, Protocol

from windlass_lib import locks
from windlass_lib.errors import last_line, printable
from windlass_lib.process import run

from .errors import EXPECTED, DiskFull, ProcessFailure, Stalled
from .units import size

Json = dict[str, Any]
PROGRAM = "/usr/local/sbin/windlass-backups"
ETC = Path("/etc/windlass/backups")
# Dumps and logs that wait for the store.
SPOOL = Path("/var/backups/windlass")
# As in archive-wal, which keeps a repository in it for each system identifier.
WAL_ARCHIVE = Path("/var/backups/windlass-postgresql")
RESTIC_CACHE = Path("/var/cache/windlass-restic")
STATE = Path("/var/lib/windlass-backups")
# `windlass rebuild` keeps it on the machines that it found empty, until it has finished.
REBUILD_MARK = STATE.with_name("windlass-rebuild")
RUN = Path("/run")
CHUNK = 1 << 20
SPARE_INODES = 1000


class Readable(Protocol):
    def read(self, size: int, /) -> bytes: ...


def chunks(source: Readable) -> Iterator[bytes]:
    return iter(lambda: source.read(CHUNK), b"")


def read_json(path: Path) -> Json:
    with path.open("rb") as file:
        return dict(json.loads(file.read(64 * CHUNK)))


@cache
def settings(name: str = "node") -> Json:
    return read_json(ETC / f"{name}.json")


@contextmanager
def process(*command: str | Path, name: str = "") -> Iterator[tuple[IO[bytes], IO[bytes]]]:
    """Its input and output. It must succeed. If it ends early, its own message is reported."""
    with tempfile.TemporaryFile() as errors:
        child = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)
        assert child.stdin and child.stdout
        try:
            yield child.stdin, child.stdout
            child.stdin.close()
            child.wait()
        except (BrokenPipeError, EOFError):
            if not child.wait(30):
                raise
        finally:
            child.stdout.close()
            child.kill()
            child.wait()
            with suppress(OSError):
                child.stdin.close()
        if child.returncode:
            errors.seek(max(errors.tell() - CHUNK, 0))
            raise ProcessFailure(f"{name or command[0]} failed: {last_line(errors.read())}", child.returncode)


def output(*command: str | Path) -> Iterator[bytes]:
    with process(*command) as (given, printed):
        given.close()
        yield from chunks(printed)


class Watchdog:
    """Ends what makes no progress, and nothing else."""

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self._progress: object = None
        self._since = time.monotonic()

    def check(self, progress: object) -> None:
        if progress != self._progress:
            self._progress, self._since = progress, time.monotonic()
        elif time.monotonic() - self._since > self._seconds:
            raise Stalled(self._seconds)


def runtime_file(name: str) -> Path:
    return RUN / f"windlass-backups.{name.replace('/', '.')}"


def lock(name: str, mode: int = locks.EXCLUSIVE) -> AbstractContextManager[object]:
    return locks.on_file(runtime_file(name), mode)


@contextmanager
def reading(name: str) -> Iterator[None]:
    """Nothing expires meanwhile, so this is for listing and choosing. Long reads are `holding` their folder."""
    with lock(name, locks.SHARED):
        yield


@contextmanager
def holding(folder: Path, mode: int = locks.SHARED) -> Iterator[None]:
    """Keeps one dump or snapshot from expiring."""
    with locks.on_folder(folder, mode):
        yield


@contextmanager
def unused(name: str, folder: Path) -> Iterator[None]:
    """Keeps readers out. Raises BlockingIOError if there is one."""
    exclusive = locks.EXCLUSIVE | locks.AT_ONCE
    # The first lock keeps one expiry from taking another for a reader.
    with lock(f"{name}-expiry"), lock(name, exclusive), holding(folder, exclusive):
        yield


def trash(path: Path, parent: Path) -> None:
    """Deleting takes long, and nobody may see half a folder."""
    path.rename(parent / f".expired-{uuid.uuid4().hex}")


def empty_trash(parent: Path) -> None:
    for path in parent.glob(".expired*"):
        remove(path)


def expire(name: str, folders: Iterable[Path]) -> None:
    """Deletes those that nobody is reading. The next run catches up."""
    for folder in folders:
        with suppress(BlockingIOError, FileNotFoundError), unused(name, folder):
            trash(folder, folder.parent)
        empty_trash(folder.parent)


def remove(path: Path) -> None:
    run("rm", "-rf", "--one-file-system", "--", path)


@contextmanager
def workspace(path: Path) -> Iterator[Path]:
    """An empty folder, which is deleted afterwards unless it was published."""
    remove(path)
    path.mkdir(parents=True)
    try:
        yield path
    finally:
        remove(path)


def publish(folder: Path, name: str) -> Path:
    run("sync", "--file-system", folder)
    target = folder.rename(folder.with_name(name))
    run("sync", target.parent)
    return target


_room_checks: list[Callable[[], None]] = []


@contextmanager
def checking_room(check: Callable[[], None]) -> Iterator[None]:
    """Adds a check to `require_room`, which all code that writes much calls as it goes."""
    _room_checks.append(check)
    try:
        yield
    finally:
        _room_checks.remove(check)


def require_room(folder: Path, reserve: int) -> None:
    for check in _room_checks:
        check()
    disk = os.statvfs(folder)
    free = disk.f_bavail * disk.f_frsize
    if free < reserve or (disk.f_files and disk.f_favail < SPARE_INODES):
        raise DiskFull(f"the disk is full: {folder} has {size(free)} and {disk.f_favail} inodes free, and needs {size(reserve)}")


def save(path: Path, content: Iterable[bytes], reserve: int = 0) -> None:
    part = path.with_name(f".{path.name}.part")
    try:
        with part.open("wb") as file:
            for chunk in content:
                require_room(path.parent, reserve)
                file.write(chunk)
            file.flush()
            os.fsync(file.fileno())
        part.rename(path)
    finally:
        part.unlink(missing_ok=True)


def save_json(path: Path, value: Json) -> None:
    save(path, [json.dumps(value).encode()])


def uninterrupted(step: Callable[[], None]) -> None:
    """In a session of its own, so that neither Ctrl-C nor a lost connection leaves it half done."""
    sys.stdout.flush()
    if child := os.fork():
        if os.waitpid(child, 0)[1]:
            raise SystemExit(1)
        return
    try:
        os.setsid()
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
        step()
        os._exit(0)
    except Exception as error:
        print(f"error: {printable(error if isinstance(error, EXPECTED) else repr(error))}", file=sys.stderr, flush=True)
    finally:
        os._exit(1)
