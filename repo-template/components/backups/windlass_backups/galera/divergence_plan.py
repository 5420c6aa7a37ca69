"""Decides where Galera's members are compared, and which of their tables differ. No I/O."""

import shlex
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from ..units import counted, moment


class Checksum(NamedTuple):
    rows: int
    digest: str


class RowCount(NamedTuple):
    """The rows that one member had in a table without InnoDB."""

    table: str
    member: str
    rows: int
    time: int


MISSING = Checksum(-1, "")
# One member's tables. None stands for a table whose backup is not exact.
Tables = dict[str, Checksum | None]


@dataclass(frozen=True)
class Difference:
    table: str
    # In the order of the members.
    members: dict[str, Checksum]

    def __str__(self) -> str:
        groups: dict[Checksum, list[str]] = {}
        for member, checksum in self.members.items():
            groups.setdefault(checksum, []).append(member)
        sides = (f"{'missing' if it == MISSING else counted(it.rows, 'row')} on {' and '.join(groups[it])}" for it in groups)
        return f"{self.table} differs: {', '.join(sides)}"

    @property
    def is_missing(self) -> bool:
        return MISSING in self.members.values()

    @property
    def repair(self) -> str:
        """The command that gives all members the writer's version, which applications see, unless that is empty."""
        source = max(self.members, key=lambda member: min(self.members[member].rows, 1))
        return f"windlass backup restore {shlex.quote(self.table)} latest --from {source}"


def rows_elsewhere(restored: dict[str, int], others: Iterable[RowCount]) -> list[str]:
    """The preview's lines about other members' rows. `restored` has the backup's tables without InnoDB."""
    return [
        f"{it.table} had {counted(it.rows, 'row')} on {it.member} at {moment(it.time)}, "
        f"but this backup has {restored[it.table]}. For those rows, add `--from {it.member}`"
        for it in others
        if it.table in restored and it.rows not in (0, restored[it.table])
    ]


def common_mark(marks_of_members: Iterable[Iterable[str]]) -> str | None:
    """The newest of the marks that the most members have; None unless two share one."""
    counts = Counter(mark for marks in marks_of_members for mark in marks)
    return max((mark for mark in counts if counts[mark] > 1), key=lambda mark: (counts[mark], mark), default=None)


def among(differences: Iterable[Difference], members: list[str]) -> list[Difference]:
    """What remains of the differences between these members alone."""
    narrowed = (Difference(it.table, {name: it.members[name] for name in members if name in it.members}) for it in differences)
    return [difference for difference in narrowed if len({*difference.members.values()}) > 1]


def compare(tables_of: dict[str, Tables], earlier: list[Difference]) -> list[Difference]:
    """An earlier difference stays until members that disagreed have been compared again."""

    def checksums(table: str) -> dict[str, Checksum]:
        return {member: checksum for member, tables in tables_of.items() if (checksum := tables.get(table, MISSING))}

    names = {table for tables in tables_of.values() for table in tables}
    found = {old.table: old for old in earlier if not among([old], list(checksums(old.table)))}
    found |= {new.table: new for new in among((Difference(table, checksums(table)) for table in names), list(tables_of))}
    return [found[table] for table in sorted(found)]
