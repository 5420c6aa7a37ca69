"""What the store knows of differences between Galera's members."""

from contextlib import suppress

from windlass_lib.errors import Failure, printable

from .. import datasets
from ..errors import EXPECTED
from ..store import store
from ..store.store import Series
from ..system import STATE, read_json, reading, save_json
from ..units import moment
from . import divergence_plan as plan
from .chains import chains
from .divergence_plan import Checksum, Difference, RowCount, Tables

RECORD = STATE / "differences.json"
# Its time is that of the last comparison of all members.
COMPARED = STATE / "members-compared"
MOST_NAMED = 3
CREATE_FIRST = "First run CREATE TABLE IF NOT EXISTS for a missing table, or its restore can evict the member that lacks it."


def members() -> list[str]:
    """The members that are backed up."""
    return [dataset.nodes[0] for dataset in datasets.defined() if dataset.kind == "galera"]


def choose_mark() -> str | None:
    marks = []
    for member in members():
        # The member's own drill reports a missing or damaged backup.
        with suppress(*EXPECTED), reading("store"):
            marks.append(chains(Series(f"galera/{member}").snapshots()[-1].files)[-1].marks())
    return plan.common_mark(marks)


def known() -> list[Difference]:
    """Empty if the record is missing or unreadable, which must not prevent a restore. The next drill rewrites it."""
    with suppress(*EXPECTED):
        stored = read_json(RECORD).items()
        found = (Difference(table, {name: Checksum(*value) for name, value in dict(values).items()}) for table, values in stored)
        return plan.among(found, members())
    return []


def record(tables_of: dict[str, Tables]) -> None:
    """Compares what the drills found at the common mark, and prints the result."""
    found = plan.compare(tables_of, known())
    STATE.mkdir(exist_ok=True)
    save_json(RECORD, {difference.table: difference.members for difference in found})
    compared = list(tables_of) if len(tables_of) > 1 else []
    if compared == members():
        COMPARED.touch()
    if found:
        print(f"galera: {printable(_summary(found))}")
    elif compared:
        print(f"galera: the InnoDB tables are equal on {', '.join(compared)}")
    if skipped := [member for member in members() if member not in compared]:
        print(f"galera: not checked against the other members: {', '.join(skipped)}")


def _summary(found: list[Difference]) -> str:
    return "; ".join(map(str, found[:MOST_NAMED])) + (f"; and {len(found) - MOST_NAMED} more" if found[MOST_NAMED:] else "")


def check() -> None:
    if found := known():
        raise Failure(_summary(found))


def advise() -> int:
    if not (found := known()):
        last = moment(COMPARED.stat().st_mtime) if COMPARED.exists() else "never"
        print(f"No difference is known. Last comparison of all members: {last}.")
        return 0
    print(*map(printable, found), sep="\n")
    print("Do not resync a member: it may have the only copy of some rows.")
    if any(difference.is_missing for difference in found):
        print(CREATE_FIRST)
    print("Stop the writes to these tables. Then give all members one version, which --from chooses:")
    commands = ["windlass backup now", *(difference.repair for difference in found), "windlass backup verify"]
    print(*(f"    {printable(command)}" for command in commands), sep="\n")
    print("Each member keeps its own former rows in a database windlass_replaced_*. Copy what you need from there.")
    return 1


def unreplicated_rows(chosen: str, time: int) -> list[RowCount]:
    """What the other members had in their tables without InnoDB around that time."""
    found: list[RowCount] = []
    for series in (series for series in store.all_series() if series.name.startswith("galera/")):
        if (member := series.path.name) == chosen:
            continue
        # Another member's damaged backup must not prevent this restore.
        with suppress(*EXPECTED), reading("store"):
            snapshots = series.snapshots()
            snapshot = next((snapshot for snapshot in snapshots if snapshot.time >= time), snapshots[-1])
            counted_at, rows = [chain for chain in chains(snapshot.files) if chain.start <= time][-1].unreplicated_rows(time)
            found += [RowCount(table, member, count, counted_at) for table, count in rows.items()]
    return found
