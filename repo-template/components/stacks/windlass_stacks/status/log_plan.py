"""Finds the line of a log that names the cause. A program reports it early, and then logs its shutdown. No I/O."""

import re
from bisect import bisect_left
from collections import Counter
from collections.abc import Collection, Sequence
from datetime import datetime, timedelta

from windlass_lib.docker import Json

# Time and text.
Line = tuple[str, str]

# An older error did not end the container.
LAST_MOMENTS = timedelta(seconds=30)
# An older error did not fail the requests of a soak.
SOAK = timedelta(minutes=2)
# The limits of the build logs of one stack.
KEPT_BUILDS = 20
BUILD_AGE = timedelta(days=90)
# What an error may quote of a visitor's request: its query, and segments of its path that look like tokens.
QUERY = re.compile(r"(?<=[\w/])\?[^\s\"']+")
TOKEN = re.compile(r"(?<=/)(?=[\w.=-]*\d)[\w.=-]{16,}")
NOISE = re.compile(
    r"^.{0,60}?(\b(WARN|WARNING|INFO|DEBUG|NOTICE)\b|(?i:warning:|deprecated:|\[(warn|warning|info|note|notice|[wi])\]))"
    r"|level\"?[=:] ?\"?(warn|info|debug)|HTTP/[\d.]+\" \d|^\s+(at|from|File|raise|throw) "
)
# The first pattern that any line matches decides.
ERRORS = (
    re.compile(
        # Uncaught exceptions of Python, Node and Java; of Ruby; then PHP, Go, Rust, .NET and servers.
        r"^[\w.$]*(Error|Exception)( \[\w+\])?: |^Exception in thread \""
        r"|:in [`'].*\([A-Z][\w:]+\)$"
        r"|(Fatal|Parse) error: |SQLSTATE\[|^panic: | panicked at |^Unhandled exception"
        r"|\b(FATAL|PANIC|CRITICAL)\b|(?i:\bfatal( error)?:|\[(emerg|crit|f)\]|level\"?[=:] ?\"?(fatal|panic))"
    ),
    re.compile(r"\bERR(OR)?\b|\w(Error|Exception)\b|(?i:\berror:|\[(error|e)\]|level\"?[=:] ?\"?error)"),
    re.compile(r"(?i)\b(error|cannot|can't|could not|unable to|failed|denied|refused|not found|no such|invalid|missing)\b"),
)
# What programs print after their message: details, their usage, and that they exit.
AFTERWORD = re.compile(r"(?i)\s|(usage|try|see|exiting|exit status|aborting)\b|\w+:$|\W+$")
PYTHON_TRACEBACK = "Traceback (most recent call last):"
PYTHON_EXCEPTION = re.compile(r"([a-zA-Z_]\w*\.)*[A-Z]\w*[a-z]\w*(: |$)")
JAVA_CAUSE = "Caused by: "
# It passes every error on as a notice.
PHP_FPM = "PHP message: "


def origin_of(kept: Json) -> str:
    """The label of a kept log's lines. A build belongs to all services with its image, so it is named after none."""
    return "build" if kept.get("build") else str(kept["service"])


def failures_of(kept: Sequence[Json], service: str) -> list[Json]:
    """Those of one service and of the stack's builds, or without a name all."""
    return [log for log in kept if log["failed"] and (service in ("", log["service"]) or log.get("build"))]


def without_requests(text: str) -> str:
    return TOKEN.sub("*", QUERY.sub("?…", text))


def rank(text: str) -> int:
    """Of an error's line; 0 for an exception."""
    if PYTHON_EXCEPTION.match(text):
        return 0
    return next((rank for rank, pattern in enumerate(ERRORS) if pattern.search(text)), len(ERRORS))


def last_error(lines: Sequence[Line], since: datetime) -> int | None:
    """The index of the last of the clearest errors."""
    start = sum(time < f"{since:%Y-%m-%dT%H:%M:%S}" for time, _ in lines)

    def error_from(index: int) -> int | None:
        offset = first_error(lines[index:])
        return None if offset is None else index + offset

    if (first := error_from(start)) is None:
        return None
    clearest = rank(lines[first][1])

    def is_past_the_last(index: int) -> bool:
        error = error_from(index)
        return error is None or rank(lines[error][1]) > clearest

    return error_from(bisect_left(range(len(lines)), True, start + 1, key=is_past_the_last) - 1)


