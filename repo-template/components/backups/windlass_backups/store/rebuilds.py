"""Remembers which nodes are being rebuilt. Their data is new or partial meanwhile, which is no cause for an alert."""

import time
from dataclasses import asdict, dataclass, replace

from ..system import STATE, Json, read_json, remove, save_json

FOLDER = STATE / "rebuilds"
# An abandoned rebuild holds the alert back for no longer. The snapshots from before a loss are kept in any case.
LONGEST_SECONDS = 6 * 3600
# The node itself reports its rebuild, so an intruder there could otherwise begin one after the other.
INTERVAL_SECONDS = 24 * 3600


@dataclass(frozen=True)
class Rebuild:
    began: float = 0
    is_reported: bool = False

    def after(self, is_reported: bool, now: float) -> "Rebuild":
        is_new = is_reported and not self.is_reported and now - self.began >= INTERVAL_SECONDS
        return Rebuild(now, True) if is_new else replace(self, is_reported=is_reported)

    def is_under_way(self, now: float) -> bool:
        return self.is_reported and now - self.began < LONGEST_SECONDS


def _last(node: str) -> Rebuild:
    return Rebuild(**read_json(FOLDER / node)) if (FOLDER / node).exists() else Rebuild()


def note(node: str, header: Json) -> None:
    """Takes the first line of the node's answer."""
    last = _last(node)
    if (rebuild := last.after(bool(header.get("is_rebuilding")), time.time())) != last:
        FOLDER.mkdir(parents=True, exist_ok=True)
        save_json(FOLDER / node, asdict(rebuild))


def is_under_way(node: str) -> bool:
    return _last(node).is_under_way(time.time())


def forget() -> None:
    remove(FOLDER)
