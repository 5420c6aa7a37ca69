"""The two ends of a move on a node. The copy grows beside its target, and takes its place only when it is verified."""

import hashlib
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

from windlass_lib import docker, locks
from windlass_lib.process import require

from ..definitions import node
from ..errors import StepError
from ..storage.plan import is_within
from ..storage.volume_plan import DATA_FOLDERS
from ..swarm.spec import data_marker
from . import copy as move_copy
from .copy import amount, tell
from .plan import Location, Move

NOTES = Path("/var/lib/windlass-stacks/moves")
# Bytes that stay free for the node's other work.
RESERVE = 200_000_000
MANUALLY = "copy it manually, as `windlass help storage` shows"


def folder_of(location: Location) -> Path:
    if location.is_volume:
        # This returns an existing volume unchanged.
        volume = docker.call("POST", "/volumes/create", body={"Name": location.path})
        if volume["Driver"] != "local" or volume.get("Options"):
            raise StepError(f"{location} has a driver or options of its own: {MANUALLY}")
        return Path(volume["Mountpoint"]).resolve()
    if not location.node and not os.path.ismount(node().shared_folder):
        raise StepError(f"{node().shared_folder} is not mounted on {node().name}; see `windlass status`")
    return Path(location.path).resolve()


def source(move: Move) -> Path:
    folder = folder_of(move.source)
    if not folder.is_dir():
        raise StepError(f"{move.source} is not a folder: {MANUALLY}")
    is_marked = not move.source.node or any(os.path.exists(data_marker(stack)) for stack in move.stacks)
    if not is_marked and not _has_content(folder):
        raise StepError(f"{move.source} is empty, because that is a new machine. Restore a backup first")
    return folder


def _has_content(path: Path) -> bool:
    return any(path.iterdir()) if path.is_dir() else path.exists()


@contextmanager
def claimed(move: Move, is_first: bool) -> Iterator[Path]:
    """Yields a folder for notes. A later run of the task takes it over, and this one then fails."""
    notes = NOTES / hashlib.sha256(repr(move.target).encode()).hexdigest()[:16]
    notes.mkdir(mode=0o700, parents=True, exist_ok=True)
    with locks.on_file(notes / "run", busy=f"another command is still copying to {move.target}") as owner:
        if is_first:
            owner.truncate(0)
            owner.write(os.environ["WINDLASS_RUN"])
        owner.seek(0)
        if owner.read() != os.environ["WINDLASS_RUN"]:
            raise StepError(f"another command has taken over the move to {move.target}")
        yield notes


def _beside(target: Path) -> Path:
    return target.with_name(f"{target.name}.windlass-move")


def staging(move: Move) -> Path:
    folder = _beside(folder_of(move.target))
    if folder.is_symlink() or not folder.is_dir():
        raise StepError(f"the unfinished copy {folder} is gone")
    return folder


def empty_staging(move: Move) -> Path:
    folder = _beside(_replaceable(move))
    if folder.exists():
        shutil.rmtree(folder)
    folder.mkdir(mode=0o700, parents=True)
    return folder


def basis(move: Move) -> str:
    """What the target has from earlier."""
    target = folder_of(move.target)
    return str(target) if _has_content(target) else ""


def _replaceable(move: Move) -> Path:
    target = folder_of(move.target)
    if os.path.ismount(target):
        raise StepError(f"{move.target} is a mount point. Use a folder in it, or {MANUALLY}")
    # Any other path may belong to another program.
    is_managed = move.target.is_volume or not move.target.node or is_within(move.target.path, DATA_FOLDERS)
    if _has_content(target) and not (is_managed and target.is_dir()):
        raise StepError(f"{move.target} is not empty. Rename it first")
    return target


def make_room(move: Move, count: int, size: int, extra: int) -> None:
    """`extra` are the bytes that are needed besides the copy."""
    tell(f"From {move.source} to {move.target}: {amount(size)}, entries: {count}.")
    target = _replaceable(move)
    target.parent.mkdir(parents=True, exist_ok=True)
    _beside(target).mkdir(mode=0o700, exist_ok=True)
    needed, free = size - move_copy.measure(staging(move))[1] + extra + RESERVE, shutil.disk_usage(target.parent).free
    if needed > free:
        raise StepError(f"{target.parent} on {node().name} has {amount(free)} free, and the copy needs {amount(needed)}")
    if _has_content(target):
        tell("The target is not empty. Its files will be kept in a folder beside it.")


def place(move: Move) -> None:
    target, copy = _replaceable(move), staging(move)
    if _has_content(target):
        kept = target.rename(target.with_name(f"{target.name}.before-{datetime.now(UTC):%Y%m%d-%H%M%S}"))
        tell(f"The target's former files are in {kept} on {node().name}.")
    copy.rename(target)
    for stack in move.stacks if move.target.node else []:
        os.makedirs(data_marker(stack), exist_ok=True)
    require("sync", "--file-system", target, problem=f"{move.target} cannot be written to disk")
