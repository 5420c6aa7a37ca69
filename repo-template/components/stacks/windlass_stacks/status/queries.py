"""What people ask of a running stack."""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime
from typing import NoReturn

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json
from windlass_lib.image_name import ImageName

from ..definitions import Service, Stack, node
from ..errors import NOT_HERE, RetryLater, StepError
from ..handover import instances
from ..images import images
from ..one_off import relay
from ..swarm import services
from ..swarm.spec import SERVICE, STACK
from . import log_plan, logs

SEARCHED_LINES = 1000


def _sources(stack: Stack, name: str) -> Iterator[tuple[Service, Json]]:
    selected = {service.name: service for service in stack.select(name)}
    for existing in docker.find("services", label=f"{STACK}={stack.name}"):
        if service := selected.get(existing["Spec"]["Labels"][SERVICE]):
            yield service, existing


def show_last_error(stack: Stack) -> None:
    """For a roll that visitors' requests have failed. Its rollback removes the container, so the log is kept."""
    ready, since = services.ready_nodes(), datetime.now(UTC) - log_plan.SOAK
    found = []
    for service, existing in _sources(stack, ""):
        for task in [] if service.engine else services.running(existing):
            lines = logs.read(service, task, SEARCHED_LINES).lines if task.get("NodeID") in ready else []
            if (index := log_plan.last_error(lines, since)) is not None:
                found.append((service, task, logs.Log(lines, index)))
    if not found:
        raise StepError(f"{stack.name} has logged no error lately")
    # A proxy in the stack logs an error of its own for each of the application's.
    service, task, log = max(found, key=lambda each: (-log_plan.rank(each[2].first_error), each[2].lines[each[2].error or 0][0]))
    logs.keep(service, task, log, has_failed=True)
    print(log_plan.without_requests(log.first_error))


def show_failures(stack_name: str, name: str) -> None:
    failures = log_plan.failures_of(logs.kept(stack_name, ""), name)
    if not failures:
        raise StepError(f"no failed start or job of {name or stack_name} is recorded")
    _print(_kept_lines(failures))


def _kept_lines(kept: list[Json]) -> list[tuple[str, str]]:
    by_task = {log["task"]: log for log in sorted(kept, key=lambda log: log["failed"])}
    return [(time, f"{log_plan.origin_of(log)} | {text}") for log in by_task.values() for time, text in log["lines"]]


def _print(lines: list[tuple[str, str]]) -> None:
    for time, text in lines:
        print(time[:19], text, flush=True)
    if not lines:
        print("Nothing was logged.", file=sys.stderr)


def execute(stack: Stack, name: str, words: list[str]) -> NoReturn:
    candidates = [service for service in stack.select(name) if service.kind in ("published", "internal")]
    if len(candidates) > 1:
        raise StepError(f"name one of the services: {', '.join(service.name for service in candidates)}")
    found = [container for service in candidates for container in instances.containers(service)]
    if not found:
        # Standard error is the command's, so passing it to the next node prints nothing.
        with suppress(DockerError):
            if any(services.running(existing) for _, existing in _sources(stack, name)):
                sys.exit(NOT_HERE)
        raise RetryLater(f"no container of {name or stack.name} runs on {node().name}")
    container, words = found[0]["Id"], words or ["sh"]
    is_typed = sys.stdin.isatty()
    status = subprocess.call(["docker", "exec", "-it", container, *words]) if is_typed else relay.execute(container, words)
    if status == NOT_HERE:
        # Passing this status on would run the command again on the next node.
        raise StepError(f"the command ended with status {status}")
    sys.exit(status)


def digests(stack: Stack) -> None:
    """Lines to paste into compose.yaml: what is deployed, and what the registry has under the tag now."""
    deployed = {service.name: (service, existing) for service, existing in _sources(stack, "")}
    for name, (service, existing) in sorted(deployed.items()):
        if images.is_built(service.compose.image):
            print(f"{name}\n  built: {existing['Spec']['TaskTemplate']['ContainerSpec']['Image']}")
            continue
        tag = ImageName.parse(service.compose.image).tagged
        digest = ImageName.parse(existing["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]).digest
        print(f"{name}\n  deployed: {tag}@{digest}")
        try:
            newest = images.registry_digest(tag)
            print("  registry: " + ("the same" if newest == digest else f"{tag}@{newest}"))
        except DockerError as error:
            print(f"  registry: {error}")
