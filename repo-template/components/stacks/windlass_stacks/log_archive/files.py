"""Reads the files of Docker's driver json-file in chunks, from either end.

A line that Docker has cut is read at its last part. Each chunk looks back for the earlier parts, also in earlier files.
"""

import heapq
import os
from collections.abc import Iterator, Sequence
from contextlib import suppress

from ..masks_plan import Masks
from . import lines_plan, needles_plan, records_plan, search_plan
from .lines_plan import KNOWN_START, UNKNOWN_START, Line
from .needles_plan import Needles
from .records_plan import STREAMS, Record
from .search_plan import Entry, Origin, Query

CHUNK = 256 * 1024
NO_SECRETS = Masks({})


def first_time(path: str) -> int:
    """0 if the first line cannot be read."""
    with suppress(FileNotFoundError), open(path, "rb") as file:
        return _time_of(file.readline(CHUNK)) or 0
    return 0


def _time_of(raw: bytes) -> int | None:
    with suppress(ValueError):
        if record := records_plan.decode(raw):
            return search_plan.parse_time(record.time)
    return None


def _count_chunks(path: str) -> int:
    # The quota may delete a file at any time.
    with suppress(FileNotFoundError):
        return -(-os.stat(path).st_size // CHUNK)
    return 0


def _chunk(path: str, index: int) -> bytes:
    """The records that begin in that stretch of the file."""
    with suppress(FileNotFoundError), open(path, "rb") as file:
        if index:
            file.seek(index * CHUNK - 1)
            file.readline(CHUNK + 1)
        data = file.read(max((index + 1) * CHUNK - file.tell(), 0))
        return data if not data or data.endswith(b"\n") else data + file.readline(lines_plan.LONGEST)
    return b""


def _ends_piece(index: int, parts: Sequence[Record], has_start: bool) -> bool:
    """Whether a line that fills this chunk is broken off at its end. Both directions must agree, so the place decides."""
    is_at_limit = (index + 1) * CHUNK % lines_plan.LONGEST == 0
    return is_at_limit and not has_start and sum(len(part.text) for part in parts) >= lines_plan.CUT


def _unfinished(paths: Sequence[str], index: int, stream: str) -> Line:
    """What the stream has printed of its current line before that chunk of the last file."""
    parts: list[Record] = []

    def begun_with(start: Line) -> Line:
        return start.extended(parts[0].time, "".join(part.text for part in parts)) if parts else start

    for age, path in enumerate(reversed(paths)):
        for number in reversed(range(_count_chunks(path) if age else index)):
            earlier, has_start = records_plan.trailing_parts(_chunk(path, number), stream)
            if _ends_piece(number, earlier, has_start):
                whole = Line(earlier[0].time, "".join(part.text for part in earlier))
                return begun_with(lines_plan.broken_off(whole)[1])
            parts[:0] = earlier
            if has_start:
                # A flood can cost the file between two others.
                return begun_with(UNKNOWN_START if age else KNOWN_START)
    return begun_with(UNKNOWN_START)


def _is_outside(chunk: bytes, query: Query) -> bool:
    first, last = _time_of(chunk[: chunk.find(b"\n")]), _time_of(chunk[chunk.rfind(b"\n", 0, -1) + 1 :])
    # Standard output and standard error can be slightly out of order.
    slack = search_plan.SECOND
    return bool((first and first - slack > query.until) or (last and last + slack < query.since))


def _lines(paths: Sequence[str], index: int, query: Query, needles: Needles) -> list[Line]:
    """The lines that end in that chunk of the last file, and that may have one of the needles."""
    chunk = _chunk(paths[-1], index)
    starts = {stream: _unfinished(paths, index, stream) for stream in STREAMS if records_plan.has_stream(chunk, stream)}
    starts = {stream: start for stream, start in starts.items() if start != KNOWN_START}
    # The last part of a line has the time of the first, which may be much earlier.
    if _is_outside(chunk, query) and not records_plan.has_cuts(chunk) and not any(start.text for start in starts.values()):
        return []
    lines, unfinished = records_plan.lines(chunk, needles, starts)
    for stream, line in unfinished.items():
        if _ends_piece(index, *records_plan.trailing_parts(chunk, stream)):
            lines.append(lines_plan.broken_off(line)[0])
    return lines


def read(
    path: str,
    origin: Origin,
    query: Query,
    is_reversed: bool,
    masks: Masks = NO_SECRETS,
    earlier: Sequence[str] = (),
    is_newest: bool = True,
) -> Iterator[Entry]:
    """The masked entries that the query accepts. `earlier` has the container's other files before this one, in their order."""
    paths, chunks = [*earlier, path], range(_count_chunks(path))
    needles = needles_plan.needles(tuple(query.texts), masks)
    step = -1 if is_reversed else 1
    # Many programs never use one of the streams, so this search is limited.
    ends = [_unfinished(paths[-2:], len(chunks), stream)._replace(lacks_end=True) for stream in STREAMS if is_newest]
    unfinished = sorted(query.select((line for line in ends if line.text), origin, masks), reverse=is_reversed)
    finished = (line for index in chunks[::step] for line in _lines(paths, index, query, needles)[::step])
    entries = query.select(finished, origin, masks)
    return heapq.merge(entries, unfinished, key=lambda entry: entry.time, reverse=is_reversed) if unfinished else entries
