"""Repeats steps that fail for a passing reason."""

import sys
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from windlass_lib.errors import Failure, NotHere, printable

from .errors import EXPECTED

# Every node has this record during a rolling task, whichever node's turn it is.
ROLLING = Path("/var/lib/windlass/rolling/run")
ABANDONED_SECONDS = 900
RETRY_SECONDS = 300


def patiently(step: Callable[[], object]) -> None:
    """Galera aborts a reader whose table is altered, and refuses clients while it catches up."""
    for pause in (5, 20):
        with suppress(Failure):
            step()
            return
        time.sleep(pause)
    step()


def _is_rolling() -> bool:
    try:
        is_driven = time.time() - (ROLLING / "holder").stat().st_mtime < ABANDONED_SECONDS
        return is_driven and (ROLLING / "phase").read_text().strip() != "closed"
    except FileNotFoundError:
        return False


def despite_upgrades(step: Callable[[], None]) -> None:
    """Upgrades stop servers and replace programs, so only a failure outside of a rolling task counts."""
    while True:
        was_rolling = _is_rolling()
        try:
            step()
            return
        except NotHere:
            raise
        except EXPECTED as error:
            if not was_rolling and not _is_rolling():
                raise
            print(f"{printable(error)}\nA rolling task is under way; retrying within five minutes.", file=sys.stderr)
        deadline = time.monotonic() + RETRY_SECONDS
        while _is_rolling() and time.monotonic() < deadline:
            time.sleep(2)
