"""Holds everything that backups put on a disk to `disk_percent` of it. Restores are exempt, so that none is refused."""

import json
import os
import sys
import time
import uuid
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from dataclasses import dataclass
from pathlib import Path

from windlass_lib import locks

from . import space_plan as plan, spool, system
from .errors import OverLimit
from .files import usage
from .galera.chains import chains
from .space_plan import Usage
from .store import store
from .system import ETC, RESTIC_CACHE, RUN, SPOOL, WAL_ARCHIVE, lock, read_json, runtime_file, settings
from .units import size

# A health check that lists the snapshots keeps them from being deleted, but only for a moment.
DELETE_ATTEMPTS, DELETE_PAUSE = 10, 0.3


@dataclass(frozen=True)
class Disk:
    # An existing folder on it.
    folder: Path
    # The backups' share in bytes.
    limit: int

    def has(self, path: Path) -> bool:
        return path.exists() and path.stat().st_dev == self.folder.stat().st_dev

    def free(self) -> int:
        found = os.statvfs(self.folder)
        return found.f_bavail * found.f_frsize


@dataclass(frozen=True)
class Claim:
    """The room that a running job expects to need, and the folders in which it writes. The first is its workspace."""

    size: int
    folders: list[str]


@dataclass(frozen=True, order=True)
class Dispensable:
    """Sorted in the order of deletion."""

    is_only_copy: bool
    time: int
    path: Path

    def delete(self) -> bool:
        for _ in range(DELETE_ATTEMPTS):
            if self.path.is_relative_to(SPOOL):
                spool.expire([self.path])
            else:
                system.expire("store", [self.path])
            if not self.path.exists():
                return True
            time.sleep(DELETE_PAUSE)
        return False


def _store_folder() -> Path | None:
    """Unless this node is no store, or has not pulled yet."""
    path = Path(settings("store")["path"]) if (ETC / "store.json").exists() else None
    return path if path and (path / store.MARKER).exists() else None


def disk_of(path: Path) -> Disk | None:
    """None if backups may fill it, as they may a disk that is mounted as the store."""
    if (percent := settings().get("disk_percent", 100)) >= 100:
        return None
    folder = next(above for above in (path, *path.parents) if above.exists())
    found = os.statvfs(folder)
    disk, root = Disk(folder, int(found.f_blocks * found.f_frsize * percent / 100)), _store_folder()
    return None if root and root.is_mount() and disk.has(root) else disk


def _claims(disk: Disk) -> list[Claim]:
    found = []
    for path in RUN.glob(runtime_file("claim.*").name):
        if not locks.is_held(path):
            path.unlink()
        elif (claim := read_json(path))["device"] == disk.folder.stat().st_dev:
            # A published workspace counts among the backups.
            is_pending = all(map(os.path.exists, claim["folders"][:1]))
            found.append(Claim(claim["size"] if is_pending else 0, claim["folders"]))
    return found


def _older_chains() -> Iterator[Dispensable]:
    """The store needs the last but one from the node until its daily snapshot is complete."""
    found = chains(SPOOL / "galera")
    newest = store.Series(f"galera/{settings()['name']}").snapshots()[-1:] if _store_folder() else []
    stored = {(chain.path.name, chain.end()) for snapshot in newest for chain in chains(snapshot.files)}
    for chain in found[:-1]:
        yield Dispensable(chain == found[-2] or (chain.path.name, chain.end()) not in stored, chain.end(), chain.path)


