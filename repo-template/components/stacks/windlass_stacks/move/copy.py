"""Copies a folder with rsync: all of it while it is in use, and then only what has changed since it was compared."""

import os
import re
import stat
import subprocess
import sys
import time
from array import array
from collections.abc import Iterator
from contextlib import suppress
from hashlib import blake2b
from pathlib import Path

from ..errors import StepError
from .steps_plan import Pass

RSYNC = ["rsync", "--archive", "--hard-links", "--acls", "--xattrs", "--numeric-ids", "--force", "--protect-args"]
# Times are compared to the nanosecond. These attributes belong to the file system, not to the data.
RSYNC += ["--modify-window=-1"]
RSYNC += [f"--filter=-x {name}" for name in ("system.*", "security.selinux", "trusted.gluster*", "trusted.gfid*", "trusted.afr*")]
OPTIONS = {
    Pass.COPY: ["--delete", "--partial"],
    Pass.COMPARE: ["--delete", "--checksum"],
    Pass.FILES: ["--ignore-times"],
    Pass.FOLDERS: ["--delete"],
    Pass.VERIFY: ["--checksum", "--dry-run", "--itemize-changes"],
}
INCOMPLETE, VANISHED = 23, 24
TOLERATED = {Pass.COPY: (INCOMPLETE, VANISHED), Pass.COMPARE: (VANISHED,)}
# Takes the place of ssh: it sends the server's options as a line, and then connects rsync to this task's input and output.
RELAY = "bash -c 'shift; echo \"$*\" >&{1}; exec 2>&-; cat <&0 >&{1} & exec cat <&{0} {1}>&-'"
# Seconds. A write to mapped memory changes a file's time only once in half a minute, and the bricks' clocks may differ.
QUIET = 120
# Bytes of holes that are worth keeping. For that rsync makes smaller writes, and on GlusterFS each has a cost.
HOLES = 10_000_000
PROGRESS = re.compile(r"\s*([\d,]+)\s+\d+%")


def tell(text: str) -> None:
    """Standard output may lead to the other node."""
    print(text, file=sys.stderr, flush=True)


def amount(size: int) -> str:
    return f"{size / 1e9:.1f} GB" if size >= 1e9 else f"{size / 1e6:.1f} MB"


def _walk(root: Path) -> Iterator[tuple[bytes, os.stat_result]]:
    """A folder comes before its entries. Names begin with `./`, so that rsync takes none for a comment."""
    pending = [b"."]
    while pending:
        name = pending.pop()
        path = os.path.join(bytes(root), name)
        with suppress(FileNotFoundError, NotADirectoryError):
            status = os.lstat(path)
            yield name, status
            if stat.S_ISDIR(status.st_mode):
                pending += [name + b"/" + entry for entry in os.listdir(path)]


def measure(root: Path) -> tuple[int, int, int]:
    """The number of entries, and the bytes on disk of all and of the largest."""
    count = total = largest = 0
    for _, status in _walk(root):
        size = status.st_blocks * 512
        count, total, largest = count + 1, total + size // max(status.st_nlink, 1), max(largest, size)
    return max(count - 1, 0), total, largest


def _holes(status: os.stat_result) -> int:
    return max(status.st_size - status.st_blocks * 512, 0) if stat.S_ISREG(status.st_mode) else 0


def _version(name: bytes, status: os.stat_result) -> int:
    """No program can set a file's ctime."""
    facts = (name, status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns)
    return int.from_bytes(blake2b(repr(facts).encode(), digest_size=8).digest())


def _note_quiet(root: Path, notes: Path) -> None:
    limit = time.time() - QUIET
    quiet = array("Q", (_version(name, status) for name, status in _walk(root) if status.st_ctime < limit))
    (notes / "quiet").write_bytes(quiet.tobytes())


def _list_changes(root: Path, notes: Path) -> int:
    """Writes the names for each final pass, because walking a target on GlusterFS is slow. Returns the bytes of their holes."""
    holes = 0
    quiet, renamed = set(array("Q", (notes / "quiet").read_bytes())), set()
    with (
        open(notes / Pass.FILES, "wb") as files,
        open(notes / Pass.FOLDERS, "wb") as folders,
        open(notes / Pass.VERIFY, "wb") as changed,
    ):
        for name, status in _walk(root):
            is_folder, was_away = stat.S_ISDIR(status.st_mode), os.path.dirname(name) in renamed
            if was_away or _version(name, status) not in quiet:
                if is_folder:
                    # With a slash, rsync also deletes in it.
                    folders.write(name + b"/\0")
                else:
                    files.write(name + b"\0")
                    holes += _holes(status)
                # rsync would read all files of `.`.
                changed.write(name + b"\0" if name != b"." else b"")
                # It may have had another name during the comparison, which its entries do not show.
                if is_folder and (was_away or status.st_ctime > status.st_mtime + 1):
                    renamed.add(name)
            if not is_folder and status.st_nlink > 1:
                # rsync links only the names of one run.
                folders.write(name + b"\0")
    return holes


def send(step: Pass, source: Path, notes: Path, target: Path | None, basis: str = "") -> None:
    """Without `target`, to `receive` at the other end of this task. `basis` is an older copy there, which saves traffic."""
    holes = sum(_holes(status) for _, status in _walk(source)) if step.is_live else 0
    if step is Pass.COMPARE:
        _note_quiet(source, notes)
    elif step is Pass.FILES:
        holes = _list_changes(source, notes)
    options = [*OPTIONS[step], "--info=progress2" if step is not Pass.VERIFY else "--info=flist0"]
    if holes > HOLES:
        options.append("--sparse")
    if not step.is_live:
        options += ["--from0", f"--files-from={notes / step}"]
    if step is Pass.COPY and basis:
        # rsync would duplicate an unchanged file without its holes.
        options += [f"--copy-dest={basis}", "--ignore-times"]
    pipes = [] if target else [os.dup(0), os.dup(1)]
    if not target:
        options += ["--compress", f"--rsh={RELAY.format(*pipes)}"]
    status, problems = _run([*RSYNC, *options, "./", f"{target}/" if target else "peer:./"], source, pipes)
    _require(step, status, problems)
    if step is Pass.VERIFY and problems:
        raise StepError(f"the copy differs from {source}. Does another program write to it?", problems)


def _run(command: list[str], folder: Path, pipes: list[int]) -> tuple[int, list[str]]:
    """Returns the exit status and the first messages."""
    messages: list[str] = []
    reported = time.monotonic()
    with subprocess.Popen(
        command,
        cwd=folder,
        env=os.environ | {"LC_ALL": "C.UTF-8"},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        pass_fds=pipes,
        errors="replace",
    ) as process:
        for line in filter(str.strip, process.stdout or []):
            if not (progress := PROGRESS.match(line)):
                messages = [*messages, line.rstrip()][:10]
            elif time.monotonic() - reported > 15:
                tell(f"  {amount(int(progress[1].replace(',', '')))} so far")
                reported = time.monotonic()
    return process.returncode, messages


def receive(step: Pass, target: Path) -> None:
    options = read_line().split()
    if options[:1] != ["--server"]:
        raise StepError("the other node sent no data")
    _require(step, subprocess.run(["rsync", *options], cwd=target, check=False).returncode, [])


def read_line() -> str:
    """Unbuffered, because rsync reads what follows."""
    with open(0, "rb", buffering=0, closefd=False) as stream:
        return stream.readline().decode().removesuffix("\n")


def _require(step: Pass, status: int, messages: list[str]) -> None:
    if status and status not in TOLERATED.get(step, ()):
        raise StepError(f"rsync failed with status {status}", messages)
