"""Updates one Swarm service and follows its tasks: Docker reports success whatever becomes of them."""

import time
from collections.abc import Callable
from dataclasses import dataclass

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json
from windlass_lib.image_name import ImageName

from .. import progress
from ..builds import peers as build_peers
from ..definitions import Service, node, short_image
from ..diagnosis import examiner
from ..errors import ContainerError, OutdatedPeer, RetryLater, StepError
from ..handover import plan as handover_plan, standby
from ..images import pulls
from ..keep import plan as keep_plan, saved
from ..roll import update_plan
from ..roll.update_plan import Change
from ..status import crashes, logs
from . import check_plan, events, records, verdicts
from .patience import Patience
from .spec import DIGEST, KIND, NODE, SERVICE, STACK, container_of
from .symptoms import Symptoms
from .verdicts import Progress, Verdict

# Seconds: within which most waits end, and between two probes after that.
PROMPT, PROBE_INTERVAL = 5, 1


def poll_interval(began: float) -> float:
    """Seconds until tasks are read again. Most waits end soon, and a long one should cost little."""
    return 0.1 if time.monotonic() - began < PROMPT else 0.2


def pair(name: str) -> list[Json]:
    """The active Swarm service, which may be a twin, and during a handover the one on standby."""
    # Docker matches the beginning of a name.
    found = docker.find("services", name=name[: handover_plan.COMMON_LENGTH])
    return handover_plan.active_first(name, found, standby.get(name))


def deployed(name: str) -> Json | None:
    return next(iter(pair(name)), None)


def usual_name(existing: Json) -> str:
    return str(container_of(existing["Spec"]).get("Labels", {}).get(handover_plan.NAME, existing["Spec"]["Name"]))


def containers(existing: Json) -> list[Json]:
    """Those that run on this node."""
    return docker.find("containers/json", label=f"com.docker.swarm.service.id={existing['ID']}")


def apply(spec: Json, existing: Json | None) -> None:
    """Replaces all its tasks. The counter `ForceUpdate` tells the new ones from the old."""
    login = pulls.login_for(spec["TaskTemplate"]["ContainerSpec"]["Image"])
    if not existing:
        docker.call("POST", "/services/create", body=spec, login=login)
        return
    match update_plan.change(existing["Spec"], spec):
        case Change.RECREATE:
            remove(existing)
            docker.call("POST", "/services/create", body=spec, login=login)
        case Change.STOP_AND_UPDATE:
            stop(existing)
            _update(existing, spec, login)
        case Change.UPDATE:
            _update(existing, spec, login)


def stop(existing: Json) -> None:
    """Scales it to zero, and waits until its containers have ended, on whichever node."""
    save_data(existing)
    if "Replicated" in existing["Spec"]["Mode"]:
        _end_tasks(existing, existing["Spec"] | {"Mode": {"Replicated": {"Replicas": 0}}})


def save_data(existing: Json) -> None:
    """Comes before Swarm deletes the service's containers. If they have data outside volumes, it stops them and saves that."""
    labels = existing["Spec"]["Labels"]
    if labels.get(KIND) in ("job", "scheduled") or not any(reply.get("has_live_data") for reply in _save_ended(existing)):
        return
    mode = docker.call("GET", f"/services/{existing['ID']}")["Spec"]["Mode"]
    # Without its digest, it counts as stopped if this is interrupted.
    unfinished = {key: value for key, value in labels.items() if key != DIGEST}
    _end_tasks(existing, keep_plan.placed_nowhere(existing["Spec"] | {"Labels": unfinished, "Mode": mode}))
    replies = _save_ended(existing)
    if any(reply.get("has_live_data") for reply in replies):
        raise StepError(f"{existing['Spec']['Name']} does not stop, so its data outside volumes cannot be saved")
    if any(reply.get("has_copies") for reply in replies):
        progress.step(
            f"warning: {labels[STACK]}: {labels[SERVICE]} had data outside its volumes, which is saved in "
            f"{saved.ROOT / labels[STACK]}. `windlass help unsaved-data` shows how to get it back"
        )


