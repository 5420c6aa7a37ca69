"""Settings, programs, locks, and files that are either complete or absent."""

import fcntl
import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import cache
from pathlib import Path
from typing import IO, Any, Protocol

from .errors import EXPECTED, Failure, ProcessFailure, last_line, printable
from .units import size

Json = dict[str, Any]
PROGRAM = "/usr/local/sbin/windlass-backups"
ETC = Path("/etc/windlass/backups")
# Dumps and logs that wait for the store.
SPOOL = Path("/var/backups/windlass")
STATE = Path("/var/lib/windlass-backups")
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


def run(*command: str | Path, given: bytes = b"") -> str:
    done = subprocess.run(command, input=given, capture_output=True, check=False)
    if done.returncode:
        raise Failure(f"{command[0]} failed: {last_line(done.stderr)}")
    return done.stdout.decode(errors="replace").rstrip("\n")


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


@contextmanager
def lock(name: str, mode: int = fcntl.LOCK_EX) -> Iterator[None]:
    with open(f"/run/windlass-backups.{name}", "w") as file:
        fcntl.flock(file, mode)
        yield


@contextmanager
def reading(name: str) -> Iterator[None]:
    with lock(name, fcntl.LOCK_SH):
        yield


def expire(name: str, folders: Iterable[Path]) -> None:
    """Deletes them, unless somebody is `reading`. The next run catches up."""
    with suppress(BlockingIOError), lock(name, fcntl.LOCK_EX | fcntl.LOCK_NB):
        for folder in folders:
            trash = folder.with_name(".expired")
            remove(trash)
            remove(folder.rename(trash))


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


def require_room(folder: Path, reserve: int) -> None:
    disk = os.statvfs(folder)
    free = disk.f_bavail * disk.f_frsize
    if free < reserve or (disk.f_files and disk.f_favail < SPARE_INODES):
        raise Failure(f"the disk is full: {folder} has {size(free)} and {disk.f_favail} inodes free, and needs {size(reserve)}")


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
