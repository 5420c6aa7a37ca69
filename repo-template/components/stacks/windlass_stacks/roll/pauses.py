"""Stops services while the component backups replaces their data, and waits until they are back.

The pause is written into the Swarm service, so it outlasts a crash, and any manager can end it. The value of its label is
the number of replicas to return to.
"""

import copy
import time
from contextlib import suppress
from functools import partial

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import definitions
from ..errors import StepError
from ..status import health
from ..storage.plan import name_of
from ..swarm import services
from ..swarm.spec import KIND, NOWHERE, PAUSED, STACK


def _is_paused(service: Json) -> bool:
    return PAUSED in service["Spec"]["Labels"]


def _find(ids: list[str]) -> list[Json]:
    return [service for service in docker.find("services", label=STACK) if service["ID"] in ids]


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


def await_stop(service: Json) -> None:
    deadline = time.monotonic() + service["Spec"]["TaskTemplate"]["ContainerSpec"].get("StopGracePeriod", 0) / 1e9 + 60
    while True:
        ready, tasks = services.ready_nodes(), docker.find("tasks", service=service["ID"])
        if not any(task["Status"]["State"] in ("starting", "running") and task.get("NodeID") in ready for task in tasks):
            return
        if time.monotonic() > deadline:
            raise StepError(f"{service['Spec']['Name']} does not stop")
        time.sleep(0.2)


def pause(ids: list[str]) -> None:
    """Published services go first, so that visitors do not meet half an application."""
    found = _find(ids)
    for is_published in (True, False):
        batch = [service for service in found if (service["Spec"]["Labels"][KIND] == "published") == is_published]
        for service in batch:
            if not _is_paused(service):
                spec = paused(service["Spec"])
                # Saving may stop the service. With the label, `resume` finds it even if this step ends there.
                services.save_data(service | {"Spec": service["Spec"] | {"Labels": spec["Labels"]}})
                services.apply(spec, service)
        for service in batch:
            await_stop(service)


def resume(ids: list[str]) -> None:
    """Dependencies first."""
    found = [service for service in _find(ids) if _is_paused(service)]
    defined = {(stack.name, service.name): service for stack in definitions.load_all() for service in stack.services}
    order = {user: index for index, user in enumerate(defined)}
    for service in sorted(found, key=lambda service: order.get(name_of(service["Spec"]), 0)):
        services.apply(resumed(service["Spec"]), service)
        if (definition := defined.get(name_of(service["Spec"]))) and definition.kind == "internal":
            # The others start in any case; `await_stack` reports the failure.
            with suppress(StepError):
                services.await_healthy(definition, service["Spec"]["Name"], False)


def await_stack(stack: str) -> None:
    """Until this node's instances pass the health checks of their sites."""
    for service in definitions.load(stack).active:
        if service.kind not in ("published", "internal") or not service.may_run_here:
            continue
        name = service.swarm_name(definitions.node().name)
        if not (existing := services.deployed(name)):
            raise StepError(f"{service} is not deployed; run `windlass run stacks restart {stack}`")
        if _is_paused(existing):
            raise StepError(
                f"{service} was stopped by another restore; once that has ended, run `windlass run backups resume {stack}`"
            )
        services.await_healthy(service, name, True, partial(health.problem, service) if health.sites_of(service) else None)


def await_edges() -> None:
    """They send requests to an instance only once their own checks have passed."""
    time.sleep(definitions.node().vars.notice)