def _save_ended(existing: Json) -> list[Json]:
    """The reply of each node that has had one of its containers."""
    used = {task.get("NodeID") for task in docker.find("tasks", service=existing["ID"]) if verdicts.container_id(task)}
    replies = []
    for name in (name for member, name in ready_nodes().items() if member in used):
        message = {"verb": "save", "service": existing["ID"]}
        try:
            replies.append(
                saved.answer(existing["ID"]) if name == node().name else build_peers.ask(name, message, progress.follow)
            )
        except OutdatedPeer:
            # The roll that updates this component must be able to pass that node.
            continue
        except RetryLater:
            # A node that no longer has this component cannot answer, and has saved its data when it lost it.
            if name in node().members:
                raise
    return replies


def _end_tasks(existing: Json, spec: Json) -> None:
    began = time.monotonic()
    deadline = began + update_plan.grace_period(existing["Spec"]) + 30
    _update(existing, spec, "")
    ready = ready_nodes()
    while time.monotonic() < deadline:
        found = docker.find("tasks", service=existing["ID"])
        if not any(verdicts.has_started(task) and task.get("NodeID") in ready for task in found):
            return
        time.sleep(poll_interval(began))


def _update(existing: Json, spec: Json, login: str) -> None:
    for attempts_left in reversed(range(5)):
        fresh = docker.call("GET", f"/services/{existing['ID']}")
        task = spec["TaskTemplate"] | {"ForceUpdate": fresh["Spec"]["TaskTemplate"].get("ForceUpdate", 0) + 1}
        try:
            docker.call(
                "POST",
                f"/services/{fresh['ID']}/update",
                {"version": fresh["Version"]["Index"]},
                spec | {"TaskTemplate": task},
                login,
            )
        except DockerError:
            # Swarm writes the progress of an earlier update into the service, which changes its version.
            if not attempts_left or docker.call("GET", f"/services/{fresh['ID']}")["Version"] == fresh["Version"]:
                raise
        else:
            return


def remove(existing: Json) -> None:
    progress.step(f"removing {existing['Spec']['Name']}")
    # Swarm does not report when the containers of a removed service have released their ports and volumes.
    stop(existing)
    docker.remove_unused(f"/services/{existing['ID']}")
    records.drop(crashes.VERIFIED, usual_name(existing))


def tasks(existing: Json) -> list[Json]:
    """Those of the current specification, the oldest first."""
    counter = existing["Spec"]["TaskTemplate"].get("ForceUpdate", 0)
    found = [task for task in docker.find("tasks", service=existing["ID"]) if task["Spec"].get("ForceUpdate", 0) == counter]
    return sorted(found, key=lambda task: task["CreatedAt"])


def running(existing: Json) -> list[Json]:
    return [task for task in tasks(existing) if verdicts.is_up(task)]


def ready_nodes() -> dict[str, str]:
    """Names by id."""
    members = [member for member in docker.find("nodes") if member["Status"]["State"] == "ready"]
    return {member["ID"]: member["Description"]["Engine"].get("Labels", {}).get(NODE, "") for member in members}


def wanted(service: Service, existing: Json) -> int:
    mode = existing["Spec"]["Mode"]
    return int(mode["Replicated"]["Replicas"]) if "Replicated" in mode else len({*service.nodes} & {*ready_nodes().values()})


def failure(service: Service, task: Json | None, reason: str, was_healthy: bool = False) -> StepError:
    """Also keeps the task's log, which a rollback may delete."""
    task = task or {"Status": {"State": "pending"}}
    log = logs.read(service, task)
    logs.keep(service, task, log, has_failed=True)
    is_out_of_memory = crashes.ran_out_of_memory(task)
    if is_out_of_memory:
        memory = verdicts.describe_memory(service.compose.limits)
        reason = memory if verdicts.has_ended(task) else f"{memory}, and {reason}"
    elif verdicts.WRONG_FORMAT in log.first_error:
        reason += " (use an image for this node's processor, or begin the script with `#!`)"
    quote = log.first_error
    if found := None if is_out_of_memory else examiner.diagnose(service, task, log):
        reason, quote = found.seen, quote if found.is_from_log else ""
    cause = f"{service.name} ({short_image(service.compose.image)}) {logs.shown(service, reason)}"
    return ContainerError(
        verdicts.headline(service, task, is_out_of_memory, ready_nodes().get(task.get("NodeID", ""), ""), was_healthy),
        verdicts.quoting(cause, quote),
        f"windlass app logs {service.stack} {service.name} --failed",
        log.texts(),
        found.command if found else "",
    )


