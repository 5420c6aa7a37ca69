"""Reads snapshots on the store: for a restore, and for the drill."""

import os
import sys

from . import choice, datasets, postgres, sandbox, store, stream
from .chains import chains
from .choice import History, Point, Refusal, Request
from .datasets import Dataset
from .errors import EXPECTED, Failure
from .store import Series, Snapshot
from .system import reading, save_json
from .targets import Kind, Target, parse_until
from .units import moment


def points(snapshot: Snapshot) -> list[Point]:
    if snapshot.kind == "galera":
        return [choice.chain_point(snapshot, chain, chain.end()) for chain in chains(snapshot.files)]
    if snapshot.kind == "postgres":
        return [choice.dump_point(snapshot, dump.name) for dump in postgres.dumps(snapshot.files)]
    return [Point(snapshot, ".", snapshot.time, snapshot.time)]


def _choose(request: Request) -> Point:
    found = [series for series in store.all_series() if request.accepts_series(series.name)]
    snapshots = choice.choose_snapshots(request, [History(series.name, series.snapshots(), series.losses()) for series in found])
    if isinstance(snapshots, Refusal):
        raise Failure(str(snapshots))
    snapshots = [snapshot for snapshot in snapshots if request.accepts_node(snapshot.facts["node"])]
    chosen = choice.choose_point(request, [point for snapshot in snapshots for point in points(snapshot)])
    if isinstance(chosen, Refusal):
        raise Failure(str(chosen))
    return chosen


def _verify(snapshot: Snapshot, below: str = ".") -> None:
    try:
        with open(os.devnull, "wb") as nowhere:
            stream.send(nowhere, {}, stream.stored(snapshot.path, below))
    except EXPECTED:
        # Or the next pull would link the damaged file again.
        (snapshot.path.parent / "damaged").touch()
        raise


def extract(what: str, until: str, node: str) -> None:
    target = Target(what)
    if target.kind is Kind.GALERA_NODE:
        raise Failure("name a database or a table of Galera, such as `shop` or `shop.orders`")
    request = Request(target, parse_until(until), node)
    with reading("store"):
        point = _choose(request)
        header = {"node": point.snapshot.facts["node"], "time": point.as_of(request.limit)}
        if not point.chain:
            stream.send(sys.stdout.buffer, header, stream.stored(point.snapshot.path, point.below))
            return
        print(f"Replaying the dump of {moment(point.start)} and its logs in a scratch server.", file=sys.stderr)
        _verify(point.snapshot, point.below)
        with sandbox.restored(point.chain, {"what": what, "until": request.limit}) as (folder, _):
            stream.send(sys.stdout.buffer, header, stream.walk(folder))


def _drill(dataset: Dataset) -> str:
    series = Series(dataset.name)
    if not series.snapshots():
        raise Failure("there is no snapshot yet")
    snapshot = series.snapshots()[-1]
    _verify(snapshot)
    found, result = points(snapshot), "all files match their checksums"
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
