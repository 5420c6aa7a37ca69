"""The three steps of a roll: `prepare` on the first node, `switch` on each, `prune` on the last."""

import os
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import docker, drain, images, jobs, records, services, spec, updates, volumes
from .definitions import Service, Stack, node
from .docker import Json
from .errors import StepError
from .updates import Update

# For each stack: how many pinned tags and finished jobs the swarm remembers.
REMEMBERED = 50
# Tells `switch` that this node is the last to roll back, so what the failed release added can go.
LAST_TO_ROLL_BACK = Path("/run/windlass-stacks.last")


def is_rollback() -> bool:
    return bool(os.environ.get("WINDLASS_ROLLBACK"))


def prepare(stacks: list[Stack]) -> None:
    """Everything that must be there before any instance changes."""
    for stack in stacks:
        volumes.guard(stack, is_rollback())
    # Whatever makes the roll wait is found before anything changes.
    planned: list[tuple[Stack, Update]] = []
    for stack in stacks:
        for service in stack.services:
            with _lenient_in_rollback():
                update = updates.plan(service)
                is_elsewhere = not service.may_run_here and (stack.home or service.kind == "published")
                if not is_rollback() and not is_elsewhere and update.is_due:
                    updates.require_ready(update)
                planned.append((stack, update))
    lacks_instances: set[str] = set()
    for stack, update in planned:
        service = update.service
        if stack.home:
            continue
        if service.kind != "published" or _may_start_early(update, stacks):
            with _lenient_in_rollback():
                # It may depend on a published service, whose first instance comes later.
                _deploy(update, stacks, verify_later=stack.name in lacks_instances and not update.existing)
        elif not update.existing:
            lacks_instances.add(stack.name)
    if is_rollback() and _is_last_to_roll_back(stacks):
        LAST_TO_ROLL_BACK.touch()


def _may_start_early(update: Update, stacks: list[Stack]) -> bool:
    """A new published service on one node, such as a database, may be needed by the instances of earlier nodes."""
    if update.existing or len(update.service.nodes) > 1 or is_rollback():
        return False
    return not any(_is_published_on(stray, update.service.nodes[0]) for stray in updates.strays(stacks))


def _is_published_on(existing: Json, node_name: str) -> bool:
    labels = existing["Spec"]["Labels"]
    return bool(labels.get(spec.NODE) == node_name and labels.get(spec.KIND) == "published")


def _release(stacks: list[Stack]) -> str:
    return records.digest([service.compose for stack in stacks for service in stack.services])


def _is_last_to_roll_back(stacks: list[Stack]) -> bool:
    failed = records.get("node", node()["name"])
    holders = [record for record in records.newest_first("node") if record["Spec"]["Labels"][records.VALUE] == failed]
    return failed == _release(stacks) or len(holders) <= 1


def switch(stacks: list[Stack]) -> None:
    """This node's instances, and the stacks that run only here."""
    here = node()["name"]
    records.put("node", here, _release(stacks))
    local = [(stack, service) for stack in stacks for service in stack.services if service.may_run_here]
    # Also for services that Swarm may move here while the registry is unreachable.
    for _, service in local:
        with _lenient_in_rollback():
            volumes.make_folders(service, images.resolve(service))
    for stray in updates.strays(stacks):
        if _is_published_on(stray, here):
            drain.drain(docker.find("containers/json", label=f"com.docker.swarm.service.id={stray['ID']}"))
            services.remove(stray)
    for stack, service in local:
        if service.kind == "published" or stack.home:
            with _lenient_in_rollback():
                _deploy(updates.plan(service), stacks)
    drain.reopen()
    images.retain(stacks, is_rollback())
    if is_rollback() and LAST_TO_ROLL_BACK.exists():
        _remove_strays(stacks)
    LAST_TO_ROLL_BACK.unlink(missing_ok=True)


def _deploy(update: Update, stacks: list[Stack], verify_later: bool = False) -> None:
    if is_rollback():
        try:
            if update.service.kind != "job" and update.is_due:
                updates.carry_out(update, stacks)
        finally:
            records.drop("unverified", update.name)
    elif update.is_due:
        updates.carry_out(update, stacks, verify_later)
    else:
        updates.verify(update.service, update.name)


def prune(stacks: list[Stack]) -> None:
    """Removes what no stack needs. Volumes stay."""
    # A rollback begins on the last node, while the others still run the newer release.
    if is_rollback():
        return
    for stack in stacks:
        for service in stack.services:
            if service.kind == "internal" and not stack.home:
                updates.verify(service, service.swarm_name(service.nodes[0]))
    # So may a node that was skipped, or that rolled back alone.
    ready = services.ready_nodes().values()
    if all(records.get("node", name) in (None, _release(stacks)) for name in node()["members"] if name in ready):
        _remove_strays(stacks)
    members = {records.name_of("node", name) for name in node()["members"]}
    for record in records.newest_first("node"):
        if record["Spec"]["Name"] not in members:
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


def restart(service: Service, stacks: list[Stack]) -> None:
    """This node's instance; a service that Swarm places is restarted from the first of its nodes."""
    if service.kind == "job" or not service.may_run_here or not (service.is_bound or service.nodes[0] == node()["name"]):
        return
    update = updates.plan(service)
    try:
        if service.kind != "scheduled" or not update.existing:
            updates.carry_out(update, stacks)
    finally:
        drain.reopen()
        records.drop("unverified", update.name)


def stop(service: Service) -> None:
    """On all nodes, until it is restarted or any stack changes."""
    for name in sorted({service.swarm_name(name) for name in service.nodes}):
        if existing := services.deployed(name):
            services.remove(existing)


@contextmanager
def _lenient_in_rollback() -> Iterator[None]:
    """A rollback restores all that it can. Failing it would block the roll that brings the repair."""
    try:
        yield
    except StepError as error:
        if not is_rollback():
            raise
        print(f"after the rollback, {error}", flush=True)


def _remove_strays(stacks: list[Stack]) -> None:
    for stray in updates.strays(stacks):
        if not jobs.is_running(stray):
            services.remove(stray)
            records.drop("unverified", stray["Spec"]["Name"])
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