def _check(service: Service, existing: Json) -> check_plan.Check:
    image = ImageName.parse(container_of(existing["Spec"])["Image"])
    return check_plan.merged(service, docker.inspect(f"/images/{image.stored}/json"))


def start_time(service: Service, existing: Json) -> float:
    deployed_check = container_of(existing["Spec"]).get("Healthcheck", {})
    return check_plan.start_time(_check(service, existing), deployed_check, node().vars.deadline)


@dataclass(frozen=True)
class Watch:
    # Returns what is wrong with the instance.
    probe: Callable[[], str | None] | None
    # Otherwise containers without a health check must also stay up for a while after the probe has passed.
    is_conclusive: bool
    # Gets the tasks whenever they are read.
    observe: Callable[[list[Json]], None] | None = None


def await_healthy(service: Service, name: str, is_new: bool, probe: Callable[[], str | None] | None = None) -> None:
    if not (existing := deployed(name)):
        raise StepError(f"{service} is not deployed")
    await_tasks(service, existing, is_new, Watch(probe, probe is not None))
    crashes.settle(usual_name(existing), service.stack)


def await_tasks(service: Service, existing: Json, is_new: bool, watch: Watch) -> None:
    if reason := verdicts.why_stopped(existing):
        raise StepError(f"{service} {reason}")
    count = wanted(service, existing)
    seconds = start_time(service, existing) * max(count, 1)
    has_probe = watch.is_conclusive or check_plan.proves_health(service, _check(service, existing))
    patience = Patience(service, seconds)
    symptoms, examinations = Symptoms(service), examiner.Examiner(service)
    began = time.monotonic()
    stable_ids: list[str] = []
    stable_since = 0.0
    ended: dict[str, Json] = {}
    while True:
        current = tasks(existing)
        if watch.observe:
            watch.observe(current)
        ended |= {task["ID"]: task for task in current if verdicts.has_ended(task)}
        up = [task for task in current if verdicts.is_up(task)]
        ids = [task["ID"] for task in up]
        problem = watch.probe() if watch.probe and len(up) >= count else None
        if ids != stable_ids or (problem and not watch.is_conclusive):
            stable_ids, stable_since = ids, time.monotonic()
        observed = Progress(
            wanted=count,
            up=len(up),
            crashes=len(ended),
            stable_for=time.monotonic() - stable_since,
            has_probe=has_probe,
            probe_fails=bool(problem),
            is_new=is_new,
            is_late=(len(up) < count or bool(problem or ended)) and patience.has_ended(current),
        )
        match verdicts.of_update(observed):
            case Verdict.HEALTHY:
                if is_new and up and service.compose.logging:
                    # If something else fails, the rollback removes this service, whose log is not archived.
                    logs.keep(service, up[-1], logs.read(service, up[-1]), has_failed=False)
                return
            case Verdict.PROBE_FAILED:
                raise failure(service, up[-1], str(problem))
            case Verdict.TASKS_FAILED:
                task = next(reversed([*current, *ended.values()]), None)
                raise failure(service, task, verdicts.describe(task) if task else f"has not started after {seconds:.0f} s")
            case Verdict.UNDECIDED:
                symptoms.show(current, problem)
                if hopeless := examinations.hopeless(current, list(ended.values())):
                    raise failure(service, hopeless, problem or verdicts.describe(hopeless))
                progress.heartbeat()
                # Each probe leaves a line in the application's log.
                events.wait(PROBE_INTERVAL if problem and time.monotonic() - began > PROMPT else poll_interval(began))
