"""Runs the long commands of builds and copies: one of a kind at a time, with signs of life, and within the disk reserve."""

import os
import select
import shutil
import subprocess
import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from windlass_lib import locks

from ..definitions import node
from ..errors import RetryLater, StepError
from .plan import MIB

# Takes a step to show, or an empty text as a sign of life.
Report = Callable[[str], None]

ON_DISK = Path("/var/cache/windlass-stacks")
IN_MEMORY = Path("/run/windlass-stacks.builds")
POLL = 0.05
KEPT_LINES = 2000
LONGEST_LINE = 1 << 16


class CommandError(StepError):
    """It ended by itself, and its `output` says why."""


@contextmanager
def workspace(folder: Path, report: Report) -> Iterator[Path]:
    """An empty folder. Its path is fixed, so that the next run removes what a killed one left."""
    folder.parent.mkdir(mode=0o700, exist_ok=True)
    with ExitStack() as held:
        while True:
            try:
                held.enter_context(locks.on_file(folder.with_suffix(".lock"), locks.EXCLUSIVE | locks.AT_ONCE))
                break
            except BlockingIOError:
                report("")
                time.sleep(POLL)
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        try:
            yield folder
        finally:
            shutil.rmtree(folder, ignore_errors=True)


def require_disk() -> None:
    reserve = node().vars.build_reserve
    if any(shutil.disk_usage(path).free < reserve for path in (ON_DISK, Path("/var/lib/docker")) if path.exists()):
        raise StepError(f"{node().name} has less free disk space than `build_reserve` ({reserve // MIB} MiB)")


def run(command: Sequence[str], watch: Callable[[str], None], environment: Mapping[str, str] | None = None) -> None:
    """`watch` gets each line, and an empty text at least every POLL seconds. It may end the command by raising."""
    log: deque[str] = deque(maxlen=KEPT_LINES)
    merged = {**os.environ, **(environment or {})}
    with subprocess.Popen(
        command, env=merged, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, umask=0o022
    ) as process:
        assert process.stdout
        try:
            for line in _lines(process.stdout.fileno()):
                if line:
                    log.append(line)
                else:
                    require_disk()
                watch(line)
            process.wait()
        except StepError as error:
            raise StepError(str(error), list(log)) from error
        finally:
            process.terminate()
    if process.returncode:
        raise CommandError(log[-1] if log else f"{command[0]} exited with status {process.returncode}", list(log))


def _lines(descriptor: int) -> Iterator[str]:
    rest, heard, patience = b"", time.monotonic(), node().vars.job_deadline
    while time.monotonic() - heard < patience:
        yield ""
        if select.select([descriptor], [], [], POLL)[0]:
            chunk, heard = os.read(descriptor, LONGEST_LINE), time.monotonic()
            *lines, rest = (rest[:LONGEST_LINE] + (chunk or b"\n")).split(b"\n")
            yield from (line.decode(errors="replace").rstrip() for line in lines)
            if not chunk:
                return
    raise StepError(f"it printed nothing within `job_deadline` ({patience} s)")


def quietly(report: Report) -> Callable[[str], None]:
    return lambda _line: report("")


def install(packages: str, report: Report) -> None:
    """Only a node that builds needs them. A unit of its own keeps a cancelled roll from interrupting dpkg."""
    report(f"installing {packages}")
    script = f"apt-get -q update; apt-get -qy -o DPkg::Lock::Timeout=600 --no-install-recommends --no-remove install {packages}"
    unit = [
        "systemd-run",
        "--quiet",
        "--collect",
        "--pipe",
        "-E",
        "DEBIAN_FRONTEND=noninteractive",
        "-E",
        "NEEDRESTART_SUSPEND=1",
    ]
    try:
        run([*unit, "sh", "-c", script], quietly(report))
    except CommandError as error:
        raise RetryLater(f"{packages} cannot be installed: {error}") from error
