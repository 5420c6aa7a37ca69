"""Reads snapshots on the store: for a restore, and for the drill."""

import os
import sys
from contextlib import ExitStack
from dataclasses import replace

from windlass_lib.errors import Failure, printable

from ..datasets import ENGINES, POSTGRESQL
from ..errors import EXPECTED
from ..files import stream
from ..galera import divergence
from ..galera.chains import chains
from ..servers import dumps
from ..store import sandbox, store
from ..store.store import Snapshot
from ..system import holding, reading, settings
from ..units import moment
from . import choice
from .choice import History, Point, Refusal, Request
from .plan import Step
from .targets import Keyword, Kind, Target, parse_until


def points(snapshot: Snapshot) -> list[Point]:
    if snapshot.kind == "galera":
        return [choice.chain_point(snapshot, chain, chain.end(), chain.has_gap()) for chain in chains(snapshot.files)]
    if snapshot.kind == "postgresql":
        return [choice.wal_point(snapshot, snapshot.facts["base"]["time"], snapshot.facts["mark"]["time"])]
    if snapshot.kind in ENGINES:
        return [choice.dump_point(snapshot, dump.name) for dump in dumps.dumps(snapshot.files)]
    return [Point(snapshot, ".", snapshot.time, snapshot.time)]


def histories(request: Request) -> list[History]:
    found = [series for series in store.all_series() if request.accepts_series(series.name)]
    return [History(series.name, series.snapshots(), series.losses()) for series in found]


def without_rejected(found: list[Point]) -> list[Point]:
    """By name, because a dump may also have been pulled before its test ended."""
    dumped = [point for point in found if point.snapshot.kind in ENGINES]
    rejected = {point.below for point in dumped if (point.snapshot.files / point.below / dumps.REJECTED).exists()}
    return [point for point in found if point.below not in rejected]


def candidates(request: Request, found: list[History]) -> list[Point]:
    return without_rejected(_all_points(request, found))


def _all_points(request: Request, found: list[History]) -> list[Point]:
    snapshots = choice.choose_snapshots(request, found)
    if isinstance(snapshots, Refusal):
        raise Failure(str(snapshots))
    usable = [point for snapshot in snapshots if request.accepts_node(snapshot.facts["node"]) for point in points(snapshot)]
    if request.target.kind is Kind.TABLES:
        usable = [replace(it, has_unreplicated_tables=it.chain.has_unreplicated_tables()) for it in usable if it.chain]
        return choice.ranked(usable, settings()["galera"])
    return choice.first_received(usable) if request.target.kind is Kind.DATABASE else usable


def verify(snapshot: Snapshot, below: str = ".") -> None:
    try:
        with open(os.devnull, "wb") as nowhere:
            stream.send(nowhere, {}, stream.stored(snapshot.path, below))
    except EXPECTED:
        # Or the next pull would link the damaged file again.
        (snapshot.path.parent / "damaged").touch()
        raise


def _send(what: str, point: Point, stop: int | None, dump_only: bool = False) -> None:
    header = {"node": point.snapshot.facts["node"], "time": point.start if dump_only else point.as_of(stop)}
    if point.has_wal:
        print(f"Replaying PostgreSQL's logs until {moment(point.as_of(stop))} in a scratch server.", file=sys.stderr)
        verify(point.snapshot)
        with sandbox.replayed(point.snapshot, {"database": Target(what).database, "until": stop}) as (folder, _):
            stream.send(sys.stdout.buffer, header, stream.walk(folder))
        return
    if not point.chain:
        stream.send(sys.stdout.buffer, header, stream.stored(point.snapshot.path, point.below))
        return
    logs = "" if dump_only else " and its logs"
    print(f"Replaying the dump of {moment(point.start)}{logs} in a scratch server.", file=sys.stderr)
    # A damaged log is one reason to want the dump alone.
    without_logs = [f"{point.below}/{path.name}" for path in point.chain.path.iterdir() if not path.name.startswith("log-")]
    for below in without_logs if dump_only else [point.below]:
        verify(point.snapshot, below)
    for difference in divergence.known():
        if (table := Target(difference.table)).database == Target(what).database and Target(what).includes(table.table):
            print(f"The last drill found that {printable(difference)}. `--from` chooses the member.", file=sys.stderr)
            if difference.is_missing:
                print(divergence.CREATE_FIRST, file=sys.stderr)
    elsewhere = divergence.unreplicated_rows(header["node"], header["time"])
    request = {"what": what, "until": stop, "dump_only": dump_only, "elsewhere": elsewhere}
    with sandbox.restored(point.chain, request) as (folder, _):
        stream.send(sys.stdout.buffer, header, stream.walk(folder))


def name_newer_member(request: Request, point: Point, found: list[Point]) -> None:
    newest = max(found, key=lambda other: other.end)
    if point.chain and request.limit is None and newest.end > point.end:
        member = newest.snapshot.facts["node"]
        print(f"Using the writer's backup. `--from {member}` reaches {moment(newest.end)}.", file=sys.stderr)


def extract(what: str, until: str, node: str) -> None:
    request = Request(Target(what), parse_until(until), node)
    if request.target.kind is Kind.GALERA_NODE:
        raise Failure("name a database or a table of Galera, such as `shop` or `shop.orders`")
    with ExitStack() as held:
        with reading("store"):
            found = _all_points(request, histories(request))
            # The live server may load what the scratch server could not.
            point = choice.choose_point(request, without_rejected(found) or found)
            if isinstance(point, Refusal):
                raise Failure(str(point))
            held.enter_context(holding(point.snapshot.path))
        name_newer_member(request, point, found)
        _send(what, point, request.limit, request.until is Keyword.DUMP)


def extract_planned(step: Step, dump_only: bool = False) -> None:
    snapshot = Snapshot(store.root() / step.snapshot)
    with ExitStack() as held:
        with reading("store"):
            # One of PostgreSQL's snapshots expires every minute, but the next has its logs too.
            if snapshot.kind == "postgresql" and step.stop and not snapshot.path.exists():
                later = (other for other in store.Series(POSTGRESQL).snapshots() if other.time > snapshot.time)
                snapshot = next((other for other in later if points(other)[0].covers(step.stop)), snapshot)
            if not snapshot.path.exists():
                raise Failure(f"the snapshot {step.snapshot} has expired meanwhile")
            held.enter_context(holding(snapshot.path))
        point = {point.below: point for point in points(snapshot)}[step.below]
        _send(step.source or step.names[0], point, step.stop, dump_only and bool(point.chain))
