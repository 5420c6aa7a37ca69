"""Reads snapshots on the store: for a restore, and for the drill."""

import os
import sys
from dataclasses import dataclass

from . import datasets, postgres, sandbox, store, stream
from .chains import Chain, chains
from .datasets import Dataset
from .errors import EXPECTED, Failure
from .store import Series, Snapshot
from .system import reading, save_json
from .units import moment, parse_time


@dataclass(frozen=True)
class Point:
    """Something to restore from. Only a chain spans more than a moment."""

    snapshot: Snapshot
    below: str
    start: int
    end: int
    chain: Chain | None = None


def points(series: Series, snapshot: Snapshot) -> list[Point]:
    """A node cannot make its data seem newer than the snapshot."""
    if series.name.startswith("galera/"):
        return [Point(snapshot, f"./{it.path.name}", it.start, min(it.end(), snapshot.time), it) for it in chains(snapshot.files)]
    if series.name.startswith("postgres/"):
        times = {dump.name: min(parse_time(dump.name), snapshot.time) for dump in postgres.dumps(snapshot.files)}
        return [Point(snapshot, f"./{name}", time, time) for name, time in times.items()]
    return [Point(snapshot, ".", snapshot.time, snapshot.time)]


def _choose(what: str, until: str, limit: int | None, node: str) -> Point:
    prefix = f"{what}/" if "/" in what else f"galera/{node}/" if node else "galera/"
    found = [series for series in store.all_series() if f"{series.name}/".startswith(prefix)]
    losses = [(series, loss) for series in found for loss in series.losses()[-1:]]
    if losses and not until:
        raise Failure(f"{losses[0][0].name} {losses[0][1]}. Add `before-loss` for the data before that, or `latest`, or a time")
    snapshots = [(series, snapshot) for series in found for snapshot in series.snapshots()]
    if until == "before-loss":
        if not losses:
            raise Failure(f"the store has seen no loss of {what}; name a time, or `latest`")
        snapshots = [(series, loss.before) for series, loss in losses]
    choices = [point for series, it in snapshots if node in ("", it.facts["node"]) for point in points(series, it)]
    if not choices:
        raise Failure(f"the store has no backup of {what}; see `windlass run backup-store list`")
    if limit is None:
        return max(choices, key=lambda point: (point.end, point.snapshot.time, point.start))
    newest = max(point.end for point in choices)
    if "/" not in what and limit > newest:
        raise Failure(
            f"the store's logs end at {moment(newest)}. Run `windlass run backups logs` and `windlass run backup-store pull`"
        )
    if not (choices := [point for point in choices if point.start <= limit and (limit <= point.end or not point.chain)]):
        raise Failure(f"no backup covers {moment(limit)}; see `windlass run backup-store list`")
    return max(choices, key=lambda point: (point.start, point.snapshot.time))


def _verify(snapshot: Snapshot, below: str = ".") -> None:
    try:
        with open(os.devnull, "wb") as nowhere:
            stream.send(nowhere, {}, stream.stored(snapshot.path, below))
    except EXPECTED:
        # Or the next pull would link the damaged file again.
        (snapshot.path.parent / "damaged").touch()
        raise


def extract(what: str, until: str, node: str) -> None:
    if what.startswith("galera/"):
        raise Failure("name a database or a table of Galera, such as `shop` or `shop.orders`")
    limit = None if until in ("", "latest", "before-loss") else parse_time(until)
    with reading("store"):
        point = _choose(what, until, limit, node)
        header = {"node": point.snapshot.facts["node"], "time": min(limit or point.end, point.end)}
        if not point.chain:
            stream.send(sys.stdout.buffer, header, stream.stored(point.snapshot.path, point.below))
            return
        print(f"Replaying the dump of {moment(point.start)} and its logs in a scratch server.", file=sys.stderr)
        _verify(point.snapshot, point.below)
        with sandbox.restored(point.chain, {"what": what, "until": limit}) as (folder, _):
            stream.send(sys.stdout.buffer, header, stream.walk(folder))


def _drill(dataset: Dataset) -> str:
    series = Series(dataset.name)
    if not series.snapshots():
        raise Failure("there is no snapshot yet")
    snapshot = series.snapshots()[-1]
    _verify(snapshot)
    found, result = points(series, snapshot), "all files match their checksums"
    if dataset.kind == "postgres":
        found = [point for point in found if (snapshot.files / point.below / postgres.TESTED).exists()]
        result = "the dump that its node restored is intact"
    # A pull may come between a dump and its first log.
    if not (found := [point for point in found if not point.chain or point.chain.checksums()]):
        raise Failure("there is no dump that can be verified")
    verified = found[-1].end
    if chain := found[-1].chain:
        # Later logs are replayed too, but there is nothing to compare their result with.
        verified = min(verified, chain.checksums_time())
        with sandbox.restored(chain, {}) as (_, line):
            result = line
    save_json(series.path / "drill.json", {"snapshot": snapshot.time, "data": verified})
    return f"as of {moment(verified)}, {result}"


def drill() -> None:
    with reading("store"):
        datasets.for_each(datasets.defined(), _drill)
