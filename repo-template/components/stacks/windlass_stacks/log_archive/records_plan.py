"""Makes lines of a chunk of the records that Docker's driver json-file writes. No I/O."""

import json
from collections.abc import Mapping
from typing import NamedTuple

from .lines_plan import CUT, KNOWN_START, Line
from .needles_plan import Needles

STREAMS = ("stdout", "stderr")
MARKERS = {stream: f'"stream":"{stream}"'.encode() for stream in STREAMS}


class Record(NamedTuple):
    # Empty for the line that tells how a detached run has ended.
    stream: str
    time: str
    text: str

    @property
    def is_last(self) -> bool:
        return self.text.endswith("\n") or not self.stream


def decode(raw: bytes) -> Record | None:
    """A power cut can leave half of a record."""
    try:
        record = json.loads(raw.decode(errors="replace"))
        return Record(record["stream"] if "stream" in record else "", str(record["time"]), str(record["log"]))
    except (ValueError, LookupError, TypeError):
        return None


def has_stream(chunk: bytes, stream: str) -> bool:
    return MARKERS[stream] in chunk


def has_cuts(chunk: bytes) -> bool:
    """Whether a record may be long enough to be a part of a line. Counting the parts would double the time of a search."""
    return any(chunk.find(b"\n", start, start + CUT // 2) < 0 for start in range(0, len(chunk), CUT // 2))


def trailing_parts(chunk: bytes, stream: str) -> tuple[list[Record], bool]:
    """The parts of the line that the stream leaves unfinished, and whether the chunk has the end of the line before."""
    parts: list[Record] = []
    start = len(chunk)
    while (position := chunk.rfind(MARKERS[stream], 0, start)) >= 0:
        start, end = chunk.rfind(b"\n", 0, position) + 1, chunk.find(b"\n", position) + 1 or len(chunk)
        if (record := decode(chunk[start:end])) and record.stream == stream:
            if record.is_last:
                return parts[::-1], True
            parts.append(record)
    return parts[::-1], False


def lines(chunk: bytes, needles: Needles, starts: Mapping[str, Line]) -> tuple[list[Line], dict[str, Line]]:
    """The finished lines that may have one of the needles, and each stream's unfinished line. `starts` has those before."""
    candidates = needles.records(chunk)
    chosen, found, unfinished = {*candidates}, [], dict(starts)
    for raw in chunk.split(b"\n") if starts or has_cuts(chunk) else candidates:
        is_needed = raw in chosen or len(raw) >= CUT or (unfinished and any(has_stream(raw, stream) for stream in unfinished))
        if not is_needed or not (record := decode(raw)):
            continue
        start = unfinished.pop(record.stream, KNOWN_START)
        line = start.extended(record.time, record.text.rstrip("\r\n") if record.is_last else record.text)
        if not record.is_last:
            unfinished[record.stream] = line
        elif raw in chosen or line.lacks_start or needles.may_be_in(line.text):
            found.append(line)
    return found, unfinished
