"""Chooses, merges and formats log lines. No I/O. Times are nanoseconds since 1970."""

import heapq
import json
import re
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cached_property
from itertools import count
from typing import NamedTuple

SECOND = 10**9
NEVER = 2**63
FRACTION = re.compile(r"[.,](\d+)")
PROBE_AGENTS = r"(?:haproxy|windlass)-check|\"windlass\"|\(windlass\)"
# Docker writes these as escapes, and Python does not.
HTML_ESCAPES = {ord(character): f"\\u{ord(character):04x}" for character in "<>&\u2028\u2029"}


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
    # A line must have one of these, in any case.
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
    def needles(self) -> set[bytes]:
        """The texts as Docker's files have them. Bytes can be lowered only in ASCII, so other letters get their usual cases."""
        cased = {variant for text in self.texts for variant in (text, text.lower(), text.upper(), text.title())}
        return {json.dumps(text, ensure_ascii=False)[1:-1].translate(HTML_ESCAPES).encode().lower() for text in cased}

    @cached_property
    def _probes(self) -> re.Pattern[str]:
        # Many frameworks log no user agent. Visitors request `/` too.
        paths = [rf"(?<![\w/]){re.escape(path)}(?![\w/.-])" for path in self.probe_paths or [] if path != "/"]
        return re.compile("|".join([PROBE_AGENTS, *paths]))

    def accepts(self, entry: Entry) -> bool:
        if not self.since <= entry.time <= self.until:
            return False
        if self.texts and not any(text.lower() in entry.text.lower() for text in self.texts):
            return False
        return self.probe_paths is None or not self._probes.search(entry.text)


def parse_time(text: str) -> int:
    """Reads ISO 8601, by default in UTC. Raises ValueError for anything else."""
    moment = datetime.fromisoformat(text)
    seconds = int(moment.replace(microsecond=0, tzinfo=moment.tzinfo or UTC).timestamp())
    fraction = FRACTION.search(text)
    return seconds * SECOND + (int(fraction[1][:9].ljust(9, "0")) if fraction else 0)


def format_time(moment: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(moment // SECOND))


def decode(line: bytes, origin: Origin) -> Entry | None:
    """Reads a line of the driver json-file. A power cut can leave half of one."""
    try:
        record = json.loads(line.decode(errors="replace"))
        return Entry(parse_time(record["time"]), origin, record["log"].rstrip("\r\n"))
    except (ValueError, LookupError, TypeError):
        return None


def candidates(chunk: bytes, needles: set[bytes]) -> list[bytes]:
    """The lines that have one of the needles. Searching the whole chunk is many times faster than decoding each line."""
    if not needles:
        return chunk.splitlines()
    lowered, spans = chunk.lower(), set()
    for needle in needles:
        position = lowered.find(needle)
        while 0 <= position < len(chunk):
            end = lowered.find(b"\n", position) + 1 or len(chunk)
            spans.add((lowered.rfind(b"\n", 0, position) + 1, end))
            position = lowered.find(needle, end)
    return [chunk[start:end] for start, end in sorted(spans)]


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
