"""Starts a service's new container beside the old one, moves the traffic, and drains the old one.

Wherever this is interrupted, one of the two serves and the other is on standby, which `tidy` removes.
"""

import time
from collections.abc import Callable

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import ports, progress
from ..definitions import Service, Stack, is_rollback, node
from ..diagnosis import first_release
from ..errors import ContainerError, StepError
from ..roll import update_plan
from ..roll.update_plan import Update
from ..status import crashes, health, logs
from ..swarm import events, services
from ..swarm.spec import SERVICE, STACK
from . import address_plan, addresses, drain, instances, memory, plan as handover_plan, standby
from .memory import NoRoom
from .plan import Remedy, Shortage
from .sockets import Sockets
from .trial import Trial

# Seconds that Swarm may take to act on a removed service.
SWARM_REACTS = 30


def _predecessor(update: Update) -> Json | None:
    """The Swarm service beside which the new one starts."""
    if update.is_new or not handover_plan.can_run_twice(update.service, update.node_name == node().name):
        return None
    return update.existing if update.existing and services.running(update.existing) else None


def require_room(update: Update) -> None:
    """Refuses a release before its migrations run."""
    if old := _predecessor(update):
        try:
            memory.require_room(update.service, old)
        except NoRoom:
            if _remedy(update.service, old) is Remedy.REFUSE:
                raise


def _remedy(service: Service, old: Json) -> Remedy:
    if service.kind == "published":
        return handover_plan.remedy(Shortage(is_rollback(), not health.problem(service), instances.healthy_peers(service)))
    _, usage = memory.usage_of(old)
    return handover_plan.remedy(Shortage(is_rollback(), bool(usage and usage.is_listening), 0))


def replace(update: Update, stacks: list[Stack]) -> bool:
    """Returns False if the old container must stop first."""
    tidy(update.service, update.name, stacks)
    if not (old := _predecessor(update)):
        return False
    try:
        _start_beside(update, old, stacks)
    except NoRoom as error:
        if _remedy(update.service, old) is Remedy.REFUSE:
            raise
        progress.step(f"{error.summary}, so the old one stops first")
        return False
    return True


def _start_beside(update: Update, old: Json, stacks: list[Stack]) -> None:
    service, spec = update.service, handover_plan.successor(update.wanted, old["Spec"]["Name"])
    _await_stopped(spec)
    await_removed(stacks, lambda: handover_plan.has_ample_room(service, memory.usage_of(old)[1]))
    memory.require_room(service, old)
    # A twin does not bind its published ports, so its rule would take another program's traffic.
    if taken := set(filter(ports.has_listener, handover_plan.added_ports(service, old["Spec"]))):
        raise StepError(f"{service} cannot publish port {min(taken)}: another program on {node().name} listens on it")
    neighbours = address_plan.neighbours(service, stacks)
    standby.put(update.name, spec["Name"])
    services.apply(spec, None)
    trial = Trial(service, old, docker.call("GET", f"/services/{spec['Name']}"), bool(neighbours))
    healthy_at, has_switched = None, False
    try:
        _judge(trial)
        # A crash while the old container drains must count.
        healthy_at = time.time()
        trial.release()
        addresses.reload_proxies(neighbours)
        standby.put(update.name, old["Spec"]["Name"])
        ports.steer()
    except StepError:
        standby.put(update.name, spec["Name"])
        raise
    else:
        has_switched = True
        if service.tcp_ports:
            drain.reopen(service.tcp_ports)
        # Docker deletes a log that is not archived with the service.
        for task in services.running(old)[-1:] if service.compose.logging else []:
            logs.keep(service, task, logs.read(service, task, tail=200), has_failed=False)
    finally:
        tidy(service, update.name, stacks, has_switched)
        if healthy_at or not first_release.was_never_healthy(service.stack, update.name):
            crashes.settle(update.name, service.stack, healthy_at)


def _judge(trial: Trial) -> None:
    try:
        trial.await_healthy()
    except ContainerError as error:
        if not is_rollback():
            raise
        # It may need another service that is not restored yet.
        print(f"after the rollback, {error}", flush=True)


def tidy(service: Service, name: str, stacks: list[Stack], has_switched: bool = False) -> None:
    """Drains and removes the Swarm service on standby, if there is one. `has_switched`: its successor has just taken over."""
    for spare in services.pair(name)[1:]:
        ports.steer()
        neighbours = address_plan.neighbours(service, stacks)
        has_closed_ports = _drain(service, spare, neighbours)
        if has_switched:
            # No guard precedes a rollback, and visitors may have written since the guard of a release.
            services.save_data(spare)
        docker.call("DELETE", f"/services/{spare['ID']}")
        _forget_address(spare, neighbours)
        if service.kind != "published":
            # Another node may switch it next.
            standby.drop(name)
        if not handover_plan.may_stop_later(service, has_switched and not is_rollback(), has_closed_ports):
            _await_stopped(spare["Spec"])
        if has_closed_ports:
            drain.reopen(service.tcp_ports)
            time.sleep(node().vars.notice)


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


def _drain(service: Service, spare: Json, neighbours: list[Service]) -> bool:
    """Returns whether it had to close the published ports."""
    containers = [Sockets(container) for container in services.containers(spare)]
    # A proxy on another node may know only this address yet.
    if neighbours and all(neighbour.nodes == [node().name] for neighbour in neighbours):
        for container in containers:
            container.refuse_containers()
    limit, notice = node().vars.drain, node().vars.notice
    if drain.await_clear(containers, min(notice, limit), idle_from=limit):
        return False
    if service.kind != "published" or not instances.healthy_peers(service):
        drain.await_clear(containers, limit - notice, idle_from=0)
        return False
    # An edge that keeps its connections open, as with HTTP/2, stops using them only when its health check fails.
    drain.close(service.tcp_ports)
    drain.await_clear(containers, limit, idle_from=notice)
    return True


def _forget_address(removed: Json, neighbours: list[Service]) -> None:
    """Swarm withdraws the address two seconds before it stops the container. Afterwards, connections to it would hang."""
    if addresses.has_proxies(neighbours):
        name, networks = removed["Spec"]["Name"], address_plan.networks_of(neighbours)
        _await(lambda: all(owner != name for owner, _ in addresses.current(networks)), SWARM_REACTS, poll=0.1)
        addresses.reload_proxies(neighbours)


def _await_stopped(spec: Json) -> None:
    label = f"{standby.SWARM_NAME}={spec['Name']}"
    _await(lambda: not docker.find("containers/json", label=label), update_plan.grace_period(spec) + SWARM_REACTS, poll=0.5)


def _await(is_done: Callable[[], bool], seconds: float, poll: float) -> None:
    deadline = time.monotonic() + seconds
    while not is_done() and time.monotonic() < deadline:
        progress.heartbeat()
        events.wait(poll)
