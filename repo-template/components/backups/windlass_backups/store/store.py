"""The snapshots on the store, and which of them are kept.

KIND/NAME/TIME/   files/, manifest.jsonl.gz, snapshot.json
KIND/NAME/        drill.json, accepted.json, sizes.json, and `damaged` and .partial/ until the next complete pull
"""

import re
import time
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, cached_property
from itertools import pairwise
from pathlib import Path

from windlass_lib.errors import Failure

from ..datasets import GIT, KINDS, POSTGRESQL
from ..files import stream
from ..galera.chains import chains
from ..system import STATE, Json, empty_trash, expire, read_json, remove, save_json, settings, trash, unused
from ..units import STAMP, moment, parse_time, size

MARKER = ".windlass-store"
PERIODS = {"last": "%F %T", "daily": "%F", "weekly": "%G %V", "monthly": "%Y %m"}
# Smaller data halves too easily to mean anything.
SIGNIFICANT = 1 << 20
# How long the last snapshot before a loss outlasts `accept`. It may be the only copy of the lost data.
GRACE_SECONDS = 90 * 24 * 3600
# For an older copy of the component backup-store, which lacks these variables.
MAX_STALL = 900
MAX_ENTRIES = 10_000_000


@cache
def root() -> Path:
    path, record = Path(settings("store")["path"]), STATE / "store.json"
    marker = path / MARKER
    is_known = record.exists() and read_json(record)["path"] == str(path)
    if is_known and not marker.exists():
        raise Failure(f"the snapshots in {path} are gone. Mount its disk; if it is lost, delete {record} to begin a new store")
    # An older store lacks the newer kinds.
    for folder in (STATE, *(path / kind for kind in KINDS)):
        if not is_known or not folder.exists():
            folder.mkdir(parents=True, exist_ok=True)
            folder.chmod(0o700)
    if not is_known:
        marker.touch()
        save_json(record, {"path": str(path)})
    return path


def stall_seconds() -> float:
    return float(min(settings("store")["timeout"], settings("store").get("max_stall", MAX_STALL)))


@dataclass(frozen=True)
class Snapshot:
    path: Path

    @property
    def time(self) -> int:
        return parse_time(self.path.name)

    @property
    def kind(self) -> str:
        return self.path.parents[1].name

    @property
    def files(self) -> Path:
        return self.path / "files"

    @cached_property
    def facts(self) -> Json:
        return read_json(self.path / "snapshot.json")

    def thin(self) -> None:
        """Drops all chains but the newest. What version 0.3.0 stored stays whole."""
        if self.kind == "galera" and self.facts.get("may_thin") and len(found := chains(self.files)) > 1:
            with suppress(BlockingIOError), unused("store", self.path):
                stream.narrow(self.path, f"./{found[-1].path.name}")
                for chain in found[:-1]:
                    trash(chain.path, self.path.parent)


@dataclass(frozen=True)
class Measurement:
    snapshot: Snapshot
    size: int
    origin: str
    # Only becoming empty is a loss then.
    may_shrink: bool = False


@dataclass(frozen=True)
class StartedAnew:
    def __str__(self) -> str:
        return "was started anew"


@dataclass(frozen=True)
class Shrank:
    peak: int
    now: int

    def __str__(self) -> str:
        return f"shrank from {size(self.peak)} to {size(self.now)}"


@dataclass(frozen=True)
class Loss:
    """The data shrank or was started anew between two snapshots."""

    before: Snapshot
    after: Snapshot
    reason: StartedAnew | Shrank

    def __str__(self) -> str:
        return f"{self.reason} after {moment(self.before.time)}"


def _was_shared(before: Measurement, after: Measurement) -> bool:
    """Whether a volume has moved to GlusterFS. Only a machine's origin has two words."""
    return after.snapshot.kind == "volume" and " " in before.origin and " " not in after.origin


def find_losses(measurements: list[Measurement]) -> list[Loss]:
    """Sizes are compared with the peak, so shrinking in steps counts too."""
    peak, found = 0, []
    for before, after in pairwise(measurements):
        peak = max(peak, before.size)
        if peak and before.origin != after.origin and not _was_shared(before, after):
            found.append(Loss(before.snapshot, after.snapshot, StartedAnew()))
        elif after.size < peak / 2 and ((peak >= SIGNIFICANT and not after.may_shrink) or not after.size):
            found.append(Loss(before.snapshot, after.snapshot, Shrank(peak, after.size)))
        else:
            continue
        peak = 0
    return found


