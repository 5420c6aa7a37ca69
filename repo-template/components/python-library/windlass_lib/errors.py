"""Failures that the operator sees as one line."""

from collections.abc import Sequence


class Failure(Exception):
    """A message for the operator. `output` is an excerpt of the log that explains it."""

    status = 1

    def __init__(self, message: str = "", output: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.output = output


class NotHere(Failure):
    """`windlass run` tries the next node."""

    status = 75


def printable(text: object) -> str:
    """For text from another machine: one short line without control characters."""
    return "".join(c if c.isprintable() else " " for c in str(text)[:1000])


def last_line(output: bytes) -> str:
    lines = output.decode(errors="replace").strip().splitlines()
    errors = [line for line in lines if line.startswith("ERROR") or "error: " in line]
    return printable((errors or lines or ["no message"])[-1].removeprefix("error: "))
