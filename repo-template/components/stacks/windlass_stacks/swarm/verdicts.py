"""Judges Swarm's tasks and the answers to probes. No I/O."""

import re
from dataclasses import dataclass
from enum import Enum, auto

from windlass_lib.docker import Json

from ..definitions import Service
from ..rendered import Resources
from .spec import HELD, MOVING, PAUSED, STACK, STOPPED, data_marker, is_stopped

ENDED = ("complete", "failed", "rejected", "shutdown", "orphaned")
# The exit status after SIGKILL. Docker does not always notice that the kernel sent it for lack of memory.
KILLED = 137
# The exit status with which a gate reports a timeout.
TIMED_OUT = 75
# What the kernel reports for a program of another processor.
WRONG_FORMAT = "exec format error"
# Seconds for which a container that nothing can probe must stay up.
SETTLE = 3
# After so many crashes an update has failed. A new service may crash until the deadline, while what it needs starts.
CRASHES = 2
# Seconds. A younger successor of a crashed container is probably about to crash too, and has not logged why yet.
RECOVERED = 30
# Docker keeps so many bytes of a health check's output.
CHECK_OUTPUT = 4096
# What PostgreSQL, MariaDB and MySQL log while a recovery advances, and what PostgreSQL logs whether or not it does.
ADVANCING = re.compile(r", elapsed time: [\d.]+ s, current |InnoDB.*(To recover|Read redo log up to|Doing recovery|To roll back)")
RECOVERING = re.compile(r"the database system is (starting up|not yet accepting connections)")


def has_ended(task: Json) -> bool:
    return task["Status"]["State"] in ENDED


def container_id(task: Json) -> str:
    return str(task["Status"].get("ContainerStatus", {}).get("ContainerID", ""))


def has_started(task: Json) -> bool:
    return task["Status"]["State"] in ("starting", "running")


def reports_recovery(recent_lines: list[str], is_overdue: bool) -> bool:
    return any(ADVANCING.search(line) or (RECOVERING.search(line) and not is_overdue) for line in recent_lines)


def is_up(task: Json) -> bool:
    """Swarm counts a task with a health check as running once the check passes."""
    return bool(task["Status"]["State"] == task["DesiredState"] == "running")


@dataclass(frozen=True)
class Progress:
    """Of an update. The counts are of tasks."""

    wanted: int
    up: int
    crashes: int
    # Seconds for which the same tasks have been up.
    stable_for: float
    has_probe: bool
    probe_fails: bool
    is_new: bool
    is_late: bool


class Verdict(Enum):
    HEALTHY = auto()
    UNDECIDED = auto()
    PROBE_FAILED = auto()
    TASKS_FAILED = auto()


def of_update(progress: Progress) -> Verdict:
    has_settled = progress.has_probe or progress.up == 0 or progress.stable_for >= SETTLE
    if progress.up >= progress.wanted and has_settled and not progress.probe_fails:
        return Verdict.HEALTHY
    if progress.is_late:
        is_crashing = progress.crashes > 0 and progress.stable_for < RECOVERED
        return Verdict.PROBE_FAILED if progress.probe_fails and not is_crashing else Verdict.TASKS_FAILED
    if progress.crashes >= CRASHES and not progress.is_new:
        return Verdict.TASKS_FAILED
    return Verdict.UNDECIDED


def suspect(tasks: list[Json], probe_fails: bool) -> Json | None:
    """The task that best explains why an update is undecided. One that has ended tells more than its successor."""
    if probe_fails:
        return next(filter(is_up, reversed(tasks)), None)
    starting = [task for task in tasks if task["Status"]["State"] == "starting"]
    return next(reversed([*starting, *filter(has_ended, tasks)]), None)


def describe_check(state: Json) -> str:
    """How the last `healthcheck` in a container's state failed, or that none has ended yet; otherwise empty."""
    results = (state.get("Health") or {}).get("Log")
    if state.get("Health") and not results:
        return "has had no health check yet (a shorter `interval` brings it sooner)"
    if not results or not results[-1]["ExitCode"]:
        return ""
    output = results[-1]["Output"]
    lines = [line for line in output.splitlines() if line.strip()]
    if len(output.encode()) >= CHECK_OUTPUT:
        # The cut may be within a secret, which could then not be masked.
        lines = lines[:-1]
    return "fails its health check" + (f" ({lines[-1]})" if lines else "")


def is_accepted(status: int, accepted: list[int | str]) -> bool:
    """A site accepts HTTP statuses and ranges of them, such as `200-399`."""
    ranges = [str(entry).split("-") for entry in accepted]
    return any(int(bounds[0]) <= status <= int(bounds[-1]) for bounds in ranges)


