"""The task `logs`: merges the nodes' lines by time, and reports what is missing."""

import heapq
import json
import sys
import threading
from collections import deque
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import asdict, dataclass, field

from windlass_lib.docker import Json

from ..builds import peers as build_peers
from ..definitions import load, node
from ..errors import StepError
from ..masks_plan import Masks
from ..one_off import containers as one_off
from ..status import log_plan, logs
from . import search, search_plan
from .quota_plan import Gap
from .search_plan import Entry, Origin, Query, Versions


@dataclass
class NodeLog:
    name: str
    messages: Iterator[Json]
    gaps: list[tuple[str, Gap]] = field(default_factory=list)
    is_broken: bool = False

    def entries(self) -> Iterator[Entry]:
        """Up to the end of the history. A second call continues with the followed lines."""
        try:
            for message in self.messages:
                if "end" in message:
                    return
                yield from (Entry(time, Origin(*origin), text) for time, origin, text in message["entries"])
        except (StepError, OSError) as error:
            self.is_broken = True
            _warn(f"the lines of {self.name} are missing: {error}")


def _warn(text: str) -> None:
    sys.stdout.flush()
    print(f"warning: {text}", file=sys.stderr, flush=True)


def _from_peer(name: str, query: Query) -> Iterator[Json]:
    with build_peers.request(name, {"verb": "logs", "query": asdict(query)}, lambda _text: None) as (first, stream):
        yield first
        while (line := stream.readline()).endswith(b"\n"):
            if "error" in (message := json.loads(line)):
                raise StepError(message["error"])
            yield message
        raise ConnectionResetError("it was closed early")


def _masked_again(entries: Iterable[Entry], query: Query, masks: Masks) -> Iterator[Entry]:
    """For the lines that another node or an earlier release has masked, which may know other secrets."""
    return filter(query.accepts, (entry._replace(text=masks.shown(entry.text)) for entry in entries))


def _entries(log: NodeLog, query: Query, masks: Masks) -> Iterator[Entry]:
    return log.entries() if log.name == node().name else _masked_again(log.entries(), query, masks)


def _begun(name: str, query: Query) -> NodeLog:
    """All nodes search at the same time, once each has been asked."""
    messages = search.messages(query) if name == node().name else _from_peer(name, query)
    try:
        gaps = [(service, Gap(**gap)) for service, gap in next(messages)["gaps"]]
    except (StepError, OSError) as error:
        _warn(f"the lines of {name} are missing: {error}")
        return NodeLog(name, iter(()), is_broken=True)
    return NodeLog(name, messages, gaps)


def _kept(query: Query, masks: Masks) -> list[Entry]:
    """The swarm's excerpts also cover a lost node, and a service with its own `logging`."""
    found = set()
    with suppress(StepError):
        for log in logs.kept(query.stack, query.service):
            origin = Origin(log_plan.origin_of(log), "")
            found |= {Entry(search_plan.parse_time(time), origin, text) for time, text in log["lines"]}
    return sorted(_masked_again(found, query, masks))


@dataclass
class Printer:
    versions: Versions = field(default_factory=Versions)
    first: int | None = None
    count: int = 0
    lock: threading.Lock = field(default_factory=threading.Lock)

    def show(self, entries: Iterable[Entry], is_live: bool = False) -> None:
        for entry in entries:
            prefix = f"{search_plan.format_time(entry.time)} {search_plan.label(entry.origin)} |"
            with self.lock:
                self.first, self.count = self.first or entry.time, self.count + 1
                if mark := self.versions.change(entry.origin):
                    print(prefix, mark)
                print(prefix, entry.text, flush=is_live)
        sys.stdout.flush()


def show(query: Query, only_here: bool) -> None:
    masks = search.masks_of(query)
    names = [node().name] if only_here else node().members
    with ThreadPoolExecutor(len(names)) as pool:
        nodes = list(pool.map(lambda name: _begun(name, query), names))
    sources = [*(_entries(log, query, masks) for log in nodes), [] if only_here else _kept(query, masks)]
    entries = search_plan.without_copies(heapq.merge(*sources, key=lambda entry: entry.time))
    printer = Printer()
    printer.show(deque(entries, query.tail) if query.tail else entries)
    _report_gaps(nodes, printer.first if printer.first and printer.count == query.tail else query.since, query.until)
    if not printer.count:
        # A removed service or stack may still have logs, so its name is judged only now.
        stack = load(query.stack)
        if query.service != one_off.SERVICE and not (query.service == search.DATABASE and stack.database):
            stack.select(query.service)
        is_narrowed = query.is_filtered or query.since or query.until != search_plan.NEVER
        print("No line matches." if is_narrowed else "Nothing was logged.", file=sys.stderr, flush=True)
    if query.follow:
        live = [_entries(log, query, masks) for log in nodes if not log.is_broken]
        followers = [threading.Thread(target=printer.show, args=(entries, True), daemon=True) for entries in live]
        for follower in followers:
            follower.start()
        for follower in followers:
            follower.join()


def _report_gaps(nodes: list[NodeLog], since: int, until: int) -> None:
    for log in nodes:
        for service, gap in (entry for entry in log.gaps if entry[1].end >= since and entry[1].start <= until):
            start, end = map(search_plan.format_time, (gap.start, gap.end))
            _warn(f"lines of {service}@{log.name} from {start} to {end} were dropped, because {gap.reason()}")
