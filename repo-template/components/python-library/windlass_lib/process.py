"""Runs programs. An error names the program, but never its arguments or input, which may hold secrets.

`options` are those of `subprocess.run`.
"""

import subprocess
from pathlib import Path
from typing import Any

from .errors import Failure, last_line


def attempt(*command: str | Path, given: str = "", **options: Any) -> subprocess.CompletedProcess[str]:
    """The program's exit status and its output as text, for the caller to judge."""
    return subprocess.run(command, input=given, capture_output=True, encoding="utf-8", errors="replace", check=False, **options)


def attempt_bytes(*command: str | Path, given: bytes = b"") -> subprocess.CompletedProcess[bytes]:
    """Like `attempt`, for data whose encoding and line ends must stay."""
    return subprocess.run(command, input=given, capture_output=True, check=False)


def run(*command: str | Path, given: bytes = b"", name: str = "") -> str:
    """The output of a program that must succeed. A failure quotes its last error, and calls it `name`."""
    done = attempt_bytes(*command, given=given)
    if done.returncode:
        raise Failure(f"{name or command[0]} failed: {last_line(done.stderr)}")
    return done.stdout.decode(errors="replace").rstrip("\n")


def require(*command: str | Path, problem: str = "", **options: Any) -> None:
    """Runs a program with this one's input and output. If it fails, `problem` is the message."""
    if status := subprocess.call(command, **options):
        raise Failure(problem or f"{command[0]} exited with status {status}")
