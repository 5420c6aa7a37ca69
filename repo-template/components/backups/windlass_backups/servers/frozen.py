"""Copies a running server's files as a crash would leave them, which its database can recover from."""

import os
import stat
import subprocess
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path

from windlass_lib.errors import Failure, last_line

from ..system import chunks, lock, require_room

LONGEST_PAUSE = 10
# It succeeds only if its input ends the pause in time.
PAUSE = f'docker pause "$@" && read -r -t {LONGEST_PAUSE}'
TOO_SLOW = f"its changed files cannot be copied in a pause of {LONGEST_PAUSE} seconds"
Version = tuple[int, int, int] | None


def turn() -> AbstractContextManager[object]:
    """One pause at a time, because the end of one would also end another of the same container."""
    return lock("pause")


@contextmanager
def paused(*containers: str) -> Iterator[None]:
    """In a unit of its own, so that systemd resumes the containers whichever process is killed."""
    options = ["--quiet", "--collect", "--pipe", "--description=Pause containers for a backup"]
    options.append(f"--property=ExecStopPost=-/bin/sh -c 'docker unpause {' '.join(containers)} >/dev/null 2>&1'")
    command, pipe = ["systemd-run", *options, "bash", "-c", PAUSE, "bash", *containers], subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, start_new_session=True) as child:
        assert child.stdout
        if not all(child.stdout.readline() for _ in containers):
            raise Failure(f"docker pause failed: {last_line(child.communicate()[1])}")
        try:
            yield
        except BaseException:
            child.communicate()
            raise
        child.communicate(b"\n")
    if child.returncode:
        raise Failure(TOO_SLOW)


def _refuse(error: OSError) -> None:
    if not isinstance(error, FileNotFoundError):
        raise error


def _copy_file(folder: int, target: Path, known: Version, reserve: int) -> Version:
    # The container may have put a link to the node's files there.
    with open(os.open(target.name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=folder), "rb") as source:
        info = os.fstat(source.fileno())
        # A file that changed a moment ago may change again under the same time.
        version = (info.st_ino, info.st_size, info.st_ctime_ns) if time.time() - info.st_ctime > 2 else None
        if stat.S_ISREG(info.st_mode) and (not version or version != known):
            target.unlink(missing_ok=True)
            require_room(target.parent, reserve + info.st_size)
            with target.open("wb") as file:
                file.writelines(chunks(source))
        return version


def mirror(source: int, target: Path, known: dict[Path, Version], reserve: int) -> dict[Path, Version]:
    """Brings `target` up to date with an open folder. `known` is the result of the last call."""
    found: dict[Path, Version] = {}
    owner = os.fstat(source)
    for below, _, names, folder in os.fwalk(".", dir_fd=source, onerror=_refuse):
        (target / below).mkdir(exist_ok=True)
        found[target / below] = None
        for path in (target / below / name for name in names):
            with suppress(FileNotFoundError):
                if stat.S_ISREG(os.lstat(path.name, dir_fd=folder).st_mode):
                    found[path] = _copy_file(folder, path, known.get(path), reserve)
    for path in sorted(known.keys() - found.keys(), reverse=True):
        (path.rmdir if path.is_dir() else path.unlink)()
    for path in found:
        os.chown(path, owner.st_uid, owner.st_gid)
    return found


def copy(container: str, source: Path, target: Path, reserve: int) -> None:
    """Only the last pass pauses the container. The pass before it shows whether that would take too long."""
    folder = os.open(source, os.O_RDONLY | os.O_DIRECTORY)
    try:
        if Path(f"/proc/self/fd/{folder}").readlink() != source:
            raise Failure(f"{source} is behind a symbolic link")
        known = mirror(folder, target, {}, reserve)
        for _ in range(3):
            start = time.monotonic()
            known = mirror(folder, target, known, reserve)
            if time.monotonic() - start < LONGEST_PAUSE / 2:
                with turn(), paused(container):
                    mirror(folder, target, known, reserve)
                return
        raise Failure(TOO_SLOW)
    finally:
        os.close(folder)
