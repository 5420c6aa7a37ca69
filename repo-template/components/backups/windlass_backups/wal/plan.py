"""Decides about the backups of the PostgreSQL cluster: which logs a restore needs, and when a base backup is due. No I/O.

A snapshot is a repository of pgBackRest with one base backup, and every log from there to a mark.
"""

import re
from dataclasses import dataclass, fields
from enum import Enum, auto
from typing import Self, get_origin

from windlass_lib.errors import Failure

from ..system import Json

PGBACKREST = ("pgbackrest", "--no-config", "--stanza=windlass", "--log-level-file=off")
PROGRAMS = "programs.tar.gz"
LABEL = r"[0-9]{8}-[0-9]{6}F"
APPLICATION_DATABASES = (
    "pg_database WHERE datallowconn AND NOT datistemplate AND datconnlimit != -2"
    " AND datname !~ '^(postgres$|windlass_(replaced|restore)_)'"
)
# Fewer logs are replayed quickly, however small the base backup is.
MANY_LOG_BYTES = 256 << 20
# This bounds the memory that a node can make the store use.
MOST_LOGS = 500_000
# Of a member's disk.
LOG_SHARE = 0.1


@dataclass(frozen=True)
class Answer:
    @classmethod
    def parse(cls, value: Json) -> Self:
        for field in fields(cls):
            item = value.get(field.name)
            if type(item) is not (get_origin(field.type) or field.type) or (isinstance(item, int) and not 0 <= item < 1 << 64):
                raise Failure("the sender's data is malformed")
        return cls(**{field.name: value[field.name] for field in fields(cls)})


@dataclass(frozen=True)
class Mark(Answer):
    """A commit and then a restore point, in a log that the primary has closed."""

    name: str
    position: int
    committed: int
    # Everything that was committed before this second precedes the mark. It advances while `transactions` stays the same.
    time: int
    transactions: str
    system: str
    timeline: int
    # The earlier timelines, each with the position at which it was left.
    forks: list[list[int]]
    segment_size: int
    # A digest of the server's version and its modules' names.
    programs: str
    databases: list[str]
    data_size: int


@dataclass(frozen=True)
class Base(Answer):
    label: str
    timeline: int
    start: int
    stop: int
    # The first second that it can restore.
    time: int
    size: int
    programs: str
    machine: str
    # Lines of postgresql.conf that the data depends on.
    settings: str


@dataclass(frozen=True)
class Archive:
    base: Base
    mark: Mark
    log_bytes: int

    @staticmethod
    def parse(facts: Json) -> "Archive":
        return Archive(Base.parse(facts["base"]), Mark.parse(facts["mark"]), facts["log_bytes"])


def parse_position(text: str) -> int:
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


def parse_history(text: str) -> list[list[int]]:
    return [[int(timeline), parse_position(left)] for timeline, left in re.findall(r"(?m)^\s*(\d+)\s+(\w+/\w+)", text)]


def log_name(path: str) -> str | None:
    """Of a file in a repository."""
    found = re.fullmatch(r"\./archive/windlass/\d+-1/(?:([0-9A-F]{8}\.history)|[0-9A-F]{16}/([0-9A-F]{24})-\w{40}\.zst)", path)
    return (found[1] or found[2]) if found else None


def log_at(mark: Mark, position: int) -> str:
    """The segment in which a timeline begins also has the end of the one before."""
    number = position // mark.segment_size
    timeline = next((earlier for earlier, left in mark.forks if number < left // mark.segment_size), mark.timeline)
    high, low = divmod(number, (1 << 32) // mark.segment_size)
    return f"{timeline:08X}{high:08X}{low:08X}"


def needed_logs(base: Base, mark: Mark) -> list[str] | None:
    """None if no logs lead from the base backup to the mark, as when a failover has discarded its end."""
    reaches = {timeline: left for timeline, left in [*mark.forks, [mark.timeline, mark.position]]}
    positions = range(base.start - base.start % mark.segment_size, mark.position, mark.segment_size)
    if reaches.get(base.timeline, -1) < base.stop or len(positions) > MOST_LOGS:
        return None
    history = [] if mark.timeline == base.timeline else [f"{mark.timeline:08X}.history"]
    return [*history, *(log_at(mark, position) for position in positions)]


def is_idle(last: Mark, server: Json) -> bool:
    """A vacuum fills logs without a commit. The store needs them too, before the members delete them."""
    is_same = (last.system, last.timeline, last.transactions) == (server["system"], server["timeline"], server["transactions"])
    return is_same and bool(server["position"] // last.segment_size <= (last.position - 1) // last.segment_size + 1)


def continues(earlier: Mark, later: Mark) -> bool:
    """Otherwise one name may stand for two logs, as after a machine has returned to an image of its disk."""
    is_ahead = (later.timeline, later.position) >= (earlier.timeline, earlier.position)
    shared = len(earlier.forks) if later.timeline > earlier.timeline else None
    return earlier.system == later.system and is_ahead and later.forks[:shared] == earlier.forks


class Due(Enum):
    """Why a base backup is taken."""

    FIRST = auto()
    GAP = auto()
    DAMAGE = auto()
    PROGRAMS = auto()
    AGE = auto()
    LOGS = auto()


def base_due(stored: Archive | None, mark: Mark, is_damaged: bool, max_age: int) -> Due | None:
    """`stored` has been extended to the mark, if that was possible."""
    if not stored or stored.mark.system != mark.system:
        return Due.FIRST
    conditions = {
        Due.DAMAGE: is_damaged,
        Due.GAP: stored.mark != mark,
        Due.PROGRAMS: stored.base.programs != mark.programs,
        Due.AGE: mark.time - stored.base.time >= max_age,
        Due.LOGS: stored.log_bytes > max(stored.base.size, MANY_LOG_BYTES),
    }
    return next((reason for reason, applies in conditions.items() if applies), None)


def surplus_logs(logs: list[tuple[float, int]], keep: int, disk_size: int, room: int) -> int:
    """How many a member deletes, given the age and size of each, the oldest first. `room` is negative within the reserve."""
    excess = max(sum(size for _, size in logs) - disk_size * LOG_SHARE, -room)
    for count, (age, size) in enumerate(logs):
        if age <= keep and excess <= 0:
            return count
        excess -= size
    return len(logs)
