"""Finds a volume, folder or single file on its node, and replaces its content."""

import heapq
import os
import re
import shutil
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, nullcontext
from dataclasses import dataclass, field
from itertools import groupby, islice
from pathlib import Path

from windlass_lib import docker
from windlass_lib.errors import Failure, NotHere
from windlass_lib.process import run

from . import datasets, swarm
from .datasets import Dataset
from .files import live_files, stream
from .files.order import Position, position
from .restore.targets import Target
from .system import Json, remove, require_room, settings, uninterrupted
from .units import counted, stamp

GLUSTER_VOLUME = Path("/var/lib/glusterd/vols/shared/info")
EXAMPLES = 5


def locate(dataset: Dataset, create: bool = False) -> Path:
    path, shared = Path(dataset.source), settings()["shared_folder"]
    if shared and path.is_relative_to(shared) and not os.path.ismount(shared):
        raise NotHere(f"{shared} is not mounted")
    if not path.is_absolute():
        if create:
            docker.call_patiently("POST", "/volumes/create", body={"Name": dataset.source})
        path = Path(docker.root_folder(timeout=60), "volumes", dataset.source, "_data")
        if not path.is_absolute():
            raise Failure("Docker does not respond")
    if path.exists() and not path.is_dir() and not path.is_file():
        raise Failure(f"{path} is neither a folder nor a file; add {dataset.name} to `exclude`")
    # Only the backup tells whether the path itself is a folder.
    if create and not path.parent.exists():
        # Regardless of the umask, so that the owner of the files can reach them.
        run("install", "--directory", path.parent)
    return path.resolve()


def origin(dataset: Dataset) -> str:
    """Changes when the data was started anew, as on a replaced machine."""
    if dataset.is_shared:
        return "".join(re.findall(r"(?m)^volume-id=(.+)", GLUSTER_VOLUME.read_text()))
    # systemd derives a virtual machine's id from its UUID, which a reinstallation keeps.
    machine = Path("/etc/machine-id")
    return f"{machine.read_text().strip()} {int(machine.stat().st_mtime)}"


def beside(path: Path, purpose: str) -> Path:
    """On the same file system, so that files can be renamed."""
    return (path if path.is_dir() and os.path.ismount(path) else path.parent) / f"{stream.RESERVED}{purpose}-{path.name}"


def of(target: Target) -> Dataset:
    """A copy lies beside its original. No service uses it, and backups leave it out."""
    original = datasets.find(target.dataset)
    if not target.inner:
        return original
    return Dataset(target.name, original.nodes, str(beside(locate(original), f"copy-{target.inner}")), original.is_shared)


@dataclass
class Tally:
    count: int = 0
    examples: list[str] = field(default_factory=list)

    def add(self, name: str) -> None:
        self.count += 1
        if self.count <= EXAMPLES:
            self.examples.append(name)


def _times(entries: Iterable[Json], side: str) -> Iterator[tuple[Position, str, int]]:
    return ((position(entry["path"]), side, entry["mtime"]) for entry in entries if entry["type"] != "folder")


def differences(path: Path, live: Iterable[Json], backup: Iterable[Json]) -> list[str]:
    returned, modified, removed, same = Tally(), Tally(), Tally(), Tally()
    for (parts, _), sides in groupby(heapq.merge(_times(live, "live"), _times(backup, "backup")), key=lambda file: file[0]):
        times = {side: mtime for _, side, mtime in sides}
        name = path.name if parts[1] == stream.SINGLE_FILE else "/".join(parts[1:])
        if len(times) == 1:
            (removed if "live" in times else returned).add(name)
        else:
            (same if times["live"] == times["backup"] else modified).add(name)
    in_both = same.count + modified.count
    lines = [f"{path}: {counted(in_both + removed.count, 'file')} now, {in_both + returned.count} in the backup"]
    for what, tally in (("brought back", returned), ("modified since", modified), ("removed", removed)):
        if tally.count:
            lines.append(f"{tally.count} {what}: {', '.join(tally.examples)}" + ", ..." * (tally.count > EXAMPLES))
    return lines


def _spared(dataset: Dataset, path: Path, staged: Path) -> list[str]:
    """The live data folders that the snapshot lacks, because their databases are dumped instead."""
    live = (name for name in sorted(dataset.databases) if (path / name).is_dir() and (path / name).resolve() == path / name)
    return [name for name in live if not (staged / "files" / name).exists()]