def why_stopped(existing: Json) -> str | None:
    stack = existing["Spec"]["Labels"][STACK]
    if PAUSED in existing["Spec"]["Labels"]:
        return f"is stopped for a restore; once that has ended, `windlass run backups resume {stack}` starts it"
    if {MOVING, HELD} & existing["Spec"]["Labels"].keys():
        return f"is stopped for a move of its data; `windlass run stacks move {stack}` completes it"
    if STOPPED in existing["Spec"]["Labels"]:
        return f"is stopped; `windlass app start {stack}` starts it"
    return f"is stopped; `windlass run stacks restart {stack}` starts it" if is_stopped(existing["Spec"]) else None


def describe(task: Json) -> str:
    status = task["Status"]
    if data_marker("") in status.get("Err", ""):
        stack = task["Spec"]["ContainerSpec"]["Labels"][STACK]
        return f"does not start on a new machine. Restore its volumes, then run `windlass run stacks moved {stack}`"
    code = status.get("ContainerStatus", {}).get("ExitCode", 0)
    if _has_exited(task):
        return f"exited with status {code}" + (" (killed, possibly for lack of memory)" if code == KILLED else "")
    return f"is {status['State']}" + (f": {status['Err']}" if status.get("Err") else "")


def _has_exited(task: Json) -> bool:
    state, error = task["Status"]["State"], task["Status"].get("Err", "")
    return bool(state == "complete" or (state == "failed" and "non-zero exit" in error and "unhealthy" not in error))


def has_quit(task: Json) -> bool:
    """Whether the program ended by itself, so that its last message may tell why."""
    return _has_exited(task) and task["Status"].get("ContainerStatus", {}).get("ExitCode") != KILLED


def describe_memory(limits: Resources) -> str:
    limit = f"its limit is {limits.memory / 2**20:.0f} MiB" if limits.memory else "it has no limit, so the node ran out"
    return f"had a process killed for lack of memory ({limit})"


def quoting(reason: str, line: str) -> str:
    return f"{reason}: {line}" if line else reason


def headline(service: Service, task: Json, is_out_of_memory: bool, node_name: str, was_healthy: bool = False) -> str:
    if service.kind in ("job", "scheduled"):
        verb = "timed out" if has_started(task) else "failed"
        event = f"{'ran out of memory' if is_out_of_memory else verb} in its job {service.name}"
    elif was_healthy:
        verb = "failed its health check" if "unhealthy" in task["Status"].get("Err", "") else "crashed"
        event = f"{'ran out of memory' if is_out_of_memory else verb} after a healthy start"
    elif is_out_of_memory:
        event = "ran out of memory at start"
    elif _has_exited(task):
        event = "crashed at start"
    elif has_started(task) or "unhealthy" in task["Status"].get("Err", ""):
        event = "did not become healthy"
    else:
        event = "could not start"
    return f"{service.release} {event}" + (f" on {node_name}" if node_name else "")


@dataclass(frozen=True)
class Problem:
    """Of a service between rolls. `summary` goes into notifications, so only `detail` may quote a program."""

    summary: str
    detail: str = ""
    node_id: str = ""
    # It has repeated itself so often that its alert need not wait.
    is_lasting: bool = False
    # A slow node explains it as well as a broken service.
    is_timeout: bool = False


def exit_status(problems: list[Problem]) -> int:
    return max((2 if problem.is_lasting else 1 for problem in problems), default=0)


def gate_status(problems: list[Problem]) -> int:
    """A roll waits longer for a gate that has timed out."""
    return TIMED_OUT if problems and all(problem.is_timeout for problem in problems) else exit_status(problems)


def status_line(version: str, problems: list[Problem]) -> str:
    if not problems:
        return version
    summary = "; ".join(problem.summary for problem in problems)
    detail = "; ".join(" ".join(problem.detail.split()) for problem in problems if problem.detail)
    return f"{version}: cause: {summary}" + (f" | {detail}" if detail else "")


def node_of_shortfall(tasks: list[Json]) -> str:
    """Where a container last exited. A task that cannot start at all moves from node to node, so it belongs to none."""
    ended = [task for task in tasks if has_ended(task)]
    has_run = ended and (_has_exited(ended[-1]) or "unhealthy" in ended[-1]["Status"].get("Err", ""))
    return str(ended[-1].get("NodeID", "")) if has_run else ""


def describe_shortfall(tasks: list[Json], up: int, wanted: int) -> str:
    """Why too few of the tasks, the oldest first, are up. A task that has ended tells more than its successor."""
    ended = [task for task in tasks if has_ended(task)]
    reason = describe((ended or tasks)[-1]) if tasks else "has no task"
    return reason + (f" ({up} of {wanted} replicas run)" if wanted > 1 else "")
