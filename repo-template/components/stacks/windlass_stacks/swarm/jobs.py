"""Services that run to their end: migrations once for each version, and scheduled jobs."""

import json
import time
from datetime import UTC, datetime

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json

from .. import progress
from ..definitions import Service, Stack, node
from ..errors import RetryLater, StepError
from ..roll import update_plan
from ..roll.update_plan import SLOT
from ..status import crashes, logs
from . import job_history, records, services, verdicts
from .spec import DIGEST, on_node
from .verdicts import Problem

# The label of a scheduled job's service that tells how its last run ended.
RESULT = "windlass.result"


def is_running(existing: Json) -> bool:
    return update_plan.is_started_job(existing["Spec"]) and not any(map(verdicts.has_ended, services.tasks(existing)))


def await_end(name: str) -> Json:
    """The task, once it has ended, has found no node by `deadline`, or has outlasted `job_deadline`."""
    existing = docker.call("GET", f"/services/{name}")
    began, has_task = time.monotonic(), False
    while True:
        tasks = services.tasks(existing)
        if has_task and not tasks:
            return {"Status": {"State": "shutdown", "Err": "it was stopped"}}
        task, has_task = (tasks or [{"Status": {"State": "pending"}}])[0], bool(tasks)
        limit = node().vars.deadline if task["Status"]["State"] in ("new", "pending") else node().vars.job_deadline
        if verdicts.has_ended(task) or time.monotonic() - began > limit:
            return task
        if task.get("DesiredState") == "shutdown" and task.get("NodeID") not in services.ready_nodes():
            return task | {"Status": {"State": "orphaned", "Err": "its node went down"}}
        progress.heartbeat()
        time.sleep(services.poll_interval(began))


def _await_job(service: Service, name: str) -> Json:
    """Never interrupts it, because half a migration is worse than a late one."""
    task = await_end(name)
    if task["Status"]["State"] == "preparing":
        raise RetryLater(f"{service} is still pulling its image, and runs afterwards")
    if verdicts.has_started(task):
        raise services.failure(service, task, _overrun(service))
    return task


def _overrun(service: Service) -> str:
    return (
        f"has exceeded `job_deadline` ({node().vars.job_deadline} s) and is STILL RUNNING. "
        f"Let it finish, or end it with `windlass run stacks stop {service.stack} {service.name}`"
    )


def run_once(service: Service, spec: Json, *, again: bool = False) -> None:
    if not again and records.get("job", spec["Labels"][DIGEST]):
        return
    existing = services.deployed(spec["Name"])
    # An interrupted roll leaves its job running.
    if existing and is_running(existing):
        _await_job(service, spec["Name"])
    if not again and job_history.is_superseded(service, spec):
        progress.step(f"{service.stack}: skipping {service.name}, because it has run for a newer release")
        job_history.record_finish(service, spec)
        docker.remove_unused(f"/services/{spec['Name']}")
        return
    job_history.record_start(service, spec)
    is_done = existing and update_plan.is_current(existing, spec) and await_end(spec["Name"])["Status"]["State"] == "complete"
    if not is_done:
        progress.step(f"{service.stack}: running {service.name}")
        if service.may_run_here:
            spec["TaskTemplate"]["Placement"]["Constraints"] = on_node(node().name)
        services.apply(spec, existing)
    task = _await_job(service, spec["Name"])
    error = None if task["Status"]["State"] == "complete" else services.failure(service, task, verdicts.describe(task))
    if not error:
        job_history.record_finish(service, spec)
        if again:
            job_history.rewind(service, spec)
        logs.keep(service, task, logs.read(service, task), has_failed=False)
    # Swarm could run it again when a node is replaced.
    docker.remove_unused(f"/services/{spec['Name']}")
    if error:
        raise error


