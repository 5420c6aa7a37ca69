"""Extends the deadline of a container that is recovering or upgrading its data. A rollback would only begin that again."""

import time
from contextlib import suppress
from datetime import UTC, datetime, timedelta

from windlass_lib.docker import DockerError, Json

from .. import progress
from ..definitions import Service, node
from ..log_archive import docker_logs
from ..status import crashes
from . import processes, verdicts

# Seconds for which a late container is observed, and the disk traffic in that time that counts as work.
SAMPLE = 10
BUSY_BYTES = 1 << 20
RECENT = timedelta(minutes=1)


class Patience:
    def __init__(self, service: Service, seconds: float) -> None:
        self._service = service
        self._began = time.monotonic()
        self._deadline = self._began + seconds

    def has_ended(self, tasks: list[Json]) -> bool:
        if time.monotonic() <= self._deadline:
            return False
        keeps_crashing = sum(map(verdicts.has_ended, tasks)) >= verdicts.CRASHES
        if not self._service.has_data or keeps_crashing or not any(map(self._is_working, filter(verdicts.has_started, tasks))):
            return True
        progress.step(f"{self._service} is still working on its data")
        self._deadline = time.monotonic() + node().vars.deadline
        return False

    def _is_working(self, task: Json) -> bool:
        container = verdicts.container_id(task)
        if not container or crashes.ran_out_of_memory(task):
            return False
        is_overdue = time.monotonic() - self._began > node().vars.job_deadline
        if verdicts.reports_recovery(_recent_lines(task), is_overdue):
            return True
        # Short of memory, a program keeps reading its own code from the disk.
        may_thrash = bool(self._service.compose.limits.memory) and not self._service.engine
        # An application may use its disk for ever without becoming healthy.
        return (bool(self._service.engine) or not is_overdue) and _is_busy(container, may_thrash)


def _recent_lines(task: Json) -> list[str]:
    since = f"{datetime.now(UTC) - RECENT:%Y-%m-%dT%H:%M:%S}"
    with suppress(DockerError, OSError):
        return [line.text for line in docker_logs.of_task(task, 200) if line.time >= since]
    return []


def _is_busy(container: str, without_paging: bool) -> bool:
    """Never, for a container on another node."""
    before = processes.disk_bytes(container, without_paging)
    for _ in range(SAMPLE if before else 0):
        time.sleep(1)
        if processes.disk_bytes(container, without_paging) - before >= BUSY_BYTES:
            return True
    return False
