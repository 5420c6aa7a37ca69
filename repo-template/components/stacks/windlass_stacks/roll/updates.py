"""Brings one service to its definition."""

import socket
import threading
import time
from dataclasses import replace

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import progress
from ..database import guard as database_guard, passwords
from ..definitions import REBUILDING, Service, Stack, node, version_of
from ..diagnosis import first_release
from ..errors import RetryLater
from ..handover import handover, instances, retire
from ..images import images, prefetch
from ..keep import guard as keep_guard
from ..move import guard as move_guard
from ..storage import plan as storage_plan, volume_plan
from ..storage.plan import name_of
from ..swarm import jobs, records, references, services, spec, verdicts
from . import new_machine, pauses, plan as roll_plan, update_plan
from .update_plan import Method, Update

# PostgreSQL sends nothing first, but answers this with one byte.
SSL_REQUEST = bytes.fromhex("0000000804d2162f")
# The guards rewrite records that concurrent updates share.
_guarding = threading.Lock()


def plan(service: Service, node_name: str = "") -> Update:
    """By default for this node, or for the service's first node if it may not run here."""
    node_name = node_name or (node().name if service.may_run_here else service.nodes[0])
    wanted = move_guard.redirected(references.provide_spec(service, images.resolve(service), node_name))
    return Update(service, wanted, services.deployed(wanted["Name"]), node_name)


def related(planned: list[Update], stacks: list[Stack]) -> list[Update]:
    """Fills in `previous` and `siblings`."""
    wanted = [update.wanted for update in planned]
    defined = {(service.stack, service.name) for stack in stacks for service in stack.services}
    deployed = [existing["Spec"] for existing in docker.find("services", label=spec.STACK)]
    pairs = storage_plan.successions(deployed, wanted, defined)
    result = []
    for update in planned:
        previous = sorted((old for old, new in pairs if new is update.wanted), key=lambda old: old["Name"] != update.name)
        siblings = [other for other in wanted if name_of(other)[0] == update.service.stack]
        result.append(replace(update, previous=previous, siblings=siblings))
    return result


def is_due(update: Update) -> bool:
    return update_plan.is_due(update, is_finished_job(update))


def is_finished_job(update: Update) -> bool:
    return update.service.kind == "job" and bool(records.get("job", update.wanted["Labels"][spec.DIGEST]))


def require_ready(update: Update) -> None:
    service = update.service
    if not {*service.nodes} & {*services.ready_nodes().values()}:
        raise RetryLater(f"{service} cannot be updated while {' and '.join(service.nodes)} is down")
    if service.kind == "scheduled" and update.existing and jobs.is_running(update.existing):
        raise RetryLater(f"{service} is running. `windlass run stacks stop {service.stack} {service.name}` ends it")
    if service.writer:
        _require_database(service)


def require_unpaused(stack: str) -> None:
    # A repeated `windlass rebuild` rolls before it continues its restore.
    if REBUILDING.exists():
        return
    for existing in docker.find("services", label=spec.PAUSED):
        if name_of(existing["Spec"])[0] == stack:
            raise RetryLater(f"{stack} {verdicts.why_stopped(existing)}")


def pull_elsewhere(early: list[Update], due: list[Update]) -> None:
    """Before anything changes. For those in `early`, Swarm would otherwise pull while the service is down."""
    active = {member["ID"] for member in docker.find("nodes") if member["Spec"]["Availability"] == "active"}
    others = {name for member, name in services.ready_nodes().items() if member in active} - {node().name}
    now = [(name, image) for name, image in roll_plan.pulls(early, node().name) if name in others]
    later = [(name, spec.container_of(update.wanted)["Image"]) for update in due for name in others & {*update.service.nodes}]
    prefetch.deliver(now, later)


def _require_database(service: Service) -> None:
    """The proxy accepts every connection, but only a usable server answers."""
    port, request, server = (5432, SSL_REQUEST, "PostgreSQL") if service.postgresql else (3306, b"", "Galera")
    deadline = time.monotonic() + 15
    while True:
        try:
            with socket.create_connection((node().db_hosts[service.writer], port), timeout=5) as connection:
                connection.sendall(request)
                if connection.recv(1):
                    return
        except OSError:
            pass
        if time.monotonic() > deadline:
            raise RetryLater(f"{service.stack}: no member of {server} is ready for its database")
        time.sleep(1)


def strays(stacks: list[Stack]) -> list[Json]:
    return roll_plan.strays(stacks, docker.find("services", label=spec.STACK))


def carry_out(update: Update, stacks: list[Stack], verify_later: bool = False) -> None:
    service = update.service
    require_unpaused(service.stack)
    with _guarding:
        update = keep_guard.before_start(update)
        database_guard.before_start(update, stacks)
        move_guard.before_start(update)
        for stray in strays(stacks):
            if volume_plan.are_rivals(stray["Spec"], update.wanted):
                services.remove(stray)
    if new_machine.is_held(service.stack):
        return _create_paused(update)
    method = update_plan.method(service, node().name)
    if method is Method.RUN_ONCE:
        _make_room(stacks)
        return jobs.run_once(service, update.wanted)
    if method is Method.SCHEDULE:
        return services.apply(update.wanted, update.existing)
    progress.step(f"{service.stack}: starting {service.name}")
    # Without this, a retry would take a service for healthy because its specification is current.
    records.put("unverified", update.name, update.name, service.stack)
    if handover.replace(update, stacks, lambda name: plan(service, name)):
        return _finish(update)
    _make_room(stacks)
    if update.previous and not service.starts_first and len(service.nodes) == 1:
        progress.step(f"{service.stack}: {service.name} stops first, and is down until its new container is healthy")
    if method is Method.DRAIN_AND_REPLACE and update.node_name == node().name:
        instances.replace(service, update.name, update.is_new, lambda: _apply(update))
    else:
        _apply(update)
        if verify_later:
            return
        services.await_healthy(service, update.name, update.is_new)
        if service.kind == "published" and (not update.is_new or first_release.is_pending(service.stack)):
            # Its node probes it in its turn.
            return
    _finish(update)


def _make_room(stacks: list[Stack]) -> None:
    retire.drop_spares(stacks, unless_ample=True)
    retire.await_removed(stacks)


def _create_paused(update: Update) -> None:
    """The restore starts the services, and runs the jobs."""
    if update.service.kind != "job":
        progress.step(f"{update.service.stack}: {update.service.name} waits for the restore")
        services.apply(pauses.paused(update.wanted), update.existing)


def _finish(update: Update) -> None:
    service = update.service
    records.drop("unverified", update.name)
    progress.step(f"{service.stack}: {service.name} switched to {version_of(service.compose.image)}")


def _apply(update: Update) -> None:
    services.apply(update.wanted, update.existing)
    passwords.apply(update)


def verify(service: Service, name: str) -> None:
    """Completes an update that was interrupted, failed, or could not be judged yet."""
    if not records.get("unverified", name):
        return
    if service.kind == "published" and name == service.swarm_name(node().name):
        instances.verify(service, name, is_new=True)
    else:
        services.await_healthy(service, name, is_new=True)
    records.drop("unverified", name)
