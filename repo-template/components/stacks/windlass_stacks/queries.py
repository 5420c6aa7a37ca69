"""What people ask of a running stack."""

import os
import sys
import threading
from collections.abc import Iterator
from contextlib import suppress

from . import docker, health, images, instances, jobs, records, services, verdicts
from .definitions import Service, Stack, node, version_of
from .docker import DockerError, Json
from .errors import RetryLater, StepError
from .spec import SERVICE, STACK


def status(stack: Stack, only_local: bool, is_changing: bool) -> int:
    """Prints the version that runs on this node, and what is wrong."""
    local = [service for service in stack.services if service.may_run_here and (service.is_bound or not only_local)]
    main = sorted(local, key=lambda service: ("published", "internal", "scheduled", "job").index(service.kind))[:1]
    version = "unknown"
    try:
        for service in main:
            version = _version(service)
        # A drained instance is no incident, and the step that drains it judges the result.
        updating = [service for service in local if is_changing and not only_local and _is_updating(service)]
        if updating:
            version += " (updating)"
        judged = [service for service in local if service not in updating]
        problems = [f"{service.name} {problem}" for service in judged if (problem := _problem(service))]
    except DockerError as error:
        problems = [str(error)]
    print(": ".join([version, "; ".join(problems)]) if problems else version)
    return int(bool(problems))


def _is_updating(service: Service) -> bool:
    name = service.swarm_name(node()["name"])
    return bool(records.get("unverified", name)) or not services.deployed(name)


def _version(service: Service) -> str:
    if service.is_bound and (found := instances.containers(service)):
        return version_of(docker.call("GET", f"/containers/{found[0]['Id']}/json")["Config"]["Image"])
    existing = services.deployed(service.swarm_name(node()["name"]))
    return version_of(existing["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]) if existing else "none"


def _problem(service: Service) -> str | None:
    if service.kind == "job":
        return None
    if service.kind == "published" and (found := instances.containers(service)):
        return health.problem(service) or ("fails its health check" if "(unhealthy)" in found[0]["Status"] else None)
    existing = services.deployed(service.swarm_name(node()["name"]))
    if not existing:
        return "is not deployed"
    if reason := verdicts.why_stopped(existing):
        return reason
    if service.kind == "scheduled":
        return jobs.problem(service, existing)
    count, wanted = len(services.running(existing)), services.wanted(service, existing)
    if count >= wanted:
        return None
    return service.mask(verdicts.describe_shortfall(services.tasks(existing), count, wanted))


def _sources(stack: Stack, name: str) -> Iterator[tuple[Service, Json]]:
    selected = {service.name: service for service in stack.select(name)}
    for existing in docker.find("services", label=f"{STACK}={stack.name}"):
        if service := selected.get(existing["Spec"]["Labels"][SERVICE]):
            yield service, existing


def logs(stack: Stack, name: str, tail: int, follow: bool) -> None:
    """Of all nodes, merged by time."""
    ready = services.ready_nodes()
    lines: list[tuple[str, str]] = []
    followers = []
    for service, existing in _sources(stack, name):
        result = jobs.last_result(existing)
        lines += [(result["time"], f"{service.name} | {line}") for line in result["lines"]]
        for task in docker.find("tasks", service=existing["ID"]):
            # Docker would wait for a node that is down.
            if task.get("NodeID") in ready and task["Status"].get("ContainerStatus", {}).get("ContainerID"):
                prefix = f"{service.name}@{ready[task['NodeID']]} |"
                with suppress(DockerError, OSError):
                    lines.extend((time, f"{prefix} {service.mask(text)}") for time, text in docker.log_lines(task, tail))
                if follow and not verdicts.has_ended(task):
                    followers.append(threading.Thread(target=_follow, args=(service, task, prefix), daemon=True))
    for time, text in sorted(lines, key=lambda line: line[0])[-tail:]:
        print(time[:19], text, flush=True)
    for follower in followers:
        follower.start()
    for follower in followers:
        follower.join()


def _follow(service: Service, task: Json, prefix: str) -> None:
    with suppress(DockerError, OSError):
        for time, text in docker.log_lines(task, 0, follow=True):
            print(f"{time[:19]} {prefix} {service.mask(text)}\n", end="", flush=True)


def execute(stack: Stack, name: str, words: list[str]) -> None:
    candidates = [service for service in stack.select(name) if service.kind in ("published", "internal")]
    if len(candidates) > 1:
        raise StepError(f"name one of the services: {', '.join(service.name for service in candidates)}")
    found = [container for service in candidates for container in instances.containers(service)]
    if not found:
        raise RetryLater(f"no container of {name or stack.name} runs on {node()['name']}")
    os.execvp("docker", ["docker", "exec", "-it" if sys.stdin.isatty() else "-i", found[0]["Id"], *(words or ["sh"])])


def digests(stack: Stack) -> None:
    """Lines to paste into compose.yaml: what is deployed, and what the registry has under the tag now."""
    deployed = {service.name: (service, existing) for service, existing in _sources(stack, "")}
    for name, (service, existing) in sorted(deployed.items()):
        tag = service.compose["image"].partition("@")[0]
        digest = existing["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"].partition("@")[2]
        print(f"{name}\n  deployed: {tag}@{digest}")
        try:
            newest = images.registry_digest(tag)
            print("  registry: " + ("the same" if newest == digest else f"{tag}@{newest}"))
        except DockerError as error:
            print(f"  registry: {error}")
