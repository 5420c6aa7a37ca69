"""Joins the parts into which Docker and the journal cut a long line, so that it is masked and searched whole. No I/O."""

import re
from collections.abc import Iterable, Iterator, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

# Bytes. Docker cuts a line at each multiple.
CUT = 16 * 1024
# Bytes. A program can print without ever ending its line, so a longer line is shown in pieces.
LONGEST = 1 << 20
# These characters end a credential.
SEPARATOR = re.compile(r"[\s,;&]")


class Part(NamedTuple):
    # Standard output and standard error interleave.
    stream: str
    # In ISO 8601. A line has the time of its first part.
    time: str
    data: bytes
    is_last: bool


class Line(NamedTuple):
    time: str
    text: str
    # Whether the line may go on beyond that end of the text.
    lacks_start: bool = False
    lacks_end: bool = False

    def extended(self, time: str, text: str) -> "Line":
        return Line(self.time or time, self.text + text, self.lacks_start)


# What precedes a stream's first part, whose line may have begun in a part that is lost.
UNKNOWN_START = Line("", "", lacks_start=True)
KNOWN_START = Line("", "")


def broken_off(line: Line) -> tuple[Line, Line]:
    """A piece of an overlong line, and the start of the next piece. Only the end of the line decides where they meet."""
    start = max(len(line.text) - CUT // 2, 0)
    end = found.end() if (found := SEPARATOR.search(line.text, start)) else start
    return line._replace(text=line.text[:end], lacks_end=True), Line(line.time, line.text[end:], lacks_start=True)


def joined(parts: Iterable[Part]) -> Iterator[Line]:
    """Yields each line as soon as it is complete, and the incomplete lines at the end."""
    starts: dict[str, Line] = {}
    # Bytes, because a cut can divide a character.
    pending: dict[str, tuple[str, bytes]] = {}
    for part in parts:
        time, data = pending.pop(part.stream, (part.time, b""))
        if not part.is_last and len(data) < LONGEST:
            pending[part.stream] = time, data + part.data
            continue
        line = starts.get(part.stream, UNKNOWN_START).extended(time, (data + part.data).decode(errors="replace").rstrip("\r\n"))
        line, starts[part.stream] = (line, KNOWN_START) if part.is_last else broken_off(line)
        yield line
    for stream in sorted({*starts, *pending}):
        time, data = pending.get(stream, ("", b""))
        if (line := starts.get(stream, UNKNOWN_START).extended(time, data.decode(errors="replace"))).text:
            yield line._replace(lacks_end=True)


def part_of_message(stream: str, message: bytes) -> Part:
    """Reads a message of Docker's API, which begins with its time."""
    time, _, data = message.partition(b" ")
    # With a terminal, all parts arrive as one message, and each has the time before it.
    data = data.replace(time + b" ", b"") if stream == "terminal" and len(data) > CUT else data
    # Some drivers omit the line break after a line's last part.
    return Part(stream, time.decode(errors="replace"), data, data.endswith(b"\n") or len(data) < CUT)


def part_of_journal(record: Mapping[str, Any]) -> Part:
    """Reads a record of `journalctl --output=json`, which writes a message with control characters as a list of bytes."""
    time = datetime.fromtimestamp(0, UTC) + timedelta(microseconds=int(record["__REALTIME_TIMESTAMP"]))
    data = record["MESSAGE"].encode() if isinstance(record["MESSAGE"], str) else bytes(record["MESSAGE"])
    return Part(record.get("_TRANSPORT", ""), time.isoformat(), data, record.get("_LINE_BREAK") != "line-max")
