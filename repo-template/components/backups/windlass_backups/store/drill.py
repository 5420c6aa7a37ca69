"""The restore drill: tests the newest snapshot of each data set on the store."""

from contextlib import ExitStack
from dataclasses import dataclass, field

from windlass_lib.errors import Failure

from .. import datasets
from ..datasets import Dataset
from ..errors import ProcessFailure, Unreplayable
from ..files import live_files
from ..galera import divergence
from ..galera.divergence_plan import Tables
from ..restore.recovery import points, verify
from ..servers import dumps
from ..system import holding, reading, save_json
from ..units import moment
from . import sandbox
from .store import Series, Snapshot


@dataclass
class Comparison:
    """Collects the checksums of Galera's members at one mark."""

    mark: str | None
    tables_of: dict[str, Tables] = field(default_factory=dict)


def _drill(dataset: Dataset, comparison: Comparison) -> str:
    series = Series(dataset.name)
    with ExitStack() as held:
        with reading("store"):
            if not (snapshots := series.snapshots()):
                raise Failure("there is no snapshot yet")
            held.enter_context(holding(snapshots[-1].path))
        return _test(dataset, series, snapshots[-1], comparison)


def _replay(series: Series, snapshot: Snapshot) -> str:
    try:
        return sandbox.drill_postgresql(snapshot)
    except ProcessFailure as failure:
        # All later logs would be useless too, so the next pull requests a base backup.
        if failure.status == Unreplayable.STATUS:
            (series.path / "damaged").touch()
        raise


def _test(dataset: Dataset, series: Series, snapshot: Snapshot, comparison: Comparison) -> str:
    verify(snapshot)
    found, result = points(snapshot), "all files match their checksums"
    if dataset.kind in ("volume", "folder") and (problem := live_files.problem(snapshot.path)):
        raise Failure(problem)
    if dataset.is_dumped:
        if problem := dumps.problem(snapshot.files):
            raise Failure(problem)
        found = [point for point in found if (snapshot.files / point.below / dumps.TESTED).exists()]
    # A pull may come between a dump and its first log.
    if not (found := [point for point in found if not point.chain or point.chain.checksums()]):
        raise Failure("there is no dump that can be verified")
    verified, uncompared = found[-1].end, list[str]()
    if dataset.is_dumped:
        result = dumps.verdict(snapshot.files / found[-1].below)
    if chain := found[-1].chain:
        # Later logs are replayed too, but there is nothing to compare their result with.
        verified = min(verified, chain.checksums_time())
        result, uncompared, tables = sandbox.drill(chain, comparison.mark)
        if tables is not None:
            comparison.tables_of[dataset.nodes[0]] = tables
    if found[-1].has_wal:
        result = _replay(series, snapshot)
    record = {"snapshot": snapshot.time, "data": verified, "uncompared": uncompared}
    save_json(series.path / "drill.json", record)
    return f"as of {moment(verified)}, {result}"


def drill() -> None:
    comparison = Comparison(divergence.choose_mark())
    try:
        datasets.for_each(datasets.defined(), lambda dataset: _drill(dataset, comparison))
    finally:
        if len(divergence.members()) > 1:
            divergence.record(comparison.tables_of)
