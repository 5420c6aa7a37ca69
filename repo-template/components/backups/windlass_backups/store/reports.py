"""What the store tells people and `windlass status`."""

import time
from contextlib import suppress
from fnmatch import fnmatchcase

from windlass_lib.errors import Failure, printable

from .. import datasets, offsite
from ..errors import EXPECTED
from ..files import live_files
from ..restore.choice import LogsHaveGap
from ..restore.recovery import points
from ..servers import dumps
from ..system import STATE, reading, save_json, settings
from ..units import counted, moment, size
from . import dispatch, rebuilds, store
from .store import Series

GAP_ALERT_SECONDS = 3600
# `status` cuts a longer summary.
MOST_NAMED = 1


def _spans(series: Series) -> list[list[int]]:
    spans: list[list[int]] = []
    for start, end in sorted({(it.start, it.end) for snapshot in series.snapshots() for it in points(snapshot)}):
        if spans and start <= spans[-1][1]:
            spans[-1][1] = max(spans[-1][1], end)
        else:
            spans.append([start, end])
    return spans


def _matching(pattern: str) -> list[Series]:
    names = {dataset.name for dataset in datasets.defined()} | {series.name for series in store.all_series()}
    if not (found := [Series(name) for name in sorted(names) if fnmatchcase(name, pattern or "*")]) and pattern:
        raise Failure(f"no backup is called {pattern}. There are: {', '.join(sorted(names))}")
    return found


def show(pattern: str) -> None:
    remarks = {
        dataset.name: f"; untested copies of the files of {dataset.databases['.']}" if "." in dataset.databases else ""
        for dataset in datasets.restorable()
    }
    with reading("store"):
        if not _matching(pattern):
            print("There is no data to back up yet.")
        for series in _matching(pattern):
            snapshots, spans, drill = series.snapshots(), _spans(series), series.record("drill")
            facts = [counted(len(snapshots), "snapshot"), *(size(it.facts["size"]) for it in snapshots[-1:])]
            facts.append(f"verified as of {moment(drill['data'])}" if drill else "never verified")
            if dispatch.is_running(series.name):
                facts.append("being pulled")
            print(f"{series.name}: {', '.join(facts)}" + remarks.get(series.name, "; no longer backed up"))
            for start, end in spans if pattern else spans[-1:]:
                print(f"    {moment(start)}" + (f" to {moment(end)}" if end > start else ""))
            if uncompared := drill.get("uncompared"):
                print(f"    Not compared: {printable(', '.join(uncompared))}")
            # The drill reports a damaged manifest, which must not hide the other backups.
            with suppress(*EXPECTED):
                if snapshots and (unsafe := live_files.failure(snapshots[-1].path)):
                    print(f"    {printable(unsafe)}")
            if snapshots and snapshots[-1].kind in datasets.ENGINES and (problem := dumps.problem(snapshots[-1].files)):
                print(f"    {printable(problem)}")
            if gap := series.record("gap"):
                print(f"    The last gap in its logs: {moment(gap['start'])} to {moment(gap['end'])}")
            for loss in series.losses():
                print(f"    It {loss}.")


def newest_git() -> None:
    """The folder from which `windlass rebuild` takes the commits that a checkout lacks."""
    if not (snapshots := Series(datasets.GIT).snapshots()):
        raise Failure(f"there is no backup of {datasets.GIT}")
    print(snapshots[-1].files)


def accept(pattern: str) -> None:
    for series in _matching(pattern):
        if gap := series.record("gap"):
            save_json(series.path / "gap.json", gap | {"healed": 0})
        if losses := series.losses():
            end = series.accept(losses)
            times = ", ".join(moment(loss.before.time) for loss in losses)
            print(f"{series.name}: earlier snapshots expire as usual again. Kept until {moment(end)}: {times}")


def _newest(series: Series) -> int | None:
    for snapshot in series.snapshots()[-1:]:
        # The dumps of containers have a schedule of their own, so the drill's limit covers them.
        if series.name.startswith(("galera/", "postgresql/")):
            return max((point.end for point in points(snapshot)), default=None)
        return snapshot.time
    return None


def _defined_since(series: Series) -> float:
    marker = STATE / "seen" / series.name
    if not marker.exists():
        marker.parent.mkdir(parents=True, exist_ok=True)
        marker.touch()
    return marker.stat().st_mtime


def age(of: str) -> int:
    """Prints the oldest time among all data sets. A new one has until the limit to get its first."""
    found = [Series(dataset.name) for dataset in datasets.defined()]
    with reading("store"):
        times = {series: series.record("drill").get("data") if of == "restored" else _newest(series) for series in found}
    if not times:
        return 75
    limit = time.time() - settings("store")["max_restored_age" if of == "restored" else "max_age"]
    late = [series.name for series, when in times.items() if (when or _defined_since(series)) < limit]
    missing = [series.name for series, when in times.items() if not when]
    drills = {series.name: series.record("drill") for series in found if of == "restored"}
    remarkable = {
        "too old": late,
        "none yet": missing,
        "some tables not compared": [name for name, drill in drills.items() if drill.get("uncompared")],
    }
    remarks = [f"{what} for {', '.join(names)}" for what, names in remarkable.items() if names]
    print(min(filter(None, times.values()), default="never"), *(["; ".join(remarks)] if remarks else []), sep=": ")
    return int(bool(late))


def summary() -> None:
    """For `windlass status`, which appends the store's name. No alert reports a missing first backup at once."""
    defined = datasets.defined()
    with reading("store"):
        missing = [it.name for it in defined if not any(map(points, Series(it.name).snapshots()[-1:]))]
    if defined and offsite.is_unused():
        missing.append("the off-site copy")
    if missing:
        more = f" and {len(missing) - MOST_NAMED} more" if missing[MOST_NAMED:] else ""
        print(f"none yet of {', '.join(missing[:MOST_NAMED])}{more}")
    else:
        print("kept" if defined else "nothing to keep")


def check_gaps() -> None:
    """A gap may be healed between two health checks, so its alert lasts longer."""
    if (gap := Series(datasets.POSTGRESQL).record("gap")) and gap["healed"] > time.time() - GAP_ALERT_SECONDS:
        raise Failure(str(LogsHaveGap(gap["start"], gap["end"])))


def check_losses() -> None:
    with reading("store"):
        newest = [(series, loss) for series in store.all_series() for loss in series.losses()[-1:]]
        found = [f"{series.name} {loss}" for series, loss in newest if not rebuilds.is_under_way(loss.after.facts["node"])]
    if found:
        raise Failure("; ".join(found))
