"""Searches one node's logs, for this node or another."""

import heapq
import json
import queue
import subprocess
import threading
import time
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import asdict, replace
from functools import partial
from itertools import islice

from windlass_lib.docker import Json

from ..definitions import load, node, stack_names
from ..errors import StepError
from ..swarm import events
from . import archive, files, search_plan
from .archive import Container
from .search_plan import NEVER, SECOND, Entry, Origin, Query, Segment

# Stands for the cluster's database server, as the host name does.
DATABASE = "db"
BATCH = 500


def messages(query: Query) -> Iterator[Json]:
    """First the gaps, then batches of entries, then `end`. With `follow`, further batches never end."""
    now = time.time_ns()
    found: list[Container] = []
    # The archive can be read while Docker is down.
    with suppress(StepError, OSError):
        found = archive.catch_up()
    folders = (archive.ROOT / query.stack).glob(query.service or "*")
    yield {"gaps": [[folder.name, asdict(gap)] for folder in folders for gap in archive.gaps(folder)]}
    entries = iter(_history(replace(query, until=now) if query.follow else query, found))
    while batch := list(islice(entries, BATCH)):
        yield {"entries": batch}
    yield {"end": True}
    if query.follow:
        yield from _follow(replace(query, since=now + 1, tail=0))


def _is_wanted(container: Container, query: Query) -> bool:
    return container.stack == query.stack and query.service in ("", container.service)


def _history(query: Query, found: list[Container]) -> Iterable[Entry]:
    past = replace(query, follow=False)
    sources: list[Iterable[Entry]] = [_archived(past), _from_journal(past)]
    sources += [_from_docker(other, past) for other in found if _is_wanted(other, query) and not other.is_archived()]
    entries = heapq.merge(*sources, key=lambda entry: entry.time)
    return deque(entries, query.tail) if query.tail else entries


def _archived(query: Query) -> Iterable[Entry]:
    segments, is_reversed = [], bool(query.tail)
    for file in archive.stored(query.stack, query.service):
        # The kernel's clock for files is coarser than Docker's.
        if (end := file.modified + SECOND) >= query.since:
            read = partial(files.read, file.path, archive.origin_of(file), query, is_reversed)
            start = 0 if is_reversed and query.until == NEVER else files.first_time(file.path) - SECOND
            if start <= query.until:
                segments.append(Segment(end if is_reversed else start, read))
    entries = search_plan.merged(segments, is_reversed)
    return list(islice(entries, query.tail))[::-1] if is_reversed else entries


def _output(command: list[str]) -> Iterator[str]:
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        try:
            yield from (line.decode(errors="replace").rstrip("\r\n") for line in process.stdout or ())
        finally:
            process.kill()


def _from_docker(container: Container, query: Query) -> Iterator[Entry]:
    """Docker reads most drivers' logs, for as long as the container exists."""
    command = ["docker", "logs", "--timestamps", f"--since={query.since // SECOND}"]
    command += ["--follow"] if query.follow else []
    command += [f"--tail={query.tail}"] if query.tail and not query.is_filtered and query.until == NEVER else []
    with suppress(StepError):
        origin = container.origin()
        for line in _output([*command, container.id]):
            moment, _, text = line.partition(" ")
            # Docker's own errors have no time.
            with suppress(ValueError):
                if query.accepts(entry := Entry(search_plan.parse_time(moment), origin, text)):
                    yield entry


def _from_journal(query: Query) -> Iterator[Entry]:
    """The log of this node's database server, if the query names it."""
    if query.service != DATABASE or query.stack not in stack_names() or not (stack := load(query.stack)).database:
        return
    unit = "windlass-patroni" if stack.services[0].postgresql else "mariadb"
    command = ["journalctl", "--quiet", "--all", "--output=json", "--output-fields=MESSAGE", f"--unit={unit}"]
    command += [f"--since=@{query.since // SECOND}", *(["--follow", "--no-tail"] if query.follow else [])]
    for line in _output(command):
        with suppress(ValueError, KeyError):
            record = json.loads(line)
            text = record["MESSAGE"] if isinstance(record["MESSAGE"], str) else bytes(record["MESSAGE"]).decode(errors="replace")
            if query.accepts(entry := Entry(int(record["__REALTIME_TIMESTAMP"]) * 1000, Origin(DATABASE, node().name), text)):
                yield entry


def _follow(query: Query) -> Iterator[Json]:
    """An empty batch tells that the node is alive, and fails once nobody listens."""
    arrived: queue.Queue[Entry] = queue.Queue(BATCH)

    def forward(entries: Iterator[Entry]) -> None:
        for entry in entries:
            arrived.put(entry)

    def watch_containers() -> None:
        known: set[str] = set()
        while True:
            with suppress(StepError, OSError):
                present = [container for container in archive.containers() if _is_wanted(container, query)]
                # `docker logs` would end at once for a container that has yet to start.
                for container in (container for container in present if container.id not in known and container.has_started):
                    known.add(container.id)
                    threading.Thread(target=forward, args=(_from_docker(container, query),), daemon=True).start()
            events.wait(2)

    threading.Thread(target=watch_containers, daemon=True).start()
    threading.Thread(target=forward, args=(_from_journal(query),), daemon=True).start()
    while True:
        batch = []
        with suppress(queue.Empty):
            batch.append(arrived.get(timeout=5))
            while len(batch) < BATCH:
                batch.append(arrived.get_nowait())
        yield {"entries": batch}
