"""Pulls one snapshot of one data set. The store connects to the nodes; no node has a login on the store."""

import errno
import io
import json
import re
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import IO

from windlass_lib.errors import Failure

from .. import space
from ..datasets import Dataset
from ..errors import EXPECTED, ChangedMeanwhile, DiskFull, ProcessFailure
from ..files import inventory, live_files, stream
from ..files.order import position
from ..galera.chains import chains
from ..servers import dumps
from ..system import Json, lock, publish, remove, require_room, save_json, settings, workspace
from ..units import counted, moment, size, stamp
from . import rebuilds, store
from .connection import connect
from .store import Series, Snapshot

ANSWER_SECONDS = 30
ATTEMPTS = 4
REDIS_FILE = re.compile(r"appendonlydir|.*\.(aof|rdb)")


def room(node: str, kind: str = "galera") -> int | None:
    """A member's free space, unless it does not answer."""
    with suppress(*EXPECTED), connect(node, ANSWER_SECONDS) as connection:
        connection.send([json.dumps({"ask": "room", "kind": kind}), "\n"], is_last=True)
        # One read, so that no node can hold up a restore by answering slowly.
        return int(json.loads(connection.read(100) or b"")["room"])
    return None


@contextmanager
def _request(series: Series, node: str, previous: Path | None) -> Iterator[tuple[Json, IO[bytes]]]:
    """The header of the node's stream, and the rest."""
    # The previous release looks for `inventory`, both here and in the header.
    request: Json = {"dataset": series.name, "inventory": True}
    if space.disk_of(store.root()):
        request["estimate_since"] = Snapshot(previous).time if previous else 0
    with connect(node, store.stall_seconds()) as connection, io.BufferedReader(connection) as source:
        connection.send([json.dumps(request), "\n"], is_last=False)
        header = stream.read_line(source)
        rebuilds.note(node, header)
        connection.send(inventory.write(previous, series.partial), is_last=True)
        yield header, source


def _prune_partial(series: Series) -> None:
    """Deletes the files that this pull has passed without finding them on the node."""
    reached = max((position(entry["path"]) for entry in stream.manifest(series.unfinished)), default=position("."))
    for entry, _ in stream.walk(series.partial, skip=()):
        if position(entry["path"]) >= reached:
            return
        if entry["type"] == "file" and not (series.unfinished / "files" / entry["path"]).exists():
            (series.partial / entry["path"]).unlink()


@contextmanager
def _resumable(series: Series, reserve: int) -> Iterator[Path]:
    """The folder for a new snapshot. After a failure the received content stays, unless other data sets need the room."""
    with ExitStack() as cleanup:
        try:
            require_room(store.root(), reserve)
            yield cleanup.enter_context(workspace(series.unfinished))
        except EXPECTED as error:
            is_full = isinstance(error, DiskFull) or (isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT))
            if is_full:
                series.discard_unfinished()
            else:
                with suppress(*EXPECTED):
                    _prune_partial(series)
            raise
    remove(series.partial)


def _data_size(dataset: Dataset, files: Path, total: int) -> int:
    """Of a database only the newest dump counts: logs and older dumps come and go."""
    if dataset.kind == "galera":
        # This also refuses impossible times in names, before they are stored.
        ends = [chain.end() for chain in chains(files)]
        return chains(files)[-1].data_size() if ends else 0
    if dataset.is_dumped:
        return sum(path.stat().st_size for dump in dumps.dumps(files)[-1:] for path in dump.iterdir())
    return total


def await_unused_name(series: Series) -> None:
    newest = series.snapshots()[-1:]
    if newest and newest[0].time >= int(time.time()):
        time.sleep(1)
        if newest[0].time >= int(time.time()):
            raise Failure(f"the snapshot {newest[0].path} is ahead of this machine's clock")


def _expected(header: Json, node: str) -> int:
    """The bytes that the pull will need on this machine, according to the node."""
    parts = ("expected", "scratch") if node == settings()["name"] else ("expected",)
    return sum(max(int(header.get(part, 0)), 0) for part in parts)


def _fetch(dataset: Dataset, node: str) -> str:
    series, reserve = Series(dataset.name), settings("store")["reserve"]
    newest, damaged = series.snapshots()[-1:], series.path / "damaged"
    await_unused_name(series)
    previous = newest[0].path if newest and not damaged.exists() else None
    max_entries = settings("store").get("max_entries", store.MAX_ENTRIES)
    with _resumable(series, reserve) as folder, ExitStack() as claim:
        with _request(series, node, previous) as (header, source):
            claim.enter_context(space.limited(folder, _expected(header, node), folder, series.partial))
            count, total = stream.receive(source, folder, reserve, previous, partial=series.partial, max_entries=max_entries)
            # This waits for the node's exit status.
            if source.read(1):
                raise Failure("the sender's data is malformed")
        facts = {"node": node, "origin": str(header["origin"])[:100], "size": _data_size(dataset, folder / "files", total)}
        # Redis rewrites its log whenever that has doubled, and a queue drains.
        if all(REDIS_FILE.fullmatch(path.name) for path in (folder / "files").glob("*")):
            facts["may_shrink"] = True
        save_json(folder / "snapshot.json", facts | {"may_thin": True})
        # Named by its end, so that it holds nothing later than its name says.
        publish(folder, stamp(time.time()))
    if not previous:
        damaged.unlink(missing_ok=True)
    return f"{counted(count, 'file')}, {size(total)}"


def _fetch_settled(dataset: Dataset, node: str) -> str:
    """An idle file that changed during an attempt is not idle in the next, so the node sends a copy of it."""
    for _ in range(ATTEMPTS - 1):
        try:
            return _fetch(dataset, node)
        except ProcessFailure as error:
            if error.status != ChangedMeanwhile.STATUS:
                raise
    return _fetch(dataset, node)


def _check_logs(series: Series) -> None:
    if not (found := chains(series.snapshots()[-1].files)):
        raise Failure("the node sent no dump")
    if found[-1].has_gap():
        raise Failure(f"the binary logs have a gap after {moment(found[-1].end())}: log {found[-1].next_number()} is missing")


def _pull(dataset: Dataset) -> str:
    for node in dataset.nodes:
        try:
            result = _fetch_settled(dataset, node)
            break
        except EXPECTED:
            if node == dataset.nodes[-1]:
                raise
    if dataset.kind == "galera":
        _check_logs(Series(dataset.name))
    # The snapshot stays, for the volume's other files.
    if dataset.kind in ("volume", "folder") and (unsafe := live_files.failure(Series(dataset.name).snapshots()[-1].path)):
        raise Failure(unsafe)
    if dataset.is_dumped and (volume := dumps.fallback(dataset, Series(dataset.name).snapshots()[-1].files)):
        with lock(f"pull.{volume.name}"):
            return f"{result}; its dumps fail, so {volume.name} was copied instead: {pull(volume)}"
    return result


def pull(dataset: Dataset) -> str:
    try:
        return _pull(dataset)
    finally:
        space.tidy(Series(dataset.name))