def describe(dataset: Dataset, staged: Path) -> list[str]:
    path = locate(dataset)
    if not any(stream.manifest(staged)):
        raise Failure(f"{dataset.name} did not exist at that time")
    live = (entry for entry, _ in (stream.walk(path, omit=_spared(dataset, path, staged)) if path.exists() else ()))
    lines = differences(path, live, stream.manifest(staged))
    lines += filter(None, [live_files.problem(staged)])
    return lines + [f"{service} of the stack {stack} is stopped meanwhile" for stack, service in sorted({*dataset.users})]


def _move_content(source: Path, target: Path) -> None:
    # Some file systems skip names when a folder changes while it is listed.
    has_moved = True
    while has_moved:
        has_moved = False
        with os.scandir(source) as entries:
            for entry in entries:
                if not entry.name.startswith(stream.RESERVED):
                    os.rename(entry, target / entry.name)
                    has_moved = True


def _put_back(name: str, kept: Path, path: Path) -> Path:
    if (path / name).resolve() != path / name:
        raise Failure(f"the backup has a symbolic link on the way to the database in {path / name}")
    for parent in reversed(Path(name).parents):
        if not (path / parent).exists():
            (path / parent).mkdir()
            stream.set_attributes(path / parent, next(stream.walk(kept / parent))[0])
    return (kept / name).rename(path / name)


def _overwrite(path: Path, source: Path) -> None:
    with source.open("rb") as content, open(os.open(path, os.O_WRONLY | os.O_TRUNC | os.O_NOFOLLOW), "wb") as file:
        shutil.copyfileobj(content, file)
    run("sync", path)


def _top(entries: Iterable[Json]) -> Json:
    """The entry of the folder itself, or of the single file."""
    first = list(islice(entries, 2))
    is_file = first[-1]["path"] == f"./{stream.SINGLE_FILE}" and first[-1]["type"] == "file"
    return first[-1] if is_file else first[0]


def replace(dataset: Dataset, staged: Path, kept: Path) -> None:
    """Puts unpacked data in place, and undoes that after a failure. The inode stays, because it may be mounted elsewhere."""
    path, top = locate(dataset), _top(stream.manifest(staged))
    restored = staged / "files" / top["path"]
    kept.mkdir()
    with ExitStack() as undo:
        # Docker makes a folder of a missing file.
        if path.exists() and path.is_dir() != restored.is_dir():
            undo.callback(path.rename(kept / path.name).rename, path)
        if not path.exists():
            undo.callback(restored.rename(path).rename, restored)
        else:
            undo.callback(stream.set_attributes, path, _top(entry for entry, _ in stream.walk(path)))
            if path.is_dir():
                spared = _spared(dataset, path, staged)
                for source, target in ((path, kept), (restored, path)):
                    undo.callback(_move_content, target, source)
                    _move_content(source, target)
                for name in spared:
                    undo.callback(_put_back(name, kept, path).rename, kept / name)
            else:
                require_room(kept, settings()["reserve"] + max(path.stat().st_size, restored.stat().st_size))
                run("cp", "--archive", path, kept)
                run("sync", "--file-system", kept)
                undo.callback(_overwrite, path, kept / path.name)
                _overwrite(path, restored)
        stream.set_attributes(path, top)
        undo.pop_all()


def stage(staged: Path, omit: Iterable[str] = ()) -> None:
    """`omit` has data folders, which then stay as they are."""
    stream.unpack(staged)
    for path in (staged.resolve() / "files" / name for name in omit):
        if path.parent.resolve() == path.parent:
            remove(path)
    run("sync", "--file-system", staged)


def apply(dataset: Dataset, staged: Path, moments: swarm.Moments) -> str:
    kept = beside(locate(dataset), f"replaced-{stamp(time.time())}")

    def swap() -> None:
        with swarm.stopped(lambda user: user in dataset.users, moments) if dataset.users else nullcontext():
            replace(dataset, staged, kept)

    uninterrupted(swap)
    if not any(kept.iterdir()):
        kept.rmdir()
        return "No file was replaced."
    return f"The replaced files are in {kept}."
