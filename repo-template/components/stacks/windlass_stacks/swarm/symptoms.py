"""Shows why a new container is not healthy yet. It ends no wait: a program that is warming up fails in the same ways."""

import time
from contextlib import suppress

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import progress
from ..definitions import Service
from ..errors import StepError
from ..status import logs
from . import verdicts

# Seconds: between two examinations, and until a start that logs no error is worth a line.
INTERVAL, USUAL_START = 3, 8
# A health check may print something else each time.
MOST_LINES = 10
LONGEST_PART = 200
SEARCHED_LINES = 500


class Symptoms:
    def __init__(self, service: Service) -> None:
        self._service = service
        self._began = self._examined = time.monotonic()
        # Each reason that was shown, with the error that it quoted from the log.
        self._shown: dict[str, str] = {}

    def show(self, tasks: list[Json], problem: str | None) -> None:
        """Reports each reason once, and again when the log explains it. `problem` is the probe's."""
        if time.monotonic() - self._examined < INTERVAL or len(self._shown) >= MOST_LINES:
            return
        if task := verdicts.suspect(tasks, probe_fails=bool(problem)):
            with suppress(StepError, OSError):
                self._examine(task, problem or _task_problem(task))
            self._examined = time.monotonic()

    def _examine(self, task: Json, problem: str) -> None:
        is_slow = time.monotonic() - self._began >= USUAL_START
        reason = logs.shown(self._service, problem or verdicts.describe(task))[:LONGEST_PART]
        if self._shown.get(reason) or not (problem or is_slow):
            return
        error = logs.read(self._service, task, SEARCHED_LINES).first_error[:LONGEST_PART]
        if error or (is_slow and reason not in self._shown):
            self._shown[reason] = error
            waiting = f"{self._service.stack}: waiting for {self._service.name}"
            progress.step(f"{waiting}, which {verdicts.quoting(reason, error)}")


def _task_problem(task: Json) -> str:
    """Why the task ended, or why its `healthcheck` fails. Only the container's own node knows the latter."""
    if verdicts.has_ended(task):
        return verdicts.describe(task)
    container = verdicts.container_id(task)
    details = docker.inspect(f"/containers/{container}/json") if container else None
    return verdicts.describe_check(details["State"]) if details else ""
