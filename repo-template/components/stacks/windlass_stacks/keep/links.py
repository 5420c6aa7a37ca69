"""Copies files out of a stopped container's layers as hard links, which take no space and almost no time.

A running container is never copied: a database and its journal would come from different moments.
"""

import os
import stat
from contextlib import suppress
from pathlib import Path

from .evidence_plan import JOURNALS, Finding


def _hides_lower_layers(folder: Path) -> bool:
    with suppress(OSError):
        return os.getxattr(folder, "trusted.overlay.opaque") == b"y"
    return False


def _merged(folders: list[Path], name: str) -> list[Path]:
    """The layers' folders that make up the container's folder `name`. Empty if that is no folder."""
    found = []
    for path in (folder / name for folder in folders if os.path.lexists(folder / name)):
        if not stat.S_ISDIR(path.lstat().st_mode):
            break
        found.append(path)
        if _hides_lower_layers(path):
            break
    return found


def _entries(folders: list[Path]) -> list[os.DirEntry[str]]:
    """For each name, the entry of the highest layer that has it."""
    return list({entry.name: entry for folder in reversed(folders) for entry in os.scandir(folder)}.values())


def _link_file(entry: os.DirEntry[str], target: Path) -> None:
    """A deleted file is a device in its layer, and is left out like sockets and pipes."""
    if entry.is_file(follow_symlinks=False) or entry.is_symlink():
        os.link(entry.path, f"{target}/{entry.name}", follow_symlinks=False)


def _make_like(original: Path, folder: Path) -> None:
    status = original.lstat()
    folder.mkdir()
    os.chown(folder, status.st_uid, status.st_gid)
    folder.chmod(stat.S_IMODE(status.st_mode))


def link(layers: list[str], finding: Finding, target: Path) -> None:
    """Makes the folder `target`, with the finding's files as the container saw them. No symbolic link is followed."""
    names = list(filter(None, finding.path.split("/")))
    database = names.pop() if finding.is_file else ""
    folders = list(map(Path, layers))
    for name in names:
        folders = _merged(folders, name)
    if not folders:
        raise FileNotFoundError(f"the container has no {finding.path}")
    if database:
        target.mkdir()
        for entry in _entries(folders):
            if entry.name in [database + ending for ending in ("", *JOURNALS)]:
                _link_file(entry, target)
        return
    pending = [(folders, target)]
    while pending:
        folders, copy = pending.pop()
        _make_like(folders[0], copy)
        for entry in _entries(folders):
            if entry.is_dir(follow_symlinks=False):
                pending.append((_merged(folders, entry.name), copy / entry.name))
            else:
                _link_file(entry, copy)
