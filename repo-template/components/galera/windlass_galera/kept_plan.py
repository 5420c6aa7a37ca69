"""Decides whether a member's data is kept before a state transfer replaces it."""

from collections.abc import Iterable
from enum import Enum, auto
from pathlib import PurePath

from .sql import SYSTEM_DATABASES

# The rows of MyISAM, Aria, CSV and Archive.
UNREPLICATED = {".MYD", ".MAD", ".CSV", ".ARZ"}


class Verdict(Enum):
    KEEP = auto()
    NO_TABLES = auto()
    CLUSTER_HAS_ALL = auto()
    NO_ROOM = auto()


def table_files(files: Iterable[PurePath]) -> list[PurePath]:
    """Of the files in the databases' folders, those of applications."""
    return [file for file in files if file.parent.name not in SYSTEM_DATABASES and file.suffix in {".frm", *UNREPLICATED}]


def needed_room(size: int, disk_size: int) -> int:
    """The cluster's data is taken to be as large as the member's. A reserve stays free."""
    return size + min(disk_size // 10, 2**31)


def verdict(tables: list[PurePath], is_only_behind: bool, has_room: bool) -> Verdict:
    if not tables:
        return Verdict.NO_TABLES
    # After a repair, the replaced tables are the ones that differ between the members.
    may_differ = any(file.suffix in UNREPLICATED or file.parent.name.startswith("windlass_replaced_") for file in tables)
    if is_only_behind and not may_differ:
        return Verdict.CLUSTER_HAS_ALL
    return Verdict.KEEP if has_room else Verdict.NO_ROOM
