"""Gives each data set's pull a process of its own, so that a slow pull delays no other.

A timer does not start a unit that is still running. Scheduled pulls therefore run in transient units, and the task
leaves the slow ones behind. Each run of the task reports how the last pull of every data set ended.
"""

import os
import subprocess
import time
import uuid
from contextlib import suppress
from dataclasses import asdict, dataclass
from fnmatch import fnmatchcase

from windlass_lib import locks
from windlass_lib.errors import Failure, printable
from windlass_lib.process import run

from .. import datasets
from ..datasets import Dataset
from ..errors import EXPECTED, ProcessFailure
from ..system import PROGRAM, lock, read_json, runtime_file, save_json
from ..wal import pull as wal_pull
from . import pull, store
from .connection import UNAVAILABLE

# This many pulls run at a time, not counting the slow ones.
PARALLEL = 4
SLOW_SECONDS = 20
TIMER = "windlass-task-backup-store.pull.timer"
TIMER_POLL_SECONDS = 5

Children = dict[str, "subprocess.Popen[bytes]"]


@dataclass(frozen=True)
class Outcome:
    """Stored in /run, because a full disk is among the things that it reports."""

    text: str
    has_failed: bool = False
    is_unavailable: bool = False


def pull_one(name: str) -> None:
    # Version 0.3.0 holds the first lock for all data sets, and may still be running.
    with lock("pull", locks.SHARED), lock(f"pull.{name}"):
        try:
            outcome = Outcome(wal_pull.pull_cluster() if name == datasets.POSTGRESQL else pull.pull(datasets.find(name)))
        except EXPECTED as error:
            is_unavailable = isinstance(error, ProcessFailure) and error.status in UNAVAILABLE
            outcome = Outcome(printable(error), has_failed=True, is_unavailable=is_unavailable)
        save_json(runtime_file(f"outcome.{name}"), asdict(outcome))


def is_running(name: str) -> bool:
    with suppress(BlockingIOError), lock(f"pull.{name}", locks.SHARED | locks.AT_ONCE):
        return False
    return True


def _unit(name: str) -> list[str]:
    options = [f"--unit=windlass-backups-pull-{uuid.uuid4().hex[:8]}", f"--description=Pull {name}"]
    return ["systemd-run", "--quiet", "--collect", "--wait", *options]


def _start(names: list[str], *, is_scheduled: bool) -> Children:
    """Returns when each pull has ended or turned out to be slow."""
    children: Children = {}
    slow_at: dict[str, float] = {}

    def wait_until_fewer_than(count: int) -> None:
        while sum(child.poll() is None and time.monotonic() < slow_at[name] for name, child in children.items()) >= count:
            time.sleep(0.05)

    for name in names:
        wait_until_fewer_than(PARALLEL)
        if is_scheduled and is_running(name):
            continue
        # The task does not end while a child has its output open.
        prefix, output = (_unit(name), subprocess.DEVNULL) if is_scheduled else ([], None)
        children[name] = subprocess.Popen([*prefix, PROGRAM, "pull-one", name], stdout=output, stderr=output)
        slow_at[name] = time.monotonic() + SLOW_SECONDS
    wait_until_fewer_than(1)
    return children


def _last_trigger() -> str:
    with suppress(Failure, OSError):
        return run("systemctl", "show", "--property=LastTriggerUSecMonotonic", "--value", TIMER)
    return ""


def _wait(children: Children, *, blocks_timer: bool) -> None:
    """A task that was started manually without arguments keeps its timer's runs out, so it does their work."""
    trigger = _last_trigger()
    for name, child in children.items():
        if child.poll() is None:
            print(f"waiting for {name}", flush=True)
        while child.poll() is None:
            with suppress(subprocess.TimeoutExpired):
                child.wait(TIMER_POLL_SECONDS)
            if blocks_timer and (latest := _last_trigger()) != trigger:
                trigger = latest
                _start(list(children), is_scheduled=True)


def _discard_abandoned() -> None:
    defined = {dataset.name for dataset in datasets.restorable()}
    for series in store.all_series():
        if series.name not in defined and series.partial.exists() and not is_running(series.name):
            series.discard_unfinished()


def pull_all(pattern: str = "") -> None:
    chosen = [dataset for dataset in datasets.defined() if fnmatchcase(dataset.name, pattern or "*")]
    if pattern and not chosen:
        raise Failure(f"no data set matches {pattern}; see `windlass backup list`")
    _discard_abandoned()
    is_scheduled = "INVOCATION_ID" in os.environ
    children = _start([dataset.name for dataset in chosen], is_scheduled=is_scheduled)
    if not is_scheduled:
        _wait(children, blocks_timer=not pattern)

    def report(dataset: Dataset) -> str:
        status = children[dataset.name].poll() if dataset.name in children else None
        if status:
            raise Failure(f"its process ended with status {status}")
        record = runtime_file(f"outcome.{dataset.name}")
        outcome = Outcome(**read_json(record)) if record.exists() else Outcome("was stopped")
        # Under the timer, this would be a second alert for an outage, and outlast it. `max_age` still applies.
        if outcome.has_failed and not (outcome.is_unavailable and is_scheduled):
            raise Failure(outcome.text)
        if status is None:
            return "continues in the background"
        return f"skipped, because {outcome.text}" if outcome.has_failed else outcome.text

    datasets.for_each(chosen, report)
