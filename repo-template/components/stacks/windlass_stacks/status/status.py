"""A stack's version and health on this node, for its gate and for the health checks between rolls."""

import time
from contextlib import suppress
from dataclasses import replace

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json

from ..definitions import Service, Stack, node, version_of
from ..errors import StepError
from ..handover import instances
from ..move import activity
from ..swarm import jobs, records, services, verdicts
from ..swarm.verdicts import Problem
from . import crash_plan, crashes, health, logs
from .crash_plan import Kind

# Every health check reads them while a service keeps crashing.
SEARCHED_LINES = 300
# In place of the version, on a node that runs nothing of the stack and has no problem to report.
ELSEWHERE = "-"
# In place of the version of an application with `x-stopped`.
STOPPED = "stopped"


def show(stack: Stack, only_local: bool, is_changing: bool) -> int:
    code, line = judge(stack, only_local, is_changing)
    print(line)
    return code


def judge(stack: Stack, only_local: bool, is_changing: bool) -> tuple[int, str]:
    """The exit status and the status line. `only_local` judges the present moment of what is bound to this node."""
    local = [service for service in stack.active if service.may_run_here and (service.is_bound or not only_local)]
    kinds = ("published", "internal", "scheduled", "job")
    candidates = local if only_local else stack.services
    main = sorted(
        candidates,
        key=lambda service: (
            not service.is_main,
            service.is_stopped and service.kind != "published",
            kinds.index(service.kind),
            service not in local,
        ),
    )[:1]
    version, problems = "unknown", []
    try:
        for service in main:
            # Without quorum the version on another node is unknown, which is no fault of this node's services.
            with suppress(*([] if service in local else [DockerError])):
                version = _version(service)
        local = [service for service in local if service.kind != "job"]
        # A drained instance is no incident, and the step that drains it judges the result.
        updating = [service for service in local if is_changing and not only_local and _is_updating(service)]
        if updating:
            version += " (updating)"
        for service in (service for service in local if service not in updating):
            if problem := (None if only_local else _crashes(service)) or _problem(service):
                name = f"the job {service.name}" if service.kind == "scheduled" else service.name
                detail = problem.detail and service.mask(f"{service.name} {problem.detail}")
                problems.append(replace(problem, summary=f"{name} {problem.summary}", detail=detail))
        if not problems and not updating and not only_local:
            problems = activity.unfinished(stack.name)
            # Without quorum the record cannot be read, which is no fault of this node's services.
            with suppress(StepError):
                problems += jobs.unmigrated(stack)
        if not problems and any(service.is_stopped and not instances.containers(service) for service in main):
            version = STOPPED
        elif not problems and not updating and _runs_only_elsewhere(stack):
            version = ELSEWHERE
    except DockerError as error:
        problems = [Problem("Docker cannot be queried", str(error))]
    if problems and not only_local and stack.is_in_maintenance:
        return 0, f"{version} (unhealthy during maintenance)"
    code = verdicts.gate_status(problems) if only_local else verdicts.exit_status(problems)
    if code == 1 and not only_local and activity.is_under_way(stack.name):
        code = activity.PLANNED
    return code, verdicts.status_line(version, problems)


def _runs_only_elsewhere(stack: Stack) -> bool:
    """A stack of nothing but jobs counts as running wherever they may."""
    lasting = [service for service in stack.services if service.kind in ("published", "internal")]
    return bool(lasting) and not any(map(instances.containers, lasting))


def _is_updating(service: Service) -> bool:
    name = service.swarm_name(node().name)
    return bool(records.get("unverified", name)) or not services.deployed(name)


def _version(service: Service) -> str:
    if service.is_bound and (found := instances.containers(service)):
        return version_of(docker.call("GET", f"/containers/{found[0]['Id']}/json")["Config"]["Image"])
    existing = services.deployed(service.swarm_name(node().name if service.may_run_here else service.nodes[0]))
    return version_of(existing["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]) if existing else "none"


def _crashes(service: Service) -> Problem | None:
    name = service.swarm_name(node().name)
    if service.kind == "scheduled" or not (found := crashes.ongoing(name)):
        return None
    if not (existing := services.deployed(name)) or verdicts.why_stopped(existing):
        return None
    detail = ""
    if found[-1].kind is Kind.MEMORY:
        detail = verdicts.describe_memory(service.compose.limits)
    else:
        # Swarm learns of the last crash a moment later.
        tasks = (docker.inspect(f"/tasks/{crash.task}") for crash in reversed(found[-2:]))
        if task := next((task for task in tasks if task and verdicts.has_ended(task)), None):
            detail = verdicts.quoting(verdicts.describe(task), logs.read(service, task, SEARCHED_LINES).first_error)
    return Problem(crash_plan.describe(found), detail, is_lasting=crash_plan.is_lasting(found, time.time()))


def _fails_check(container: Json) -> bool:
    """After the pause of a backup, Docker calls a container unhealthy until its next check."""
    details = docker.inspect(f"/containers/{container['Id']}/json") if "(unhealthy)" in container["Status"] else None
    return bool(details and details["State"]["Health"]["FailingStreak"])


def _problem(service: Service) -> Problem | None:
    if service.kind == "published" and (found := instances.containers(service)):
        return health.probe(service) or (Problem(health.FAILS) if _fails_check(found[0]) else None)
    existing = services.deployed(service.swarm_name(node().name))
    if not existing:
        return Problem("is not deployed")
    if reason := verdicts.why_stopped(existing):
        return Problem(reason)
    problem = jobs.problem(service, existing) if service.kind == "scheduled" else _shortfall(service, existing)
    # Another node reports what happened there, unless it is down.
    if problem and services.ready_nodes().get(problem.node_id) in {*service.nodes} - {node().name}:
        return None
    return problem


def _shortfall(service: Service, existing: Json) -> Problem | None:
    tasks = services.tasks(existing)
    count, wanted = sum(map(verdicts.is_up, tasks)), services.wanted(service, existing)
    if count >= wanted:
        return None
    summary = f"runs {count} of {wanted} replicas" if count else "is not running"
    detail = verdicts.describe_shortfall(tasks, count, wanted)
    node_id = verdicts.node_of_shortfall(tasks)
    # The log of another node may never arrive, and that node reports it itself.
    if node_id and services.ready_nodes().get(node_id) == node().name:
        last = next(filter(verdicts.has_ended, reversed(tasks)))
        detail = verdicts.quoting(detail, logs.read(service, last, SEARCHED_LINES).first_error)
    return Problem(summary, detail, node_id)
