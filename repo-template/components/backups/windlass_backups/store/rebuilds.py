"""Remembers which nodes are being rebuilt. Their data is new or partial meanwhile, which is no cause for an alert."""

import time
from contextlib import suppress

from ..system import STATE, Json, remove

FOLDER = STATE / "rebuilding"
# An abandoned rebuild holds the alert back for no longer. The snapshots from before a loss are kept in any case.
LONGEST_SECONDS = 6 * 3600


def note(node: str, header: Json) -> None:
    """Takes the first line of the node's answer."""
    if not header.get("is_rebuilding"):
        (FOLDER / node).unlink(missing_ok=True)
    elif not (FOLDER / node).exists():
        FOLDER.mkdir(parents=True, exist_ok=True)
        (FOLDER / node).touch()


def is_under_way(node: str) -> bool:
    with suppress(FileNotFoundError):
        return time.time() - (FOLDER / node).stat().st_mtime < LONGEST_SECONDS
    return False


def forget() -> None:
    remove(FOLDER)