def _measure(disk: Disk, claimed: set[str]) -> tuple[Usage, list[Dispensable]]:
    total = sum(usage.of_folder(folder, claimed) for folder in (SPOOL, WAL_ARCHIVE, RESTIC_CACHE) if disk.has(folder))
    spare, dispensable = 0, list[Dispensable]()
    if disk.has(SPOOL) and settings()["name"] in settings()["galera"]:
        # Logs that are not copied yet must not count in full: one large import would displace all snapshots.
        total += int(disk.limit * plan.BINLOG_SHARE)
        # An expiry may be deleting one.
        with suppress(FileNotFoundError):
            dispensable += _older_chains()
        spare += sum(usage.of_folder(chain.path) for chain in dispensable)
    if (root := _store_folder()) and disk.has(root):
        for series in store.all_series():
            snapshots, needed = series.snapshots(), series.indispensable()
            of_all, of_needed = usage.of_snapshots(series.path, [it.path for it in snapshots], [it.path for it in needed])
            total, spare = total + of_all, spare + of_all - of_needed
            dispensable += [Dispensable(True, it.time, it.path) for it in snapshots if it not in needed]
            total += usage.of_unshared(series.partial, claimed)
    return Usage(total, total - spare), sorted(dispensable)


def _make_room(disk: Disk, expected: int, own: Sequence[Path] = ()) -> int:
    """Returns the job's allowance."""
    claimed = {*map(str, own), *(folder for claim in _claims(disk) for folder in claim.folders)}

    def measure() -> tuple[Usage, list[Dispensable]]:
        # No snapshot expires meanwhile, so none is counted in part.
        with system.reading("store"):
            return _measure(disk, claimed)

    used, dispensable = measure()
    granted = plan.grant(disk.limit - sum(claim.size for claim in _claims(disk)), used, expected)
    # If a restore is reading the oldest, no newer one goes in its place. The next job catches up.
    while used.total > granted.target and dispensable and dispensable[0].delete():
        print(f"deleted {dispensable[0].path}, to stay within {size(disk.limit)}", file=sys.stderr)
        used, dispensable = measure()
    return granted.allowance


def settle(folder: Path) -> None:
    """Deletes the oldest backups on this folder's disk, until the others fit."""
    if disk := disk_of(folder):
        with lock("space"):
            _make_room(disk, 0)


def tidy(series: store.Series) -> None:
    """Applies the retention after a pull, and then the limit."""
    # The retention skips what another job is measuring.
    with lock("space") if disk_of(store.root()) else nullcontext():
        series.apply_retention()
    settle(store.root())


def _refusal(disk: Disk) -> OverLimit:
    return OverLimit(
        f"it does not fit: backups may use {size(disk.limit)} of this disk, and the newest and the last verified ones stay. "
        "Raise `disk_percent` of the component backups in cluster.yaml, or `exclude` data"
    )


class _Meter:
    """Walks a job's folders only when the disk has lost so much free space that the job may have used up its allowance."""

    def __init__(self, disk: Disk, allowance: int, folders: Sequence[Path]) -> None:
        self._disk, self._allowance, self._folders = disk, allowance, folders
        self._free, self._left = disk.free(), 0

    def check(self) -> None:
        free = self._disk.free()
        self._left, self._free = self._left - max(self._free - free, 0), free
        if self._left <= 0:
            if (left := self._allowance - usage.of_unfinished(self._folders)) < 0:
                raise _refusal(self._disk)
            self._left = max(left, self._disk.limit // 1000)


@contextmanager
def limited(place: Path, expected: int, *folders: Path, must_fit: bool = False) -> Iterator[None]:
    """Makes room on the disk of `place` for a job that writes about `expected` bytes in the folders, and stops it at the limit.

    With `must_fit`, the estimate decides, for a job whose files cannot be measured.
    """
    if not (disk := disk_of(place)):
        yield
        return
    path = runtime_file(f"claim.{uuid.uuid4().hex}")
    with ExitStack() as held:
        with lock("space"):
            if (allowance := _make_room(disk, expected, folders)) < (expected if must_fit else 0):
                raise _refusal(disk)
            held.enter_context(locks.on_file(path))
            # A job that is expected to fail must not make others delete anything.
            claimed = expected if expected <= allowance else 0
            path.write_text(json.dumps({"device": disk.folder.stat().st_dev, "size": claimed, "folders": [*map(str, folders)]}))
        held.enter_context(system.checking_room(_Meter(disk, allowance, folders).check))
        yield
