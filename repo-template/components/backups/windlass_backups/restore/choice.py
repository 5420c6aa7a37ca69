"""Decides which snapshot, and which dump in it, serves a restore. Reads no file."""

from dataclasses import dataclass, replace

from ..galera.chains import Chain
from ..store.store import Loss, Snapshot
from ..units import moment, parse_time
from .targets import Keyword, Kind, Target

# Without a time, a part whose backups stopped earlier than this does not take the others back with it.
LONGEST_REWIND = 24 * 3600
# The members of Galera close their logs one after the other, so backups this many seconds apart are equally recent.
SAME_ROUND = 10
# The same for a member with tables whose rows no other member has.
SAME_ROUND_IF_UNREPLICATED = 60


@dataclass(frozen=True)
class Request:
    target: Target
    until: Keyword | int
    # Empty for any node.
    node: str = ""

    @property
    def limit(self) -> int | None:
        return None if isinstance(self.until, Keyword) else self.until

    def accepts_series(self, name: str) -> bool:
        galera = f"galera/{self.node}" if self.node else "galera"
        prefix = {Kind.TABLES: galera, Kind.DATABASE: "postgresql"}.get(self.target.kind, self.target.name)
        return f"{name}/".startswith(f"{prefix}/")

    def accepts_node(self, node: str) -> bool:
        return self.node in ("", node)


@dataclass(frozen=True)
class History:
    """What the store has of one data set, the oldest first."""

    name: str
    snapshots: list[Snapshot]
    losses: list[Loss]


@dataclass(frozen=True)
class Point:
    """Something to restore from. Only logs span more than a moment."""

    snapshot: Snapshot
    below: str
    start: int
    end: int
    chain: Chain | None = None
    # A log is missing after `end`, so no pull can extend it.
    has_gap: bool = False
    # Of the PostgreSQL cluster.
    has_wal: bool = False
    # Higher for a member of Galera that applications use first.
    precedence: int = 0
    has_unreplicated_tables: bool = False

    def covers(self, time: int) -> bool:
        """Logs must reach the time. Other data stands for all later times."""
        return self.start <= time and (time <= self.end or not (self.chain or self.has_wal))

    def as_of(self, limit: int | None) -> int:
        return min(limit or self.end, self.end)


@dataclass(frozen=True)
class Choice:
    point: Point
    # The moment that the data returns to.
    time: int
    # Where the replay of logs stops, if before their end.
    stop: int | None = None


def chain_point(snapshot: Snapshot, chain: Chain, end: int, has_gap: bool = False) -> Point:
    """A node cannot make its data seem newer than the snapshot."""
    return Point(snapshot, f"./{chain.path.name}", chain.start, min(end, snapshot.time), chain, has_gap)


def dump_point(snapshot: Snapshot, name: str) -> Point:
    """For a database in a container, with the same bound."""
    time = min(parse_time(name), snapshot.time)
    return Point(snapshot, f"./{name}", time, time)


def wal_point(snapshot: Snapshot, start: int, end: int) -> Point:
    """With the same bound."""
    return Point(snapshot, ".", min(start, end, snapshot.time), min(end, snapshot.time), has_wal=True)


def first_received(points: list[Point]) -> list[Point]:
    """Gives each second to the first snapshot that covered it, so that neither a failover nor an intruder rewrites it."""
    found: list[Point] = []
    for point in points:
        reached = found[-1].end if found else 0
        if point.end >= reached:
            found.append(replace(point, start=max(point.start, reached)))
    return found


def ranked(points: list[Point], members: list[str]) -> list[Point]:
    """Applications write to the first member that is up. Only its backup has their MyISAM rows and enabled events."""
    precedence = {member: len(members) - index for index, member in enumerate(members)}
    return [replace(point, precedence=precedence.get(point.snapshot.path.parent.name, 0)) for point in points]


def _freshest(points: list[Point]) -> Point:
    """The writer's among the equally recent points. A member that missed the last pull may have missed writes too."""
    end = max(point.end for point in points)

    def is_close(point: Point) -> bool:
        lag = SAME_ROUND_IF_UNREPLICATED if point.has_unreplicated_tables else SAME_ROUND
        return point.end >= end - lag and point.snapshot.time >= end - SAME_ROUND / 2 and not point.has_gap

    recent = [point for point in points if point.end == end or is_close(point)]
    return max(recent, key=lambda point: (point.precedence, point.end, point.snapshot.time, point.start))


class Refusal:
    """Why no backup serves a request. Its text is the message for the operator."""


@dataclass(frozen=True)
class UnacceptedLoss(Refusal):
    series: str
    loss: Loss

    def __str__(self) -> str:
        return f"{self.series} {self.loss}. Add `before-loss` for the data before that, or `latest`, or a time"


