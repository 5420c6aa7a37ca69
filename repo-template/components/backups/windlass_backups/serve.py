"""A node's end of a pull: all that the store's key can run."""

import json
import os
import select
import sys
import threading
import time
from collections.abc import Iterator

from windlass_lib.errors import Failure

from . import datasets, git_repository, spool, volume_pull, volumes
from .datasets import Dataset
from .files import inventory, stream, usage
from .galera import backup as galera_backup
from .servers import dumps
from .system import REBUILD_MARK, Json
from .wal import member as wal_member

CLEANUP_SECONDS = 10


def _origin(dataset: Dataset) -> str:
    if dataset.name == datasets.GIT:
        return ""
    if dataset.kind in ("volume", "folder"):
        # Reports a shared folder that is not mounted.
        volumes.locate(dataset)
        return volumes.origin(dataset)
    return galera_backup.origin() if dataset.kind == "galera" else dumps.origin(dataset)


def _items(dataset: Dataset) -> Iterator[stream.Item]:
    if dataset.name == datasets.GIT:
        yield from git_repository.items()
        return
    if dataset.kind in ("volume", "folder"):
        path = volumes.locate(dataset)
        # Docker creates a volume only when its service first runs.
        if dataset.kind == "folder" or path.exists():
            yield from volume_pull.items(dataset, path)
        return
    path = galera_backup.FOLDER if dataset.kind == "galera" else dumps.spool(dataset)
    if path.exists():
        with spool.current(path) as current:
            for entry, content in stream.walk(path, skip=(".",)):
                if entry["path"] == "." or entry["path"].split("/")[1] in current:
                    yield entry, content


def _estimate(dataset: Dataset, since: float | None) -> Json:
    """For a store that must make room first."""
    if since is None or dataset.name == datasets.GIT:
        return {}
    if dataset.kind in ("volume", "folder"):
        found = usage.changes(volumes.locate(dataset), since, dumps.covered(dataset))
        # A database's changed files are copied before they are sent.
        return found | {"scratch": found["expected"]} if dataset.undumped else found
    return usage.changes(galera_backup.FOLDER if dataset.kind == "galera" else dumps.spool(dataset), since)


def _end_with_connection() -> None:
    """Otherwise each pull of a hung file system would leave a process behind."""
    hangup = select.poll()
    hangup.register(sys.stdout, select.POLLHUP)
    hangup.poll()
    time.sleep(CLEANUP_SECONDS)
    os._exit(1)


def _state() -> Json:
    return {"is_rebuilding": REBUILD_MARK.exists()}


def _serve_postgresql(request: Json) -> None:
    if "ask" in request:
        print(json.dumps(wal_member.answer(request) | _state()))
    else:
        missing = inventory.subtract(wal_member.items(request), inventory.read(sys.stdin.buffer))
        stream.send(sys.stdout.buffer, {"inventory": True} | _state(), missing)


def serve() -> None:
    threading.Thread(target=_end_with_connection, daemon=True).start()
    request = json.loads(sys.stdin.buffer.readline())
    if request.get("ask") == "room":
        print(json.dumps({"room": wal_member.room() if request.get("kind") == "postgresql" else galera_backup.room()}))
        return
    dataset = datasets.find(request["dataset"])
    if not dataset.is_here:
        raise Failure(f"{dataset.name} is not on this node")
    if dataset.kind == "postgresql":
        _serve_postgresql(request)
        return

    def missing() -> Iterator[stream.Item]:
        # The store sends its inventory only after it has read the header.
        stored = inventory.read(sys.stdin.buffer)
        yield from inventory.subtract(_items(dataset), stored)

    header = {"origin": _origin(dataset), "inventory": True} | _state() | _estimate(dataset, request.get("estimate_since"))
    stream.send(sys.stdout.buffer, header, missing())
