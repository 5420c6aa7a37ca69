"""The three steps of a roll: `prepare` on the first node, `switch` on each, `prune` on the last."""

import os
import socket
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from . import docker, drain, images, instances, jobs, records, services, spec, volumes
from .definitions import Service, Stack, node
from .docker import Json
from .errors import RetryLater, StepError

# For each stack: how many pinned tags and finished jobs the swarm remembers.
REMEMBERED = 50


def is_rollback() -> bool:
    return bool(os.environ.get("WINDLASS_ROLLBACK"))


def prepare(stacks: list[Stack]) -> None:
    """Everything that must be there before any instance changes."""
    for stack in stacks:
        volumes.guard(stack, is_rollback())
    # All images first, so that a missing one changes nothing.
    for stack in stacks:
        for service in stack.services:
            with _lenient_in_rollback():
                images.resolve(service)
    for stack in stacks:
        for service in stack.services:
            if service.kind != "published" and not stack.home:
                with _lenient_in_rollback():
                    _deploy(stack, service)
    if is_rollback():
        _remove_strays(stacks)


def switch(stacks: list[Stack]) -> None:
    """This node's instances, and the stacks that run only here."""
    here = node()["name"]
    records.put("node", here, here)
    local = [(stack, service) for stack in stacks for service in stack.services if service.may_run_here]
    # Also for services that Swarm may move here while the registry is unreachable.
    for _, service in local:
        with _lenient_in_rollback():
            images.resolve(service)
            volumes.make_folders(service)
    for stray in _strays(stacks):
        if stray["Spec"]["Labels"].get(spec.NODE) == here and stray["Spec"].get("EndpointSpec", {}).get("Ports"):
            drain.drain(docker.find("containers/json", label=f"com.docker.swarm.service.id={stray['ID']}"))
            services.remove(stray)
    for stack, service in local:
        if service.kind == "published" or stack.home:
            with _lenient_in_rollback():
                _deploy(stack, service)
    drain.refuse_connections([])
    images.retain(stacks, is_rollback())


def prune(stacks: list[Stack]) -> None:
    """Removes what no stack needs. Volumes stay."""
    # A rollback begins on the last node, while the others still run the newer release.
    if is_rollback():
        return
    _remove_strays(stacks)
    for record in records.newest_first("node"):
        if record["Spec"]["Labels"][records.VALUE] not in node()["members"]:
            records.forget(record)
    in_use = {records.name_of("image", service.compose["image"]) for stack in stacks for service in stack.services}
    names = {stack.name for stack in stacks}
    for kind in ("image", "job"):
        seen: Counter[str] = Counter()
        for record in records.newest_first(kind):
            owner = record["Spec"]["Labels"][records.STACK]
            seen[owner] += 1
            if (owner not in names or seen[owner] > REMEMBERED) and record["Spec"]["Name"] not in in_use:
                records.forget(record)


def restart(stack: Stack, service: Service) -> None:
    """This node's instance; a service that Swarm places is restarted from the first of its nodes."""
    if (
        service.kind in ("published", "internal")
        and service.may_run_here
        and (service.is_bound or service.nodes[0] == node()["name"])
    ):
        try:
            _deploy(stack, service, force=True)
        finally:
            drain.refuse_connections([])


@contextmanager
def _lenient_in_rollback() -> Iterator[None]:
    """A rollback restores all that it can. Failing it would block the roll that brings the repair."""
    try:
        yield
    except StepError as error:
        if not is_rollback():
            raise
        print(f"after the rollback, {error}", flush=True)


def _deploy(stack: Stack, service: Service, force: bool = False) -> None:
    if service.kind == "job" and is_rollback():
        return
    target = node()["name"] if service.may_run_here else service.nodes[0]
    image = images.resolve(service)
    wanted = spec.build(service, image, target)
    existing = services.deployed(wanted["Name"])
    if service.kind == "job" and records.get("job", wanted["Labels"][spec.DIGEST]):
        return
    if service.kind != "job" and services.is_current(existing, wanted) and not force:
        return
    if not {*service.nodes} & {*services.ready_nodes().values()}:
        raise RetryLater(f"{service} cannot be updated while {' and '.join(service.nodes)} is down")
    if service.writer and not is_rollback():
        _require_database(service)
    volumes.make_folders(service)
    volumes.make_folders_there(service, image)
    _remove_rivals(stack, service, wanted)
    if service.kind == "job":
        jobs.run_once(service, wanted)
    elif service.kind == "scheduled":
        jobs.schedule(service, wanted, is_rollback())
    elif service.kind == "published":
        print(f"replacing {service} on {target}", flush=True)
        instances.replace(service, wanted, existing)
    else:
        print(f"updating {service}", flush=True)
        services.apply(wanted, existing)
        services.await_healthy(service, wanted["Name"], existing is None)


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


def _strays(stacks: list[Stack]) -> list[Json]:
    wanted = {service.swarm_name(name) for stack in stacks for service in stack.services for name in service.nodes}
    return [found for found in docker.find("services", label=spec.STACK) if found["Spec"]["Name"] not in wanted]


def _remove_rivals(stack: Stack, service: Service, wanted: Json) -> None:
    """A renamed database must not start on the files of its predecessor while that still runs."""
    if not volumes.writable(wanted) or (service.kind == "published" and len(service.nodes) > 1):
        return
    for stray in _strays([stack]):
        if stray["Spec"]["Labels"][spec.STACK] == service.stack and volumes.writable(stray["Spec"]) & volumes.writable(wanted):
            services.remove(stray)
            if stray["Spec"]["Labels"].get(spec.NODE) != node()["name"]:
                # Swarm does not report when the container of a removed service has stopped on another node.
                time.sleep(stray["Spec"]["TaskTemplate"]["ContainerSpec"]["StopGracePeriod"] / spec.SECOND + 2)


def _remove_strays(stacks: list[Stack]) -> None:
    for stray in _strays(stacks):
        if not jobs.is_running(stray):
            services.remove(stray)
    for kind in ("secrets", "configs"):
        for found in docker.find(kind, label=spec.STACK):
            docker.remove_unused(f"/{kind}/{found['ID']}")
    networks = {network["name"] for stack in stacks for service in stack.services for network in service.compose["networks"]}
    deadline = time.monotonic() + 10
    for network in docker.find("networks", label=spec.STACK):
        while (
            network["Name"] not in networks
            and not docker.remove_unused(f"/networks/{network['Id']}")
            and time.monotonic() < deadline
        ):
            time.sleep(0.5)