def _ends_of_bases(snapshots: list[Snapshot]) -> list[int]:
    """Only the last snapshot of each base backup has the logs up to the next."""
    return [before.time for before, after in pairwise(snapshots) if before.facts["base"] != after.facts["base"]]


@dataclass(frozen=True)
class Series:
    name: str

    @property
    def path(self) -> Path:
        return root() / self.name

    @property
    def unfinished(self) -> Path:
        return self.path / ".new"

    @property
    def partial(self) -> Path:
        """The content that was received since the last snapshot."""
        return self.path / ".partial"

    def discard_unfinished(self) -> None:
        remove(self.unfinished)
        remove(self.partial)

    def snapshots(self) -> list[Snapshot]:
        """The oldest first."""
        return [Snapshot(path) for path in sorted(self.path.glob("*")) if re.fullmatch(STAMP, path.name)]

    def record(self, name: str) -> Json:
        path = self.path / f"{name}.json"
        return read_json(path) if path.exists() else {}

    def losses(self) -> list[Loss]:
        """Those that the operator has not accepted."""
        accepted = self.record("accepted").get("snapshot", 0)
        snapshots = [snapshot for snapshot in self.snapshots() if snapshot.time >= accepted]
        # Repacking can halve a Git repository.
        if len(snapshots) < 2 or self.name == GIT:
            return []
        return find_losses([Measurement(it, it.facts["size"], it.facts["origin"], "may_shrink" in it.facts) for it in snapshots])

    def accept(self, losses: list[Loss]) -> int:
        """Ends their alert. Returns the time until which the last snapshot before each loss is kept."""
        end = int(time.time()) + GRACE_SECONDS
        spared = [*self.record("accepted").get("spared", []), *((loss.before.time, end) for loss in losses)]
        save_json(self.path / "accepted.json", {"snapshot": losses[-1].after.time, "spared": spared})
        return end

    def _spared(self, losses: list[Loss]) -> set[int]:
        """The times of the last verified snapshot, and of those around a loss."""
        return {
            self.record("drill").get("snapshot", 0),
            *(snapshot.time for loss in losses for snapshot in (loss.before, loss.after)),
            *(spared for spared, end in self.record("accepted").get("spared", []) if time.time() < end),
        }

    def indispensable(self) -> list[Snapshot]:
        """The snapshots that no lack of room deletes. The largest before a loss is among them, as it shows the loss."""
        snapshots, losses = self.snapshots(), self.losses()
        kept = self._spared(losses) | {snapshot.time for snapshot in snapshots[-1:]}
        start = self.record("accepted").get("snapshot", 0)
        for loss in losses:
            earlier = [snapshot for snapshot in snapshots if start <= snapshot.time <= loss.before.time]
            kept.add(max(reversed(earlier), key=lambda snapshot: snapshot.facts["size"]).time)
            start = loss.after.time
        return [snapshot for snapshot in snapshots if snapshot.time in kept]

    def expired(self, periods: Iterable[str] = PERIODS) -> list[Path]:
        """Periods count only if they have a snapshot, so neither a silent node nor a wrong clock ages anything out."""
        snapshots, losses = self.snapshots(), self.losses()
        kept = self._spared(losses)
        for period in periods:
            newest = {time.strftime(PERIODS[period], time.gmtime(snapshot.time)): snapshot.time for snapshot in snapshots}
            kept.update(sorted(newest.values(), reverse=True)[: settings("store")["keep"][period]])
            if period == "daily" and self.name == POSTGRESQL:
                days = sorted(newest, reverse=True)[: settings("store")["keep"][period]]
                kept.update(end for end in _ends_of_bases(snapshots) if time.strftime(PERIODS[period], time.gmtime(end)) in days)
        held = losses[0].after.time if losses else 0
        return [snapshot.path for snapshot in snapshots if snapshot.time > held and snapshot.time not in kept]

    def apply_retention(self) -> None:
        expire("store", self.expired())
        # The newest and the daily snapshots need their older chains to cover every second between them.
        for path in self.expired(("last", "daily")):
            Snapshot(path).thin()
        empty_trash(self.path)


def all_series() -> list[Series]:
    """Also of what is no longer defined."""
    return [Series(f"{kind}/{path.name}") for kind in KINDS for path in sorted((root() / kind).glob("*"))]
