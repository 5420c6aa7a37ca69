"""Recognises databases among a volume's files: for the node that copies them, and for the drill that judges the copy."""

import os
import posixpath
import re
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from pathlib import Path

from ..datasets import Dataset
from . import sqlite, stream

# The end of a path that gives the database away, and how many folders above that end the database begins.
# With None it is that file, and those whose names begin like it.
BY_PATH: dict[str, tuple[str, int | None]] = {
    "PostgreSQL": (r"global/pg_control", 0),
    "MariaDB or MySQL": (r"ibdata1|aria_log_control", 0),
    "MongoDB": (r"WiredTiger\.wt", 0),
    "Redis": (r"[^/]+\.aof(?:\.manifest)?", 0),
    "LevelDB or RocksDB": (r"MANIFEST-\d{6,}", 0),
    "Badger": (r"KEYREGISTRY", 0),
    "LMDB": (r"data\.mdb", None),
    "Lucene": (r"segments_[0-9a-z]{1,6}", 0),
    "H2": (r"[^/]+\.(?:mv|h2)\.db", None),
    "InfluxDB": (r"\d+-\d+\.tsm", 4),
    "Prometheus": (r"chunks_head/\d+", 0),
    "ClickHouse": (r"format_version\.txt", 3),
    "Cassandra": (r"commitlog/CommitLog-[\d-]+\.log", 0),
    "CouchDB": (r"_dbs\.couch", 0),
    "Neo4j": (r"neostore", 2),
    "SQL Server": (r"master\.mdf", 0),
    "Mnesia": (r"schema\.DAT", 0),
    # Also if it is encrypted.
    "SQLite": (r"[^/]+\.(?:db|sqlite3?)-wal", None),
}
ANY_PATH = re.compile(f"/({'|'.join(pattern for pattern, _ in BY_PATH.values())})$")
# Offset and bytes. Their files consist of whole pages.
BY_CONTENT = {"SQLite": (0, sqlite.MAGIC), "Bolt": (16, b"\xed\xda\x0c\xed"), "DuckDB": (8, b"DUCK")}
HEAD = 20
WHOLE_VOLUME = "./"


def recognise(path: str, size: int, head: Callable[[], bytes]) -> tuple[str, str] | None:
    """The kind of database, and the beginning of the paths of all its files."""
    if found := ANY_PATH.search(path):
        name, levels = next((name, it[1]) for name, it in BY_PATH.items() if re.fullmatch(it[0], found[1]))
        if levels is None:
            return name, path.removesuffix("-wal")
        folders = path[: found.start()].split("/")
        return name, "/".join(folders[: max(len(folders) - levels, 1)]) + "/"
    content = head() if size and size % sqlite.SMALLEST_PAGE == 0 else b""
    return next(((name, path) for name, (offset, magic) in BY_CONTENT.items() if content.startswith(magic, offset)), None)


def _head(folder: int, name: str) -> bytes:
    with suppress(OSError), open(os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=folder), "rb", 0) as file:
        return file.read(HEAD) or b""
    return b""


def _in_file(folder: int, name: str, path: str, size: int) -> Iterator[str]:
    found = recognise(path, size, lambda: _head(folder, name))
    # `sqlite.Copier` needs no pause.
    if found and (found[0] != "SQLite" or not _head(folder, posixpath.basename(found[1])).startswith(sqlite.MAGIC)):
        yield found[1]


def _in_folder(parent: int, name: str, path: str, omit: Collection[str], beat: Callable[[], None]) -> Iterator[str]:
    """Much cheaper than `stream.walk`, which also reports what cannot be read."""
    with suppress(OSError):
        folder = os.open(name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=parent)
        try:
            with os.scandir(folder) as children:
                for child in children:
                    beat()
                    if child.name.startswith(stream.RESERVED) or (below := f"{path}/{child.name}") in omit:
                        continue
                    with suppress(OSError):
                        if child.is_dir(follow_symlinks=False):
                            yield from _in_folder(folder, child.name, below, omit, beat)
                        elif child.is_file(follow_symlinks=False):
                            yield from _in_file(folder, child.name, below, child.stat(follow_symlinks=False).st_size)
        finally:
            os.close(folder)


def prefixes(dataset: Dataset, root: Path, omit: Collection[str], beat: Callable[[], None]) -> set[str]:
    """The beginnings of the paths that must be copied as of one moment."""
    if dataset.undumped:
        return {WHOLE_VOLUME}
    parent = os.open(root.parent, os.O_RDONLY)
    try:
        if root.is_file():
            return {WHOLE_VOLUME for _ in _in_file(parent, root.name, f"./{root.name}", root.stat().st_size)}
        return set(_in_folder(parent, root.name or ".", ".", omit, beat))
    finally:
        os.close(parent)


def failure(snapshot: Path) -> str | None:
    """Why the node could not copy its databases as of one moment."""
    reason = next(stream.manifest(snapshot), {}).get("problem")
    return f"UNSAFE: its database was copied in use, and may not start after a restore: {reason}" if reason else None


def problem(snapshot: Path) -> str | None:
    """Also finds the databases that the node has not reported."""
    if reported := failure(snapshot):
        return reported
    found: dict[str, str] = {}
    for entry in stream.manifest(snapshot):
        if entry["type"] == "file" and not entry.get("consistent"):
            with (snapshot / "files" / entry["path"]).open("rb", buffering=0) as file:
                if database := recognise(entry["path"], os.fstat(file.fileno()).st_size, lambda: file.read(HEAD) or b""):
                    found.setdefault(database[0], entry["path"].removeprefix("./"))
    if not found:
        return None
    if stream.SINGLE_FILE in found.values():
        return f"UNSAFE: {min(found)} keeps its log inside the container. Mount the database's folder instead of its file"
    names = ", ".join(f"{name} ({path})" for name, path in found.items())
    return f"UNSAFE: a database was copied in use, and may not start after a restore: {names}"