@dataclass(frozen=True)
class SeveralLosses(Refusal):
    series: str
    losses: list[Loss]

    def __str__(self) -> str:
        return f"`before-loss` is ambiguous: {self.series} {', and '.join(map(str, self.losses))}. Name one of these times"


@dataclass(frozen=True)
class NoLoss(Refusal):
    target: Target

    def __str__(self) -> str:
        return f"the store has seen no loss of {self.target.name}; name a time, or `latest`"


@dataclass(frozen=True)
class NoBackup(Refusal):
    target: Target

    def __str__(self) -> str:
        return f"the store has no backup of {self.target.name}; see `windlass backup list`"


@dataclass(frozen=True)
class LogsEndEarlier(Refusal):
    end: int

    def __str__(self) -> str:
        return f"the store's logs end at {moment(self.end)}. Name an earlier time, or run `windlass backup now`"


@dataclass(frozen=True)
class NotYetCovered(Refusal):
    end: int

    def __str__(self) -> str:
        return f"the logs end at {moment(self.end)}; name an earlier time, or `latest`"


@dataclass(frozen=True)
class LogsHaveGap(Refusal):
    start: int
    # The next dump, if the store has one.
    end: int | None

    def __str__(self) -> str:
        end = moment(self.end) if self.end else "the next dump"
        return f"the logs have a gap from {moment(self.start)} to {end}, and no time between can be restored"


@dataclass(frozen=True)
class NotCovered(Refusal):
    time: int

    def __str__(self) -> str:
        return f"no backup covers {moment(self.time)}; see `windlass backup list`"


def choose_snapshots(request: Request, histories: list[History]) -> list[Snapshot] | Refusal:
    """After a loss the newest backup is probably not the desired one, so the operator must choose."""
    losses = [(history.name, history.losses[0]) for history in histories if history.losses]
    if request.until is Keyword.OMITTED and losses:
        return UnacceptedLoss(*losses[0])
    if request.until is Keyword.BEFORE_LOSS:
        # The first may be long repaired, and the last may have hit data that was already gone.
        for history in histories:
            if len(history.losses) > 1:
                return SeveralLosses(history.name, history.losses)
        lost = [history for history in histories if history.losses]
        earlier = [old for history in lost for old in history.snapshots if old.time <= history.losses[0].before.time]
        return earlier or NoLoss(request.target)
    return [snapshot for history in histories for snapshot in history.snapshots]


def choose_point(request: Request, points: list[Point]) -> Point | Refusal:
    """For a time, the writer's last dump before it, which leaves the fewest logs to replay."""
    if not points:
        return NoBackup(request.target)
    if request.limit is None:
        return _freshest(points)
    newest = max(points, key=lambda point: (point.end, point.snapshot.time, point.start))
    if request.target.kind is Kind.TABLES and request.limit > newest.end:
        return LogsHaveGap(newest.end, None) if newest.has_gap else LogsEndEarlier(newest.end)
    if newest.has_wal and request.limit > newest.end:
        return NotYetCovered(newest.end)
    if not (covering := [point for point in points if point.covers(request.limit)]):
        if ends := [point.end for point in points if point.end < request.limit]:
            return LogsHaveGap(max(ends), min((point.start for point in points if point.start > request.limit), default=None))
        return NotCovered(request.limit)
    return max(covering, key=lambda point: (point.precedence, point.start, point.snapshot.time))


def _around(goal: int, parts: dict[Target, list[Point]], limit: int | None) -> dict[Target, Choice]:
    def nearest(point: Point) -> Choice:
        time = min(max(goal, point.start), point.end)
        return Choice(point, time, time if time < point.end or time == limit else None)

    def rank(choice: Choice) -> tuple[int, ...]:
        return -abs(choice.time - goal), choice.point.precedence, choice.point.start, choice.point.snapshot.time

    return {part: max(map(nearest, points), key=rank) for part, points in parts.items()}


def _spread(choices: dict[Target, Choice]) -> int:
    times = [choice.time for choice in choices.values()]
    return max(times, default=0) - min(times, default=0)


def _reach(points: list[Point], limit: int | None) -> int:
    return limit if limit and any(point.end >= limit for point in points) else _freshest(points).end


def match(parts: dict[Target, list[Point]], limit: int | None) -> dict[Target, Choice]:
    """Brings all parts as close as possible to the last moment that each of them reaches. No point starts after `limit`."""
    ends = {part: _reach(points, limit) for part, points in parts.items()}
    newest = max(ends.values(), default=0)
    recent = {part: points for part, points in parts.items() if limit is not None or ends[part] >= newest - LONGEST_REWIND}
    late = _around(min((ends[part] for part in recent), default=0), recent, limit)
    # If a part has nothing near that moment, the others may be able to follow it back.
    early = _around(min((choice.time for choice in late.values()), default=0), recent, limit)
    return _around(newest, parts, limit) | min(late, early, key=_spread)
