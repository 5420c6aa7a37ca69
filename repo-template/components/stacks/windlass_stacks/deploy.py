"""The three steps of a roll: `prepare` on the first node, `switch` on each, `prune` on the last."""

import os
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import assert_never

from . import docker, drain, images, jobs, records, retention, roll_plan, services, spec, update_plan, updates, volumes
from .definitions import Service, Stack, node
from .errors import StepError
from .roll_plan import Chore, Deploy, Provide, Step, Switch, Verify
from .update_plan import Action, Update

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
                if roll_plan.must_be_ready(stack, service, node()["name"], is_rollback()):
                    updates.require_ready(update)
                planned.append((stack, update))
    _apply(roll_plan.prepare(planned, is_rollback(), lambda: updates.strays(stacks)), stacks)


def switch(stacks: list[Stack]) -> None:
    """This node's instances, and the stacks that run only here."""
    _apply(roll_plan.switch(stacks, node()["name"], is_rollback(), LAST_TO_ROLL_BACK.exists()), stacks)
    LAST_TO_ROLL_BACK.unlink(missing_ok=True)


def prune(stacks: list[Stack]) -> None:
    """Removes what no stack needs. Volumes stay."""
    _apply(roll_plan.prune(stacks, is_rollback()), stacks)


def _apply(steps: Iterable[Step], stacks: list[Stack]) -> None:
    for step in steps:
        match step:
            case Deploy(update, verify_later):
                with _lenient_in_rollback():
                    _deploy(update, stacks, verify_later)
            case Provide(service):
                with _lenient_in_rollback():
                    volumes.make_folders(service, images.resolve(service))
            case Switch(service):
                with _lenient_in_rollback():
                    _deploy(updates.plan(service), stacks)
            case Verify(service):
                updates.verify(service, service.swarm_name(service.nodes[0]))
            case Chore.MARK_IF_LAST_TO_ROLL_BACK:
                if _is_last_to_roll_back(stacks):
                    LAST_TO_ROLL_BACK.touch()
            case Chore.RECORD_RELEASE:
                records.put("node", node()["name"], _release(stacks))
            case Chore.REMOVE_STRAY_INSTANCES:
                _remove_stray_instances(stacks)
            case Chore.REOPEN_PORTS:
                drain.reopen()
            case Chore.RETAIN_IMAGES:
                images.retain(stacks, is_rollback())
            case Chore.REMOVE_STRAYS:
                _remove_strays(stacks)
            case Chore.REMOVE_STRAYS_IF_ALL_SWITCHED:
                if _have_all_switched(stacks):
                    _remove_strays(stacks)
            case Chore.FORGET_RECORDS:
                _forget_records(stacks)
            case _:
                assert_never(step)


def _deploy(update: Update, stacks: list[Stack], verify_later: bool = False) -> None:
    # A rollback runs no job, so it need not query which have finished.
    is_finished_job = not is_rollback() and updates.is_finished_job(update)
    try:
        match update_plan.action(update, is_finished_job, is_rollback()):
            case Action.CARRY_OUT:
                updates.carry_out(update, stacks, verify_later)
            case Action.VERIFY:
                updates.verify(update.service, update.name)
    finally:
        if is_rollback():
            records.drop("unverified", update.name)


def _release(stacks: list[Stack]) -> str:
    return records.digest([service.compose for stack in stacks for service in stack.services])


def _is_last_to_roll_back(stacks: list[Stack]) -> bool:
    failed = records.get("node", node()["name"])
    releases = [record["Spec"]["Labels"][records.VALUE] for record in records.newest_first("node")]
    return roll_plan.is_last_to_roll_back(failed, _release(stacks), releases)


def _have_all_switched(stacks: list[Stack]) -> bool:
    ready = services.ready_nodes().values()
    members = [name for name in node()["members"] if name in ready]
    return not any(roll_plan.runs_another_release(records.get("node", name), _release(stacks)) for name in members)


def _forget_records(stacks: list[Stack]) -> None:
    members = {records.name_of("node", name) for name in node()["members"]}
    for record in records.newest_first("node"):
        if record["Spec"]["Name"] not in members:
            records.forget(record)
    in_use = {records.name_of("image", service.compose["image"]) for stack in stacks for service in stack.services}
    for kind in ("image", "job"):
        for record in retention.outdated_records(records.newest_first(kind), stacks, in_use):
            records.forget(record)


def restart(service: Service, stacks: list[Stack]) -> None:
    if not roll_plan.restarts_here(service, node()["name"]):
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


def _remove_stray_instances(stacks: list[Stack]) -> None:
    for stray in roll_plan.instances_on(node()["name"], updates.strays(stacks)):
        drain.drain(docker.find("containers/json", label=f"com.docker.swarm.service.id={stray['ID']}"))
        services.remove(stray)


def _remove_strays(stacks: list[Stack]) -> None:
    for stray in updates.strays(stacks):
        if not jobs.is_running(stray):
            services.remove(stray)
            records.drop("unverified", stray["Spec"]["Name"])
    for kind in ("secrets", "configs"):
        for found in docker.find(kind, label=spec.STACK):
            docker.remove_unused(f"/{kind}/{found['ID']}")
    deadline = time.monotonic() + 10
    for network in retention.unused_networks(docker.find("networks", label=spec.STACK), stacks):
        while not docker.remove_unused(f"/networks/{network['Id']}") and time.monotonic() < deadline:
            time.sleep(0.5)
