"""Times, counts and sizes, in file names and for people."""

from datetime import UTC, datetime

from windlass_lib.errors import Failure

STAMP = r"2[0-9]{7}T[0-9]{6}Z"


def stamp(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).strftime("%Y%m%dT%H%M%SZ")


def moment(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%d %H:%M:%S UTC")


def parse_time(text: str) -> int:
    try:
        parsed = datetime.fromisoformat(text.strip().removesuffix(" UTC"))
    except ValueError:
        raise Failure(f"{text!r} is not a time. Write `2026-03-01 14:30:00` for UTC, or add an offset such as +01:00") from None
    return int(parsed.replace(tzinfo=parsed.tzinfo or UTC).timestamp())


def counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"


def size(count: int) -> str:
    for unit, scale in (("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)):
        if count >= scale:
            return f"{count / scale:.1f} {unit}"
    return f"{count} B"
