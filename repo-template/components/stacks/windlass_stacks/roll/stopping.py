"""Stops a stack's Swarm services, which stay defined: for the task `stop`, and for `x-stopped`."""

from collections.abc import Iterable

from windlass_lib.docker import Json

from .. import progress
from ..definitions import Service
from ..storage import consent, guard
from ..swarm import records, services, spec


def deployed(chosen: Iterable[Service]) -> list[tuple[Service, Json]]:
    """Their Swarm services on all nodes, dependants first."""
    return [
        (service, existing)
        for service in reversed(list(chosen))
        for swarm_name in sorted({service.swarm_name(node_name) for node_name in service.nodes})
        for existing in services.pair(swarm_name)
    ]


def running(chosen: Iterable[Service]) -> list[tuple[Service, Json]]:
    return [(service, existing) for service, existing in deployed(chosen) if not spec.is_stopped(existing["Spec"])]


def require_saved(found: list[tuple[Service, Json]]) -> None:
    """Refuses to delete data with the containers."""
    consent.require([refusal for service, existing in found for refusal in guard.unsaved(service, existing["Spec"])])


def stop(existing: Json, labels: dict[str, str] | None = None) -> None:
    stopped = spec.stopped(existing["Spec"])
    stopped["Labels"] |= labels or {}
    if "Replicated" in existing["Spec"]["Mode"]:
        services.stop(existing | {"Spec": stopped})
    else:
        services.apply(stopped, existing)


def stop_as_defined(found: list[tuple[Service, Json]]) -> None:
    for service, existing in found:
        progress.step(f"{service.stack}: stopping {service.name}")
        stop(existing, {spec.STOPPED: "yes"})
        records.drop("unverified", services.usual_name(existing))
