"""Drains and removes the Swarm service on standby: the old one after a release, or the new one after a failure."""

import threading
import time
from collections.abc import Callable

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import ports, progress
from ..definitions import Service, Stack, is_rollback, node, sites
from ..roll import update_plan
from ..swarm import events, services
from ..swarm.spec import SERVICE, STACK
from ..trial import proxy as trial_proxy, spares
from . import address_plan, addresses, drain, instances, memory, plan as handover_plan, standby
from .sockets import Sockets

# Seconds that Swarm may take to act on a removed service.
SWARM_REACTS = 30
# Background workers that are updated together may all need room.
_dropping = threading.Lock()


def tidy(service: Service, name: str, stacks: list[Stack], has_served: bool = False) -> None:
    """Also ends the service's trial. `has_served`: the one on standby has had visitors since the guards looked."""
    is_here = service.kind == "published" and name == service.swarm_name(node().name)
    was_kept = is_here and trial_proxy.name_of(service) in spares.kept()
    # Without quorum this fails, and the proxy stays.
    on_standby = services.pair(name)[1:]
    if proxy := trial_proxy.find(trial_proxy.name_of(service)) if is_here else None:
        trial_proxy.forget(proxy)
        ports.steer()
        trial_proxy.stop(proxy)
    for spare in on_standby:
        _remove(service, spare, stacks, has_served or was_kept, was_kept)
        if service.kind != "published":
            # Another node may switch it next.
            standby.drop(name)
    if is_here:
        spares.forget(trial_proxy.name_of(service))


def _remove(service: Service, spare: Json, stacks: list[Stack], has_served: bool, was_kept: bool) -> None:
    ports.steer()
    neighbours = address_plan.neighbours(service, stacks)
    containers = [Sockets(container) for container in services.containers(spare)]
    # A proxy on another node may know only this address yet.
    if neighbours and all(neighbour.nodes == [node().name] for neighbour in neighbours):
        for container in containers:
            container.refuse_containers()
    # All nodes remove the containers that they have kept at the same time, so none may close its ports.
    has_closed_ports = drain_spare(service, containers, may_close=not was_kept or (is_rollback() and is_held_open(service)))
    if has_served:
        # No guard precedes a rollback, and visitors may have written since the guard of a release.
        services.save_data(spare)
    docker.call("DELETE", f"/services/{spare['ID']}")
    _forget_address(spare, neighbours)
    if not handover_plan.may_stop_later(service, has_served and not is_rollback(), has_closed_ports):
        await_stopped(spare["Spec"])
    if has_closed_ports:
        reopen(service)


def is_held_open(service: Service) -> bool:
    """Whether an edge may keep requests with a container that has lost its port, as over HTTP/2."""
    return any(not site.is_plain for site in sites() if site.port in service.tcp_ports)


def drain_spare(service: Service, containers: list[Sockets], may_close: bool = True) -> bool:
    """Returns whether it had to close the published ports."""
    limit, notice = node().vars.drain, node().vars.notice
    if drain.await_clear(containers, min(notice, limit), idle_from=limit):
        return False
    if not may_close or service.kind != "published" or not instances.healthy_peers(service):
        drain.await_clear(containers, limit - notice, idle_from=0)
        return False
    # An edge that keeps its connections open, as with HTTP/2, stops using them only when its health check fails.
    drain.close(service.tcp_ports)
    drain.await_clear(containers, limit, idle_from=notice)
    return True


def reopen(service: Service) -> None:
    """Returns once the edges can have noticed."""
    drain.reopen(service.tcp_ports)
    time.sleep(node().vars.notice)


def kept_services(stacks: list[Stack], names: list[str]) -> list[Service]:
    published = (service for stack in stacks for service in stack.services if service.kind == "published")
    return [service for service in published if trial_proxy.name_of(service) in names and service.may_run_here]


def end_trials(stacks: list[Stack], names: list[str]) -> None:
    """Leaves one container of each of these services."""
    for service in kept_services(stacks, names):
        tidy(service, service.swarm_name(node().name), stacks)
    # These services have left the node, with both their containers.
    for name in {*names} & {*spares.kept()}:
        if proxy := trial_proxy.find(name):
            trial_proxy.stop(proxy)
            ports.steer()
        spares.forget(name)


def drop_spares(stacks: list[Stack], unless_ample: bool = False) -> bool:
    """Frees the memory of the kept containers, so that keeping them refuses no release. Returns whether there were any."""
    with _dropping:
        # A rollback is about to return to them.
        kept = [] if is_rollback() else kept_services(stacks, spares.kept())
        found = [spare for service in kept for spare in services.pair(service.swarm_name(node().name))[1:]]
        if not found or (unless_ample and handover_plan.can_afford([memory.measure(spare["ID"]) for spare in found])):
            return False
        progress.step(f"memory is short, so the second container of {', '.join(sorted({it.stack for it in kept}))} stops")
        end_trials(stacks, spares.kept())
        for spare in found:
            await_stopped(spare["Spec"])
        return True


def await_removed(stacks: list[Stack], has_room: Callable[[], bool] = lambda: False) -> None:
    """Before a container starts, because it may need the memory of one that `tidy` has left to stop."""
    lone = [service for stack in stacks for service in stack.services if service.nodes == [node().name]]

    def stopping() -> list[Service]:
        found = handover_plan.removed(lone, docker.find("containers/json", label=STACK), docker.find("services", label=STACK))
        names = {(container["Labels"][STACK], container["Labels"][SERVICE]) for container in found}
        return [service for service in lone if (service.stack, service.name) in names]

    if lone and (awaited := stopping()) and not has_room():
        slowest = max(awaited, key=lambda service: service.compose.stop_grace_period)
        progress.step(f"{slowest.stack}: waiting until the replaced container of {slowest.name} has stopped")
        _await(lambda: not stopping(), slowest.compose.stop_grace_period / 1000 + SWARM_REACTS, poll=0.5)


def _forget_address(removed: Json, neighbours: list[Service]) -> None:
    """Swarm withdraws the address two seconds before it stops the container. Afterwards, connections to it would hang."""
    if addresses.has_proxies(neighbours):
        name, networks = removed["Spec"]["Name"], address_plan.networks_of(neighbours)
        _await(lambda: all(owner != name for owner, _ in addresses.current(networks)), SWARM_REACTS, poll=0.1)
        addresses.reload_proxies(neighbours)


def await_stopped(spec: Json) -> None:
    label = f"{standby.SWARM_NAME}={spec['Name']}"
    _await(lambda: not docker.find("containers/json", label=label), update_plan.grace_period(spec) + SWARM_REACTS, poll=0.5)


def _await(is_done: Callable[[], bool], seconds: float, poll: float) -> None:
    deadline = time.monotonic() + seconds
    while not is_done() and time.monotonic() < deadline:
        progress.heartbeat()
        events.wait(poll)
