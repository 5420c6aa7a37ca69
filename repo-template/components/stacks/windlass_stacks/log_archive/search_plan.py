"""Chooses, merges and formats log lines. No I/O. Times are nanoseconds since 1970."""

import heapq
import re
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cached_property
from itertools import count
from typing import NamedTuple

from ..masks_plan import Masks, folded
from .lines_plan import Line

SECOND = 10**9
NEVER = 2**63
FRACTION = re.compile(r"[.,](\d+)")
PROBE_AGENTS = r"(?:haproxy|windlass)-check|\"windlass\"|\(windlass\)"


class Origin(NamedTuple):
    """The container that wrote a line."""

    service: str
    # Empty for a log that the swarm has kept.
    node: str
    version: str = ""
    created: int = 0


class Entry(NamedTuple):
    time: int
    origin: Origin
    text: str


@dataclass(frozen=True)
class Query:
    stack: str
    service: str = ""
    since: int = 0
    until: int = NEVER
    # A masked line must have one of these, in any case.
    texts: list[str] = field(default_factory=list)
    # The health paths, if probes are hidden.
    probe_paths: list[str] | None = None
    # 0 for all lines.
    tail: int = 0
    follow: bool = False

    @property
    def is_filtered(self) -> bool:
        return bool(self.texts) or self.probe_paths is not None

    @cached_property
    def _folded_texts(self) -> list[str]:
        return [folded(text) for text in self.texts]

    @cached_property
    def _probes(self) -> re.Pattern[str]:
        # Many frameworks log no user agent. Visitors request `/` too.
        paths = [rf"(?<![\w/]){re.escape(path)}(?![\w/.-])" for path in self.probe_paths or [] if path != "/"]
        return re.compile("|".join([PROBE_AGENTS, *paths]))

    def accepts(self, entry: Entry) -> bool:
        if not self.since <= entry.time <= self.until:
            return False
        if self.texts and not any(map(folded(entry.text).__contains__, self._folded_texts)):
            return False
        return self.probe_paths is None or not self._probes.search(entry.text)

    def select(self, lines: Iterable[Line], origin: Origin, masks: Masks) -> Iterator[Entry]:
        """Masks each line before it is searched, so that a search reveals nothing about a secret."""
        for line in lines:
            # Docker's own errors have no time.
            with suppress(ValueError):
                if self.since <= (moment := parse_time(line.time)) <= self.until:
                    entry = Entry(moment, origin, masks.shown(line.text, line.lacks_start, line.lacks_end))
                    if self.accepts(entry):
                        yield entry


def parse_time(text: str) -> int:
    """Reads ISO 8601, by default in UTC. Raises ValueError for anything else."""
    moment = datetime.fromisoformat(text)
    seconds = int(moment.replace(microsecond=0, tzinfo=moment.tzinfo or UTC).timestamp())
    fraction = FRACTION.search(text)
    return seconds * SECOND + (int(fraction[1][:9].ljust(9, "0")) if fraction else 0)


def format_time(moment: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(moment // SECOND))


@dataclass(frozen=True)
class Segment:
    """A file that is opened only when the merge reaches `bound`, the time before any of its entries."""

    bound: int
    read: Callable[[], Iterator[Entry]]


def merged(segments: Sequence[Segment], is_reversed: bool) -> Iterator[Entry]:
    """Only overlapping segments are open at once. A cron job can leave thousands."""
    sign, order = -1 if is_reversed else 1, count()
    waiting = sorted(segments, key=lambda segment: -sign * segment.bound)
    heads: list[tuple[int, int, Entry, Iterator[Entry]]] = []

    def advance(entries: Iterator[Entry]) -> None:
        if entry := next(entries, None):
            heapq.heappush(heads, (sign * entry.time, next(order), entry, entries))

    while waiting or heads:
        if waiting and (not heads or sign * waiting[-1].bound <= heads[0][0]):
            advance(waiting.pop().read())
        else:
            _, _, entry, entries = heapq.heappop(heads)
            yield entry
            advance(entries)


def without_copies(entries: Iterable[Entry]) -> Iterator[Entry]:
    """Drops the swarm's copy of a line that a node has just delivered."""
    last = None
    for entry in entries:
        if entry.origin.node:
            last = (entry.time, entry.origin.service)
        elif last == (entry.time, entry.origin.service):
            continue
        yield entry


@dataclass
class Versions:
    """Notices a new version at the first line of its container. The old container may still write afterwards."""

    newest: dict[tuple[str, str], Origin] = field(default_factory=dict)

    def change(self, origin: Origin) -> str | None:
        known = self.newest.get((origin.service, origin.node))
        if not origin.version or (known and known.created >= origin.created):
            return None
        self.newest[origin.service, origin.node] = origin
        return f"--- version {origin.version} replaces {known.version} ---" if known and known.version != origin.version else None


def label(origin: Origin) -> str:
    return f"{origin.service}@{origin.node}" if origin.node else origin.service