def first_error(lines: Sequence[Line], has_ended: bool = False) -> int | None:
    """Its index."""
    start = _last_moments(lines) if has_ended and lines else 0
    texts = [text for _, text in lines]
    in_traceback, best = False, None
    for index, text in enumerate(texts[start:], start):
        # Python's exceptions may have any name.
        if in_traceback and PYTHON_EXCEPTION.match(text):
            return index
        in_traceback |= text.endswith(PYTHON_TRACEBACK)
        if NOISE.search(text.rpartition(PHP_FPM)[2]) or (in_traceback and text.startswith(" ")):
            continue
        rank = next((rank for rank, pattern in enumerate(ERRORS) if pattern.search(text)), None)
        if rank == 0:
            return _root_cause(texts, index)
        if rank and (not best or rank < best[0]):
            best = (rank, index)
    return _root_cause(texts, best[1]) if best else None


def exit_message(lines: Sequence[Line], stderr_times: Collection[str]) -> int | None:
    """The index of the line that tells why a program quit. Many a message has no word that marks it as an error."""
    error = first_error(lines, has_ended=True)
    if error is not None and (lines[error][0] in stderr_times or not _is_vague(lines[error][1])):
        return error
    recent = range(_last_moments(lines) if lines else 0, len(lines))
    plain = [index for index in recent if not NOISE.search(lines[index][1]) and not AFTERWORD.match(lines[index][1])]
    on_stderr = [index for index in recent if lines[index][0] in stderr_times]
    candidates = (sorted({*plain} & {*on_stderr}), [] if error is None else [error], plain, on_stderr)
    return next((found[-1] for found in candidates if found), None)


def _is_vague(text: str) -> bool:
    """Whether only an everyday word marks the line as an error, as in "0 failed"."""
    return [pattern for pattern in ERRORS if pattern.search(text)] == [ERRORS[-1]]


def _last_moments(lines: Sequence[Line]) -> int:
    since = f"{datetime.fromisoformat(lines[-1][0]) - LAST_MOMENTS:%Y-%m-%dT%H:%M:%S}"
    return next(index for index, (time, _) in enumerate(lines) if time >= since)


def _root_cause(texts: list[str], index: int) -> int:
    """Java prints the innermost exception last, and Rust its message below the place."""
    if texts[index].endswith(":") and index + 1 < len(texts):
        return index + 1
    is_in_message = True
    for later, text in enumerate(texts[index + 1 :], index + 1):
        if text.startswith(JAVA_CAUSE):
            index, is_in_message = later, True
        elif text[:1].isspace():
            is_in_message = False
        elif not is_in_message:
            break
    return index


def excerpt(lines: Sequence[Line], error: int | None, size: int) -> list[Line]:
    """The lines nearest to the error and to the end that fit into `size` bytes."""
    last = len(lines) - 1
    centre = last if error is None else error
    chosen = []
    for index in sorted(range(len(lines)), key=lambda index: min(abs(index - centre), 1 + 2 * (last - index))):
        # A line also takes room for its time or prefix.
        size -= len(lines[index][1].encode()) + 30
        if size < 0:
            break
        chosen.append(index)
    result, following = [], 0
    for index in sorted(chosen):
        if index > following:
            result.append((lines[index][0], f"({index - following} lines omitted)"))
        result.append(lines[index])
        following = index + 1
    return result


def outdated_builds(builds: Sequence[tuple[str, datetime]], now: datetime) -> list[int]:
    """The indexes of the logs to forget. `builds` has the stack and time of each, the newest first."""
    seen: Counter[str] = Counter()
    outdated = []
    for index, (stack, time) in enumerate(builds):
        seen[stack] += 1
        if seen[stack] > KEPT_BUILDS or now - time > BUILD_AGE:
            outdated.append(index)
    return outdated
