"""Stops the services of stacks while their data is replaced, and waits until they are back.

The pause is written into the Swarm service, so it outlasts a crash, and any manager can end it.
"""

import copy
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial

from .errors import Failure, HalfReplaced
from .system import Json

# Only nodes with stacks have this package.
with suppress(ImportError):
    from windlass_stacks import definitions, docker, health, services
    from windlass_stacks.errors import StepError

STACK, SERVICE, KIND = "windlass.stack", "windlass.service", "windlass.kind"
# Its value is the number of replicas to return to.
PAUSED = "windlass.paused"
# This also stops global services, and jobs that a timer starts.
NOWHERE = "node.id==paused"
User = tuple[str, str]


def paused(spec: Json) -> Json:
    spec = copy.deepcopy(spec)
    mode, placement = spec["Mode"].get("Replicated", {}), spec["TaskTemplate"].setdefault("Placement", {})
    # A job that was running is not started again.
    spec["Labels"][PAUSED] = str(0 if spec["Labels"][KIND] == "scheduled" else mode.get("Replicas", 0))
    mode["Replicas"] = 0
    placement["Constraints"] = [*placement.get("Constraints", []), NOWHERE]
    return spec


def resumed(spec: Json) -> Json:
    spec = copy.deepcopy(spec)
    spec["Mode"].get("Replicated", {})["Replicas"] = int(spec["Labels"].pop(PAUSED))
    placement = spec["TaskTemplate"]["Placement"]
    placement["Constraints"] = [entry for entry in placement.get("Constraints", []) if entry != NOWHERE]
    return spec


@contextmanager
def _as_failure() -> Iterator[None]:
    try:
        yield
    except StepError as error:
        raise Failure(str(error)) from error


def _user(service: Json) -> User:
    return service["Spec"]["Labels"][STACK], service["Spec"]["Labels"][SERVICE]


def _is_paused(service: Json) -> bool:
    return PAUSED in service["Spec"]["Labels"]


def _find(is_affected: Callable[[User], bool]) -> list[Json]:
    found = docker.find("services", label=STACK)
    lasting = [service for service in found if service["Spec"]["Labels"].get(KIND) in ("published", "internal", "scheduled")]
    return [service for service in lasting if is_affected(_user(service))]


def _await_stop(service: Json) -> None:
    deadline = time.monotonic() + service["Spec"]["TaskTemplate"]["ContainerSpec"].get("StopGracePeriod", 0) / 1e9 + 60
    while True:
        ready, tasks = services.ready_nodes(), docker.find("tasks", service=service["ID"])
        if not any(task["Status"]["State"] in ("starting", "running") and task.get("NodeID") in ready for task in tasks):
            return
        if time.monotonic() > deadline:
            raise Failure(f"{service['Spec']['Name']} does not stop")
        time.sleep(0.2)


@_as_failure()
def pause(is_affected: Callable[[User], bool]) -> None:
    """Chooses by stack and service. Published services go first, so that visitors do not meet half an application."""
    found = _find(is_affected)
    for is_published in (True, False):
        batch = [service for service in found if (service["Spec"]["Labels"][KIND] == "published") == is_published]
        for service in batch:
            if not _is_paused(service):
                services.apply(paused(service["Spec"]), service)
        for service in batch:
            _await_stop(service)


@_as_failure()
def resume(is_affected: Callable[[User], bool]) -> None:
    """Dependencies first."""
    found = [service for service in _find(is_affected) if _is_paused(service)]
    defined = {(stack.name, service.name): service for stack in definitions.load_all() for service in stack.services}
    order = {user: index for index, user in enumerate(defined)}
    for service in sorted(found, key=lambda service: order.get(_user(service), 0)):
        services.apply(resumed(service["Spec"]), service)
        if (definition := defined.get(_user(service))) and definition.kind == "internal":
            # The others start in any case; `await_stack` reports the failure.
            with suppress(StepError):
                services.await_healthy(definition, service["Spec"]["Name"], False)


@contextmanager
def stopped(is_affected: Callable[[User], bool], *, always_resume: bool = False) -> Iterator[None]:
    """What was paused before stays paused, and so does everything if the data is left half replaced."""
    with _as_failure():
        running = {_user(service) for service in _find(is_affected) if not _is_paused(service)}
    try:
        pause(is_affected)
        yield
    except HalfReplaced as error:
        if always_resume or not running:
            raise
        stack, running = min(running)[0], set()
        raise HalfReplaced(
            f"{stack} stays stopped: restore again, then run `windlass run backups resume {stack}`. {error}"
        ) from None
    finally:
        resume(running.__contains__)


@_as_failure()
def await_stack(stack: str) -> None:
    """Until this node's instances pass the health checks of their sites."""
    for service in definitions.load(stack).services:
        if service.kind not in ("published", "internal") or not service.may_run_here:
            continue
        name = service.swarm_name(definitions.node()["name"])
        if not (existing := services.deployed(name)):
            raise Failure(f"{service} is not deployed; run `windlass run stacks restart {stack}`")
        if _is_paused(existing):
            raise Failure(
                f"{service} was stopped by another restore; once that has ended, run `windlass run backups resume {stack}`"
            )
        services.await_healthy(service, name, True, partial(health.problem, service) if health.sites_of(service) else None)


def await_edges() -> None:
    """They send requests to an instance only once their own checks have passed."""
    time.sleep(definitions.node()["vars"]["notice"])
