"""Extends the deadline of a container that is recovering or upgrading its data. A rollback would only begin that again."""

import time
from contextlib import suppress
from datetime import UTC, datetime, timedelta

from . import docker, processes, verdicts
from .definitions import Service, node
from .docker import DockerError, Json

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
        print(f"{self._service} is still working on its data", flush=True)
        self._deadline = time.monotonic() + node()["vars"]["deadline"]
        return False

    def _is_working(self, task: Json) -> bool:
        container = task["Status"].get("ContainerStatus", {}).get("ContainerID")
        if not container:
            return False
        is_overdue = time.monotonic() - self._began > node()["vars"]["job_deadline"]
        if verdicts.reports_recovery(_recent_lines(task), is_overdue):
            return True
        # An application may use its disk for ever without becoming healthy.
        return (bool(self._service.engine) or not is_overdue) and _is_busy(container)


def _recent_lines(task: Json) -> list[str]:
    since = f"{datetime.now(UTC) - RECENT:%Y-%m-%dT%H:%M:%S}"
    with suppress(DockerError, OSError):
        return [text for moment, text in docker.log_lines(task, 200) if moment >= since]
    return []


def _is_busy(container: str) -> bool:
    """Never, for a container on another node."""
    before = processes.disk_bytes(container)
    for _ in range(SAMPLE if before else 0):
        time.sleep(1)
        if processes.disk_bytes(container) - before >= BUSY_BYTES:
            return True
    return False
