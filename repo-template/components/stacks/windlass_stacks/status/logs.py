"""Reads a task's log without secrets, and keeps it in the swarm: Docker deletes it with the service."""

import http.client
import json
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import groupby

from windlass_lib.docker import Json

from ..definitions import Service, version_of
from ..errors import StepError
from ..log_archive import archive, docker_logs
from ..swarm import records, verdicts
from . import log_plan
from .log_plan import Line

RECORD = "log"
BUILD_RECORD = "build-log"
# Every manager has all records in memory.
KEPT_BUILD_BYTES = 20_000
SEARCHED_LINES = 5000
LONGEST_LINE = 1000
KEPT_BYTES = 40_000
# Windlass reads the last 16 KiB of a failed action.
REPORTED_BYTES = 10_000
TIME = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z")


@dataclass(frozen=True)
class Log:
    lines: list[Line]
    # The index of the first error.
    error: int | None

    @property
    def first_error(self) -> str:
        return "" if self.error is None else self.lines[self.error][1].strip()

    def texts(self) -> list[str]:
        return [text for _, text in log_plan.excerpt(self.lines, self.error, REPORTED_BYTES)]


def shown(service: Service, text: str) -> str:
    return service.masks.shown(text)


def _lines(service: Service, task: Json, tail: int, stdout: bool = True) -> list[Line]:
    """Masked, also with former secrets: the task may be of an earlier release."""
    found: list[Line] = []
    if verdicts.container_id(task):
        masks = archive.masks(service.stack, {value: name for name, value in service.secrets.items()})
        with suppress(StepError, OSError, http.client.HTTPException):
            for time, text, lacks_start, lacks_end in docker_logs.of_task(task, tail, stdout):
                # Docker's own errors have no time.
                if TIME.fullmatch(time) and text.strip():
                    found.append((time, masks.shown(text, lacks_start, lacks_end)[:LONGEST_LINE]))
    return sorted(found, key=lambda line: line[0])


def read(service: Service, task: Json, tail: int = SEARCHED_LINES) -> Log:
    masked = _lines(service, task, tail)
    # Each probe makes a broken application repeat itself.
    lines = [next(equal) for _, equal in groupby(masked, key=lambda line: line[1])]
    if lines and verdicts.has_quit(task):
        return Log(lines, log_plan.exit_message(lines, {time for time, _ in _lines(service, task, tail, stdout=False)}))
    return Log(lines, log_plan.first_error(lines, verdicts.has_ended(task)))


def keep(service: Service, task: Json, log: Log, has_failed: bool, is_build: bool = False) -> None:
    """One failure and one success of each service. Losing a log must not fail a roll."""
    lines = log_plan.excerpt(log.lines, log.error, KEPT_BYTES)
    value = {"service": service.name, "task": task.get("ID"), "failed": has_failed, "build": is_build, "lines": lines}
    with suppress(StepError):
        records.put(RECORD, f"{service.stack}/{service.name}/{has_failed}", json.dumps(value), service.stack)


def kept(stack: str, name: str) -> list[Json]:
    """Of one service, or without a name of all."""
    labels = [record["Spec"]["Labels"] for record in records.newest_first(RECORD)]
    found = [json.loads(label[records.VALUE]) for label in labels if label[records.STACK] == stack]
    return [log for log in found if name in ("", log["service"])]


def keep_build(service: Service, output: Sequence[str]) -> None:
    """Keeps the start and the end of a build's output under its image's tag, and forgets outdated ones."""
    lines = [("", shown(service, line)[:LONGEST_LINE]) for line in output]
    text = "\n".join(text for _, text in log_plan.excerpt(lines, 0, KEPT_BUILD_BYTES))
    key = f"{service.stack}/{version_of(service.compose.image)}"
    with suppress(StepError, OSError, http.client.HTTPException):
        # A repeated build counts as the newest.
        records.drop(BUILD_RECORD, key)
        records.put(BUILD_RECORD, key, text, service.stack)
        found = records.newest_first(BUILD_RECORD)
        builds = [(record["Spec"]["Labels"][records.STACK], datetime.fromisoformat(record["CreatedAt"])) for record in found]
        for index in log_plan.outdated_builds(builds, datetime.now(UTC)):
            records.forget(found[index])


def of_build(stack: str, tag: str) -> str:
    """The kept output, or a sentence that there is none."""
    return records.get(BUILD_RECORD, f"{stack}/{tag}") or (
        f"No build log of {stack} {tag} is recorded. "
        f"Those of a stack's last {log_plan.KEPT_BUILDS} builds are kept for {log_plan.BUILD_AGE.days} days."
    )