def _update(existing: Json, replicas: int, labels: dict[str, str]) -> None:
    spec = existing["Spec"]
    spec["Mode"]["Replicated"]["Replicas"] = replicas
    spec["Labels"] |= labels
    spec["TaskTemplate"]["ForceUpdate"] = spec["TaskTemplate"].get("ForceUpdate", 0) + replicas
    docker.call("POST", f"/services/{existing['ID']}/update", {"version": existing["Version"]["Index"]}, spec)


def trigger(service: Service, by_timer: bool) -> None:
    """All nodes' timers call this. Swarm accepts one update of a version, so exactly one of them starts the job.

    Between runs the service has no replica. It is the current version even where the node has missed a roll.
    """
    name = service.swarm_name("")
    slot = update_plan.timer_slot(time.time()) if by_timer else f"manual-{time.time_ns()}"
    while True:
        existing = services.deployed(name)
        if service.kind != "scheduled" or not existing:
            raise StepError(f"{service} is not deployed as a scheduled job")
        if reason := verdicts.why_stopped(existing):
            if by_timer:
                return
            raise StepError(f"{service} {reason}")
        if update_plan.has_started_in(slot, existing):
            return
        if is_running(existing):
            raise StepError(f"{service} is still running, so this run is skipped")
        try:
            _update(existing, 1, {SLOT: slot})
            break
        except DockerError:
            if docker.call("GET", f"/services/{name}")["Version"] == existing["Version"]:
                raise
    task = _await_job(service, name)
    log, failed = logs.read(service, task), _failure(service, task)
    error = services.failure(service, task, verdicts.describe(task)) if failed else None
    result: Json = {"time": f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S}", "error": "", "lines": []}
    if failed:
        result |= {"error": verdicts.quoting(failed.detail, log.first_error), "summary": failed.summary, "node": failed.node_id}
    else:
        logs.keep(service, task, log, has_failed=False)
    _record(name, result)
    if error:
        raise error
    for text in log.texts():
        print(text)


def _failure(service: Service, task: Json) -> Problem | None:
    if task["Status"]["State"] == "complete":
        return None
    if crashes.ran_out_of_memory(task):
        return Problem("ran out of memory", verdicts.describe_memory(service.compose.limits), task["NodeID"])
    return Problem("failed", service.mask(verdicts.describe(task)), task.get("NodeID", ""))


def _record(name: str, result: Json) -> None:
    for attempts_left in reversed(range(5)):
        try:
            return _update(docker.call("GET", f"/services/{name}"), 0, {RESULT: json.dumps(result)})
        except DockerError:
            if not attempts_left:
                raise
            time.sleep(1)


def problem(service: Service, existing: Json) -> Problem | None:
    """Of a scheduled job. Nothing records the end of a run that outlasted its deadline, so its task is judged."""
    for task in services.tasks(existing) if update_plan.is_started_job(existing["Spec"]) else []:
        if verdicts.has_ended(task):
            return _failure(service, task)
        if (datetime.now(UTC) - datetime.fromisoformat(task["CreatedAt"])).total_seconds() > node().vars.job_deadline:
            return Problem("is overdue", _overrun(service), task.get("NodeID", ""))
    result = last_result(existing)
    detail = f"at {result['time']} UTC: {result['error']}"
    return Problem(result.get("summary", "failed"), detail, result.get("node", "")) if result["error"] else None


def unmigrated(stack: Stack) -> list[Problem]:
    """The jobs of this node that have not run since a restore. Health paths rarely notice an outdated schema."""
    advice = f"`windlass run stacks migrate {stack.name}` runs it"
    reasons = {job.name: job_history.why_unmigrated(job) for job in stack.active if job.kind == "job" and job.may_run_here}
    return [Problem(f"the job {name} has not migrated the restored data; {advice}", why) for name, why in reasons.items() if why]


def last_result(existing: Json) -> Json:
    """Only earlier versions of this program fill `lines`."""
    result: Json = json.loads(existing["Spec"]["Labels"].get(RESULT, '{"time": "", "error": "", "lines": []}'))
    return result
