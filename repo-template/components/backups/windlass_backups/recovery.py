"""Reads snapshots on the store: for a restore, and for the drill."""

import os
import sys

from . import choice, datasets, dumps, sandbox, store, stream
from .chains import chains
from .choice import History, Point, Refusal, Request
from .errors import EXPECTED, Failure
from .store import Snapshot
from .system import reading
from .targets import Kind, Target, parse_until
from .units import moment


def points(snapshot: Snapshot) -> list[Point]:
    if snapshot.kind == "galera":
        return [choice.chain_point(snapshot, chain, chain.end()) for chain in chains(snapshot.files)]
    if snapshot.kind in datasets.ENGINES:
        return [choice.dump_point(snapshot, dump.name) for dump in dumps.dumps(snapshot.files)]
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


def verify(snapshot: Snapshot, below: str = ".") -> None:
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
        verify(point.snapshot, point.below)
        with sandbox.restored(point.chain, {"what": what, "until": request.limit}) as (folder, _):
            stream.send(sys.stdout.buffer, header, stream.walk(folder))
