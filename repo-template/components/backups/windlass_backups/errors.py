"""Failures that the operator sees as one line."""

import subprocess
import zlib


class Failure(Exception):
    """A message for the operator."""


class NotHere(Failure):
    """`windlass run` tries the next node."""


class DiskFull(Failure):
    """Free space has fallen to the reserve."""


class Stalled(Failure):
    def __init__(self, seconds: float) -> None:
        super().__init__(f"timed out after {seconds:.0f} seconds without progress")


class HalfReplaced(Failure):
    """A restore has failed and could not be undone, so applications must not start."""


class Unreplayable(Failure):
    """The sandbox reports it through this exit status."""

    STATUS = 65


class ProcessFailure(Failure):
    def __init__(self, message: str, status: int) -> None:
        super().__init__(message)
        self.status = status


# Also what damaged or malformed data raises, so that one bad backup does not stop the others.
EXPECTED = (
    Failure,
    OSError,
    ValueError,
    LookupError,
    TypeError,
    ArithmeticError,
    EOFError,
    RecursionError,
    zlib.error,
    subprocess.SubprocessError,
)


def printable(text: object) -> str:
    """For text from another machine: one short line without control characters."""
    return "".join(c if c.isprintable() else " " for c in str(text)[:1000])


def last_line(output: bytes) -> str:
    lines = output.decode(errors="replace").strip().splitlines()
    errors = [line for line in lines if line.startswith("ERROR") or "error: " in line]
    return printable((errors or lines or ["no message"])[-1].removeprefix("error: "))
