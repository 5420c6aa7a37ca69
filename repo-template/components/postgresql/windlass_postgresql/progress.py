"""Tells a long copy or recovery from one that hangs."""

import time
from contextlib import suppress
from pathlib import Path

from . import node


class Progress:
    """Only a mark that was never seen before counts, so a loop of failed attempts is no progress."""

    def __init__(self) -> None:
        self.seen: set[str] = set()
        self.last = time.monotonic()

    def idle_seconds(self, marks: set[str]) -> float:
        if not marks <= self.seen:
            self.seen |= marks
            self.last = time.monotonic()
        return time.monotonic() - self.last


def transferred(process: Path) -> str:
    with suppress(OSError):
        return (process / "io").read_text()
    return ""


def recovery_marks() -> set[str]:
    """How far the unit's crash recovery, rewind or replay is; empty if none has lasted five seconds."""
    marks = set()
    for line in node.run("ps", "-ewwo", "pid=,etimes=,unit:64=,args=").splitlines():
        pid, age, unit, command = line.split(maxsplit=3)
        if unit != node.UNIT or int(age) < 5:
            continue
        if any(program in command for program in ("/pg_rewind ", "/pg_basebackup ", "/postgres --single ")):
            marks.add(transferred(Path("/proc", pid)))
        elif ": startup" in command:
            # Its title names the log file that it replays.
            marks.add(command)
    return marks
