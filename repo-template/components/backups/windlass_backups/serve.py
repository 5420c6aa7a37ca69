"""A node's end of a pull: all that the store's key can run."""

import json
import os
import select
import sys
import threading
import time
from collections.abc import Iterator

from . import datasets, dumps, galera_backup, inventory, spool, sqlite, stream, volumes
from .datasets import Dataset
from .errors import Failure
from .system import settings

CLEANUP_SECONDS = 10


def _origin(dataset: Dataset) -> str:
    if dataset.kind in ("volume", "folder"):
        # Reports a shared folder that is not mounted.
        volumes.locate(dataset)
        return volumes.origin(dataset)
    return galera_backup.origin() if dataset.kind == "galera" else dumps.origin(dataset)


def _items(dataset: Dataset) -> Iterator[stream.Item]:
    if dataset.kind in ("volume", "folder"):
        path = volumes.locate(dataset)
        # Docker creates a volume only when its service first runs.
        if dataset.kind == "folder" or path.exists():
            yield from stream.walk(path, omit=dumps.covered(dataset), copy=sqlite.Copier(settings()["reserve"]))
        return
    path = galera_backup.FOLDER if dataset.kind == "galera" else dumps.spool(dataset)
    if path.exists():
        with spool.current(path) as current:
            for entry, content in stream.walk(path, skip=(".",)):
                if entry["path"] == "." or entry["path"].split("/")[1] in current:
                    yield entry, content


def _end_with_connection() -> None:
    """Otherwise each pull of a hung file system would leave a process behind."""
    hangup = select.poll()
    hangup.register(sys.stdout, select.POLLHUP)
    hangup.poll()
    time.sleep(CLEANUP_SECONDS)
    os._exit(1)


def serve() -> None:
    threading.Thread(target=_end_with_connection, daemon=True).start()
    request = json.loads(sys.stdin.buffer.readline())
    if request.get("ask") == "room":
        print(json.dumps({"room": galera_backup.room()}))
        return
    dataset = datasets.find(request["dataset"])
    if not dataset.is_here:
        raise Failure(f"{dataset.name} is not on this node")

    def missing() -> Iterator[stream.Item]:
        # The store sends its inventory only after it has read the header.
        stored = inventory.read(sys.stdin.buffer) if request.get("inventory") else inventory.read_old_request(request)
        yield from inventory.subtract(_items(dataset), stored)

    stream.send(sys.stdout.buffer, {"origin": _origin(dataset), "inventory": True}, missing())
