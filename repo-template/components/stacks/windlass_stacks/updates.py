"""Brings one service to its definition."""

import socket
import time

from . import docker, images, instances, jobs, records, references, roll_plan, services, spec, update_plan, volume_plan, volumes
from .definitions import Service, Stack, node
from .docker import Json
from .errors import RetryLater
from .update_plan import Method, Update


def plan(service: Service) -> Update:
    """For this node, or for the service's first node if it may not run here."""
    node_name = node()["name"] if service.may_run_here else service.nodes[0]
    wanted = references.provide_spec(service, images.resolve(service), node_name)
    return Update(service, wanted, services.deployed(wanted["Name"]))


def is_finished_job(update: Update) -> bool:
    return update.service.kind == "job" and bool(records.get("job", update.wanted["Labels"][spec.DIGEST]))


def require_ready(update: Update) -> None:
    service = update.service
    if not update_plan.is_due(update, is_finished_job(update)):
        return
    if not {*service.nodes} & {*services.ready_nodes().values()}:
        raise RetryLater(f"{service} cannot be updated while {' and '.join(service.nodes)} is down")
    if service.kind == "scheduled" and update.existing and jobs.is_running(update.existing):
        raise RetryLater(f"{service} is running. `windlass run stacks stop {service.stack} {service.name}` ends it")
    if service.writer:
        _require_database(service)


def _require_database(service: Service) -> None:
    """The proxy accepts every connection, but only a member of Galera greets."""
    deadline = time.monotonic() + 15
    while True:
        try:
            with socket.create_connection((node()["db_hosts"][service.writer], 3306), timeout=5) as connection:
                if connection.recv(1):
                    return
        except OSError:
            pass
        if time.monotonic() > deadline:
            raise RetryLater(f"{service.stack}: no member of Galera is ready for its database")
        time.sleep(1)


def strays(stacks: list[Stack]) -> list[Json]:
    return roll_plan.strays(stacks, docker.find("services", label=spec.STACK))


def carry_out(update: Update, stacks: list[Stack], verify_later: bool = False) -> None:
    service = update.service
    print(f"deploying {service}", flush=True)
    volumes.make_folders(service, update.wanted["TaskTemplate"]["ContainerSpec"]["Image"])
    for stray in strays(stacks):
        if volume_plan.are_rivals(stray["Spec"], update.wanted):
            services.remove(stray)
    method = update_plan.method(service, node()["name"])
    if method is Method.RUN_ONCE:
        return jobs.run_once(service, update.wanted)
    if method is Method.SCHEDULE:
        return services.apply(update.wanted, update.existing)
    # Without this, a retry would take a service for healthy because its specification is current.
    records.put("unverified", update.name, update.name, service.stack)
    if method is Method.DRAIN_AND_REPLACE:
        instances.replace(service, update.wanted, update.existing)
    else:
        services.apply(update.wanted, update.existing)
        if verify_later:
            return
        services.await_healthy(service, update.name, update.existing is None)
    records.drop("unverified", update.name)


def verify(service: Service, name: str) -> None:
    """Completes an update that was interrupted, failed, or could not be judged yet."""
    if not records.get("unverified", name):
        return
    if update_plan.method(service, node()["name"]) is Method.DRAIN_AND_REPLACE:
        instances.verify(service, name, is_new=True)
    else:
        services.await_healthy(service, name, is_new=True)
    records.drop("unverified", name)
