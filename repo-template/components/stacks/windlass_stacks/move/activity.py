"""Tells the health checks that a move is under way, so that its planned stop raises no alert, and an abandoned one does."""

import json
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from windlass_lib import docker

from ..errors import StepError
from ..swarm import records
from ..swarm.spec import REDIRECTED, SERVICE, STACK
from ..swarm.verdicts import Problem

RECORD = "moving"
# Seconds. The record must outlast the time between two steps, and that until the worker's roll begins.
RENEWAL, LIFETIME = 15, 120
# A health check's exit status for a fault that is part of planned work.
PLANNED = 75


def _stacks() -> list[str]:
    record = json.loads(records.get(RECORD, "") or "{}")
    return record["stacks"] if record and abs(time.time() - record["time"]) < LIFETIME else []


def _announce(stacks: list[str]) -> None:
    # Both ends of a copy write it. A stack that was moved just before waits for the same commit.
    with suppress(StepError):
        records.put(RECORD, "", json.dumps({"stacks": sorted({*_stacks(), *stacks}), "time": time.time()}))


@contextmanager
def announced(stacks: list[str]) -> Iterator[None]:
    ended = threading.Event()

    def renew() -> None:
        while not ended.wait(RENEWAL):
            _announce(stacks)

    _announce(stacks)
    thread = threading.Thread(target=renew, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def withdraw() -> None:
    records.drop(RECORD, "")


def is_under_way(stack: str) -> bool:
    with suppress(StepError):
        return stack in _stacks()
    return False


def unfinished(stack: str) -> list[Problem]:
    """Backups follow the definitions, so they miss what a redirected container of this node writes."""
    found = [container["Labels"] for container in docker.find("containers/json", label=REDIRECTED)]
    names = sorted({labels[SERVICE] for labels in found if labels.get(STACK) == stack})
    # The advice would undo a move whose commit is about to be pushed, however long the other copies take.
    if names and is_under_way(stack):
        return []
    advice = f"`windlass run stacks move {stack}` completes or undoes the move"
    return [Problem(f"{name} runs on moved data, which backups miss; {advice}") for name in names]
