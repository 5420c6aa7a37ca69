"""How much of a disk folders take, when their files are hard links of each other. Memory does not grow with the files."""

import json
import os
import stat
import time
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from ..system import Json, read_json
from . import sqlite, stream

BLOCK = 512
# The sizes of a series' snapshots, each beyond the one before it.
RECORD = "sizes.json"
# A slow file system must not look like a stalled pull.
ESTIMATE_SECONDS = 120


def _entries(folder: Path, skip: Collection[str] = ()) -> Iterator[tuple[str, os.stat_result]]:
    """The folder and all below it. Others may be deleting them."""
    pending = [] if str(folder) in skip else [str(folder)]
    while pending:
        with suppress(FileNotFoundError, NotADirectoryError), os.scandir(current := pending.pop()) as children:
            yield current, os.stat(current)
            for child in children:
                if child.path in skip:
                    continue
                if child.is_dir(follow_symlinks=False):
                    pending.append(child.path)
                else:
                    with suppress(FileNotFoundError):
                        yield child.path, child.stat(follow_symlinks=False)


def of_folder(folder: Path, skip: Collection[str] = ()) -> int:
    return sum(info.st_blocks for _, info in _entries(folder, skip)) * BLOCK


def of_unshared(folder: Path, skip: Collection[str] = (), links: int = 1) -> int:
    """Without the files that have more links."""
    entries = (info for _, info in _entries(folder, skip) if stat.S_ISDIR(info.st_mode) or info.st_nlink <= links)
    return sum(info.st_blocks for info in entries) * BLOCK


def of_unfinished(folders: Iterable[Path]) -> int:
    """What a job has added. A pull's new content is in `.partial` and in its workspace; a third link is a snapshot's."""
    return sum(of_unshared(folder, links=2 if ".partial" in folder.parts else 1) for folder in folders)


def _added(snapshot: Path, earlier: Path | None) -> int:
    def is_shared(path: str, info: os.stat_result) -> bool:
        with suppress(OSError):
            return bool(earlier) and os.lstat(f"{earlier}{path.removeprefix(str(snapshot))}").st_ino == info.st_ino
        return False

    return sum(info.st_blocks for path, info in _entries(snapshot) if not is_shared(path, info)) * BLOCK


def _version(snapshot: Path) -> str:
    """Changes when a snapshot is thinned."""
    return f"{snapshot.name}@{(snapshot / 'files').stat().st_mtime_ns if (snapshot / 'files').exists() else ''}"


def of_snapshots(series: Path, *selections: list[Path]) -> list[int]:
    """The size of each selection of snapshots, the oldest first. A snapshot links only files of the one before it.

    Walking all snapshots for each pull would take hours, so the sizes are recorded.
    """
    known: Json = {}
    with suppress(OSError, ValueError):
        known = read_json(series / RECORD)
    sizes, totals = dict[str, int](), []
    for selection in selections:
        keys = []
        for earlier, snapshot in zip([None, *selection], selection, strict=False):
            keys.append(key := f"{earlier and _version(earlier)} {_version(snapshot)}")
            sizes[key] = sizes.get(key) or known.get(key) or _added(snapshot, earlier)
        totals.append(sum(sizes[key] for key in keys))
    if sizes != known:
        # A full disk only makes the next run slower.
        with suppress(OSError):
            (series / RECORD).write_text(json.dumps(sizes))
    return totals


def _modified(file: stream.OpenFile) -> float:
    """Not its ctime: a restore or a chown would displace snapshots for content that the store has."""
    own = os.fstat(file.handle).st_mtime
    # A pull merges SQLite's log into a new copy.
    with suppress(OSError):
        return max(own, os.lstat(f"{file.name}-wal", dir_fd=file.folder).st_mtime)
    return own


def changes(root: Path, since: float, omit: Collection[str] = ()) -> Json:
    """About how much a pull will bring that has the files up to `since`, and the largest copy that SQLite needs meanwhile."""
    found, deadline = {"expected": 0, "scratch": 0}, time.monotonic() + ESTIMATE_SECONDS

    def count(file: stream.OpenFile) -> stream.Item:
        if _modified(file) >= since:
            found["expected"] += file.size
            if file.size > found["scratch"] and os.pread(file.handle, len(sqlite.MAGIC), 0) == sqlite.MAGIC:
                found["scratch"] = file.size
        return file.entry, None

    # The pull itself reports what cannot be read.
    with suppress(OSError):
        for _ in stream.walk(root, omit=omit, copy=count):
            if time.monotonic() > deadline:
                break
    return found
