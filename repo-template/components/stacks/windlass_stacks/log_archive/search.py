"""Searches one node's logs, for this node or another."""

import heapq
import http.client
import json
import queue
import subprocess
import threading
import time
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import asdict, replace
from functools import partial
from itertools import islice

from windlass_lib.docker import Json

from ..definitions import load, node, secret_names, stack_names
from ..errors import StepError
from ..masks_plan import Masks
from ..swarm import events
from . import archive, docker_logs, files, lines_plan, search_plan
from .archive import Container
from .lines_plan import Part
from .quota_plan import LogFile
from .search_plan import NEVER, SECOND, Entry, Origin, Query, Segment

# Stands for the cluster's database server, as the host name does.
DATABASE = "db"
BATCH = 500
BATCH_CHARACTERS = 1 << 20


def masks_of(query: Query) -> Masks:
    return archive.masks(query.stack, secret_names(query.stack))


def messages(query: Query) -> Iterator[Json]:
    """First the gaps, then batches of masked entries, then `end`. With `follow`, further batches never end."""
    now = time.time_ns()
    found: list[Container] = []
    # The archive can be read while Docker is down.
    with suppress(StepError, OSError):
        found = archive.catch_up()
    folders = (archive.ROOT / query.stack).glob(query.service or "*")
    yield {"gaps": [[folder.name, asdict(gap)] for folder in folders for gap in archive.gaps(folder)]}
    for batch in _batches(_history(replace(query, until=now) if query.follow else query, found)):
        yield {"entries": batch}
    yield {"end": True}
    if query.follow:
        yield from _follow(replace(query, since=now + 1, tail=0))


def _batches(entries: Iterable[Entry]) -> Iterator[list[Entry]]:
    batch, size = [], 0
    for entry in entries:
        batch.append(entry)
        size += len(entry.text)
        if len(batch) == BATCH or size > BATCH_CHARACTERS:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


def _is_wanted(container: Container, query: Query) -> bool:
    return container.stack == query.stack and query.service in ("", container.service)


def _history(query: Query, found: list[Container]) -> Iterable[Entry]:
    past, masks = replace(query, follow=False), masks_of(query)
    sources: list[Iterable[Entry]] = [_archived(past, masks), _from_journal(past, masks)]
    sources += [_from_docker(other, past, masks) for other in found if _is_wanted(other, query) and not other.is_archived()]
    entries = heapq.merge(*sources, key=lambda entry: entry.time)
    return deque(entries, query.tail) if query.tail else entries


def _archived(query: Query, masks: Masks) -> Iterable[Entry]:
    by_container: dict[str, list[LogFile]] = defaultdict(list)
    for file in archive.stored(query.stack, query.service):
        by_container[archive.container_of(file)].append(file)
    segments, is_reversed = [], bool(query.tail)
    for own in by_container.values():
        # The kernel's clock for files is coarser than Docker's.
        if len(own) > 1:
            own.sort(key=lambda file: (file.modified, files.first_time(file.path)))
        paths = [file.path for file in own]
        for number, file in enumerate(own):
            if (end := file.modified + SECOND) >= query.since:
                origin, is_newest = archive.origin_of(file), file is own[-1]
                read = partial(files.read, file.path, origin, query, is_reversed, masks, paths[:number], is_newest)
                start = 0 if is_reversed and query.until == NEVER else files.first_time(file.path) - SECOND
                if start <= query.until:
                    segments.append(Segment(end if is_reversed else start, read))
    entries = search_plan.merged(segments, is_reversed)
    return list(islice(entries, query.tail))[::-1] if is_reversed else entries


def _from_docker(container: Container, query: Query, masks: Masks) -> Iterator[Entry]:
    """Docker reads most drivers' logs, for as long as the container exists."""
    tail = query.tail if not query.is_filtered and query.until == NEVER else 0
    with suppress(StepError, OSError, http.client.HTTPException):
        lines = docker_logs.of_container(container.id, query.since // SECOND, tail, query.follow)
        yield from query.select(lines, container.origin(), masks)


def _from_journal(query: Query, masks: Masks) -> Iterator[Entry]:
    """The log of this node's database server, if the query names it."""
    if query.service != DATABASE or query.stack not in stack_names() or not (stack := load(query.stack)).database:
        return
    unit = "windlass-patroni" if stack.services[0].postgresql else "mariadb"
    yield from query.select(lines_plan.joined(_journal_parts(unit, query)), Origin(DATABASE, node().name), masks)


def _journal_parts(unit: str, query: Query) -> Iterator[Part]:
    command = [
        "journalctl",
        "--quiet",
        "--all",
        "--output=json",
        "--output-fields=MESSAGE,_LINE_BREAK,_TRANSPORT",
        f"--unit={unit}",
    ]
    command += [f"--since=@{query.since // SECOND}", *(["--follow", "--no-tail"] if query.follow else [])]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            for line in process.stdout or ():
                with suppress(ValueError, KeyError):
                    yield lines_plan.part_of_journal(json.loads(line))
        finally:
            process.kill()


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
                # The log would end at once for a container that has yet to start.
                for container in (container for container in present if container.id not in known and container.has_started):
                    known.add(container.id)
                    # A new container may have new secrets.
                    entries = _from_docker(container, query, masks_of(query))
                    threading.Thread(target=forward, args=(entries,), daemon=True).start()
            events.wait(2)

    threading.Thread(target=watch_containers, daemon=True).start()
    threading.Thread(target=forward, args=(_from_journal(query, masks_of(query)),), daemon=True).start()
    while True:
        batch = []
        with suppress(queue.Empty):
            batch.append(arrived.get(timeout=5))
            while len(batch) < BATCH:
                batch.append(arrived.get_nowait())
        yield {"entries": batch}
