"""Recognises databases among files that were copied in use. Intact files do not mean that such a database will start."""

import re
from pathlib import Path

from ..datasets import Dataset
from . import sqlite, stream

# The end of a path that gives the database away.
BY_PATH = {
    "PostgreSQL": r"global/pg_control",
    "MariaDB or MySQL": r"ibdata1|aria_log_control",
    "MongoDB": r"WiredTiger\.wt",
    "Redis": r"appendonly\.aof(\.manifest)?",
    "LevelDB or RocksDB": r"MANIFEST-\d{6,}",
    "Badger": r"KEYREGISTRY",
    "LMDB": r"data\.mdb",
    "Lucene": r"segments_[0-9a-z]{1,6}",
    "H2": r"[^/]+\.(mv|h2)\.db",
    "InfluxDB": r"\d+-\d+\.tsm",
    "Prometheus": r"chunks_head/\d+",
    "ClickHouse": r"format_version\.txt",
    "Cassandra": r"commitlog/CommitLog-[\d-]+\.log",
    "CouchDB": r"_dbs\.couch",
    "Neo4j": r"neostore",
    "SQL Server": r"master\.mdf",
    "Mnesia": r"schema\.DAT",
    # Also if it is encrypted.
    "SQLite": r"[^/]+\.(db|sqlite3?)-wal",
}
ANY_PATH = re.compile(f"/({'|'.join(BY_PATH.values())})$")
# Offset and bytes.
BY_CONTENT = {"SQLite": (0, sqlite.MAGIC), "Bolt": (16, b"\xed\xda\x0c\xed"), "DuckDB": (8, b"DUCK")}
HEAD = 20


def recognise(path: str, head: bytes) -> str | None:
    if found := ANY_PATH.search(path):
        return next(name for name, pattern in BY_PATH.items() if re.fullmatch(pattern, found[1]))
    return next((name for name, (offset, magic) in BY_CONTENT.items() if head.startswith(magic, offset)), None)


def databases(dataset: Dataset, snapshot: Path) -> list[str]:
    """Those that the stack's images reveal, and the first file of each kind."""
    found: dict[str, str] = {}
    for entry in stream.manifest(snapshot):
        if entry["type"] == "file" and not entry.get("consistent"):
            with (snapshot / "files" / entry["path"]).open("rb", buffering=0) as file:
                if name := recognise(entry["path"], file.read(HEAD)):
                    found.setdefault(name, entry["path"].removeprefix("./"))
    services = [f"the service {service}" for service in dataset.undumped]
    return services + [f"{name} ({path})" for name, path in found.items()]


def warning(unsafe: list[str]) -> str:
    return f"UNSAFE: a database was copied in use, and may not start after a restore: {', '.join(unsafe)}"
