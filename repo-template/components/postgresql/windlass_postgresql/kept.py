"""Data directories that were replaced. Only the owner deletes them."""

import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from enum import Enum
from pathlib import Path

from windlass_lib import locks

from . import node, scratch, servers
from .config_plan import DISCARDED, HOME, MIB
from .node import Failure

LIST_COMMAND = "`windlass run postgresql kept`"
# A standby accepts connections before the end of its log.
IS_REPLAYING = """
SELECT 1 FROM pg_stat_activity WHERE backend_type = 'startup' AND wait_event IS DISTINCT FROM 'RecoveryRetrieveRetryInterval'
"""


class Kind(Enum):
    REPLACED = "replaced"
    # What the primary had when it stopped, and so every commit up to the upgrade.
    BEFORE_UPGRADE = "before-upgrade"
    BEFORE_DOWNGRADE = "before-downgrade"


def new_path(kind: Kind) -> Path:
    while (path := HOME / f"kept-{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}-{kind.value}").exists():
        time.sleep(0.5)
    return path


def folders(kind: Kind | None = None) -> list[Path]:
    """The kept directories, the oldest first."""
    return sorted(HOME.glob(f"kept-*Z-{kind.value if kind else '*'}"))


@contextmanager
def claimed(folder: Path) -> Iterator[Path]:
    """Keeps a dump, a deletion and a downgrade from using one directory at once."""
    with locks.on_folder(folder, busy=f"another command is using {folder.name}"):
        yield folder


def size(folder: Path) -> int:
    """The bytes in a directory that a server may be changing."""
    total = 0
    for path in folder.rglob("*"):
        with suppress(FileNotFoundError):
            total += path.lstat().st_blocks * 512
    return total


def hint() -> str:
    """The end of a message about missing room."""
    return f"; {LIST_COMMAND} lists old data that you can delete" if folders() else ""


def show() -> None:
    for folder in folders():
        version = "damaged"
        with suppress(Failure, OSError):
            version = f"PostgreSQL {node.major_of(folder)}"
        print(f"{folder.name}  {version}  {size(folder) // MIB} MiB")
    print("`windlass run postgresql delete-kept [NAME]` frees the room" if folders() else "no old data is kept")


def delete(name: str = "") -> None:
    if servers.find_primary() is None:
        raise Failure("nothing was deleted, because PostgreSQL has no primary and may need this data")
    with node.data_lock():
        chosen = [folder for folder in folders() if name in ("", folder.name)]
        for folder in chosen:
            with claimed(folder):
                erase(folder)
        print(f"deleted {', '.join(folder.name for folder in chosen) or 'nothing'}")


def erase(folder: Path) -> None:
    """Renames the directory first, so that half of it never counts as data."""
    if DISCARDED.exists():
        shutil.rmtree(DISCARDED)
    if folder.exists():
        shutil.rmtree(folder.rename(DISCARDED))


def dump(name: str, database: str, *options: str) -> int:
    folder = HOME / name
    if folder not in folders():
        raise Failure(f"this node keeps no {name}; see {LIST_COMMAND}")
    # A standby may have fetched the history of a later timeline, which lacks its own last commits.
    timeline = max((int(segment.name[:8], 16) for segment in folder.glob("pg_wal/" + "[0-9A-F]" * 24)), default=1)
    with claimed(folder), scratch.server(folder, f"--recovery_target_timeline={timeline}") as socket:
        while servers.query(socket, IS_REPLAYING):
            time.sleep(0.5)
        command = [str(node.programs_of(node.major_of(folder)) / "pg_dump"), servers.target(socket, database), *options]
        return subprocess.call(command, cwd="/", env=node.ENVIRONMENT, **node.as_postgres())
