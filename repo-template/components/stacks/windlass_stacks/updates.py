"""Brings one service to its definition."""

import socket
import time
from dataclasses import dataclass

from . import docker, images, instances, jobs, records, services, spec, volumes
from .definitions import Service, Stack, node
from .docker import Json
from .errors import RetryLater


@dataclass(frozen=True)
class Update:
    service: Service
    wanted: Json
    existing: Json | None

    @property
    def name(self) -> str:
        return str(self.wanted["Name"])

    @property
    def is_due(self) -> bool:
        if self.service.kind == "job":
            return not records.get("job", self.wanted["Labels"][spec.DIGEST])
        return not services.is_current(self.existing, self.wanted)


def plan(service: Service) -> Update:
    """For this node, or for the service's first node if it may not run here."""
    wanted = spec.build(service, images.resolve(service), node()["name"] if service.may_run_here else service.nodes[0])
    return Update(service, wanted, services.deployed(wanted["Name"]))


def require_ready(update: Update) -> None:
    service = update.service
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
    """Our services that no stack defines."""
    wanted = {service.swarm_name(name) for stack in stacks for service in stack.services for name in service.nodes}
    return [found for found in docker.find("services", label=spec.STACK) if found["Spec"]["Name"] not in wanted]


def carry_out(update: Update, stacks: list[Stack], verify_later: bool = False) -> None:
    service = update.service
    print(f"deploying {service}", flush=True)
    volumes.make_folders(service, update.wanted["TaskTemplate"]["ContainerSpec"]["Image"])
    for stray in strays(stacks):
        if volumes.are_rivals(stray["Spec"], update.wanted):
            services.remove(stray)
    if service.kind == "job":
        return jobs.run_once(service, update.wanted)
    if service.kind == "scheduled":
        return services.apply(update.wanted, update.existing)
    # Without this, a retry would take a service for healthy because its specification is current.
    records.put("unverified", update.name, update.name, service.stack)
    if service.kind == "published" and service.may_run_here:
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
    if service.kind == "published" and service.may_run_here:
        instances.verify(service, name, is_new=True)
    else:
        services.await_healthy(service, name, is_new=True)
    records.drop("unverified", name)
