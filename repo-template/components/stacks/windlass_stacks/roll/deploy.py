"""The three steps of a roll: `prepare` on the first node, `switch` on each, `prune` on the last."""

import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from threading import Event
from typing import assert_never

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import progress
from ..builds import stored
from ..database import guard as database_guard
from ..definitions import Service, Stack, is_rollback, node
from ..diagnosis import data, first_release
from ..errors import NoQuorum, RetryLater, StepError
from ..handover import drain, handover, memory, retire
from ..handover.plan import Usage
from ..images import facts as image_facts, images, prefetch
from ..keep import guard as keep_guard, plan as keep_plan
from ..move import guard as move_guard
from ..status import logs
from ..storage import consent, guard, volumes
from ..swarm import helpers, job_history, jobs, records, services, spec
from ..trial import proxy as trial_proxy, spares
from . import new_machine, plan as roll_plan, retention, stopping, update_plan, updates, worker_plan
from .plan import Chore, Deploy, DeployElsewhere, DeployTogether, Provide, Step, Switch, Verify
from .update_plan import Action, Update

# Tells `switch` that this node is the last to roll back, so what the failed release added can go.
LAST_TO_ROLL_BACK = Path("/run/windlass-stacks.last")
# Each update may query another node, which limits the connections from this one.
WORKERS_AT_ONCE = 4


def prepare(stacks: list[Stack]) -> None:
    """Everything that must be there before any instance changes."""
    new_machine.refuse_futile_retry(stacks)
    if not is_rollback():
        prefetch.start(stacks, roll_plan.switching_later(_release(stacks), _recorded_releases(), node().name))
    with _lenient_in_rollback():
        new_machine.build(stacks)
    planned = _plan(stacks, stacks)
    by_name = {stack.name: stack for stack in stacks}
    paired = [(by_name[update.service.stack], update) for update in planned]
    due = [(stack, update) for stack, update in paired if updates.is_due(update)]
    if is_rollback():
        for stack in stacks:
            volumes.record_locations(stack)
        with _lenient_in_rollback():
            stopping.stop_as_defined(_yet_to_stop(stacks))
    else:
        first_release.note(stacks)
        _admit(due, planned, stacks)
        # Before the jobs, whose migrations a worker may have been stopped for.
        stopping.stop_as_defined(
            [pair for pair in _yet_to_stop(stacks) if roll_plan.stops_early(by_name[pair[0].stack], pair[0])]
        )
    rekeyed = roll_plan.with_new_passwords(due)
    early = [update for stack, update in due if roll_plan.may_change_early(stack, update, rekeyed)]
    if not is_rollback():
        updates.pull_elsewhere(early, [update for _, update in due])
    ready = services.ready_nodes().values()
    for update in early:
        with _lenient_in_rollback():
            if update.node_name in ready:
                volumes.make_folders(update)
    _apply(roll_plan.prepare(paired, is_rollback(), lambda: updates.strays(stacks)), stacks, planned)
    if is_rollback():
        spread = [service for stack in new_machine.built(stacks) if not stack.home for service in stack.active]
        _require_returned([service for service in spread if service.kind != "published"], planned)


def _plan(chosen: list[Stack], stacks: list[Stack]) -> list[Update]:
    """Pulls the images of all that may run here: Swarm may move a service here while the registry is unreachable."""
    planned = []
    for service in (service for stack in new_machine.built(chosen) for service in stack.active):
        with _lenient_in_rollback():
            planned.append(updates.plan(service))
    return updates.related(planned, stacks)


def _yet_to_stop(stacks: list[Stack]) -> list[tuple[Service, Json]]:
    """A job that is running is left to finish."""
    return stopping.running(other for stack in stacks for other in stack.services if other.is_stopped and other.kind != "job")


def _admit(due: list[tuple[Stack, Update]], planned: list[Update], stacks: list[Stack]) -> None:
    """Whatever refuses the roll or makes it wait is found before anything changes."""
    consent.forget_refused()
    move_guard.forget_unsettled()
    keep_guard.forget_unsettled()
    retire.await_removed(stacks)
    for stack, update in due:
        updates.require_unpaused(stack.name)
        if roll_plan.must_be_ready(stack, update.service, node().name, is_rollback=False):
            updates.require_ready(update)
        handover.require_room(update, stacks)
        # The image of another node's stack is examined in that node's turn. Returning to a kept image needs no registry.
        if not stack.home and not images.was_deployed(update.service, releases=None):
            image_facts.fetch(update.wanted, update.node_name)
    replaced, moves = [update for _, update in due], [move for stack in stacks for move in volumes.moves(stack)]
    in_containers = [
        refusal for update in planned for refusal in guard.container_data(update, keep_plan.replaced(update, update in replaced))
    ]
    guard.check(replaced, [*database_guard.review(stacks, replaced), *moves], in_containers)
    _admit_stops(planned, stacks)


def _admit_stops(planned: list[Update], stacks: list[Stack]) -> None:
    _require_stoppable(_yet_to_stop(stacks))
    # A stopped service that is renamed loses its Swarm service, from which its start would learn of its former storage.
    stopped = [service for stack in new_machine.built(stacks) for service in stack.services if service.is_stopped]
    unknown = [service for service in stopped if service.kind != "job" and not stopping.deployed([service])]
    if unknown and updates.strays(stacks):
        related = updates.related([*planned, *map(updates.plan, unknown)], stacks)
        consent.require(list(guard.losses(related[len(planned) :])))


def _require_stoppable(found: list[tuple[Service, Json]]) -> None:
    """The end of a restore would start a paused service again."""
    for name in {service.stack for service, _ in found}:
        updates.require_unpaused(name)
    stopping.require_saved(found)


def switch(stacks: list[Stack]) -> None:
    """This node's instances, and the stacks that run only here."""
    here = node().name
    planned = _plan([stack for stack in stacks if stack.home in (None, here)], stacks)
    if not is_rollback():
        names = {stack.name for stack in stacks if stack.home == here}
        due = [update for update in planned if update.service.may_run_here and updates.is_due(update)]
        # The first node may not have reached this one, and visitors have kept writing since.
        local = [(update, [update.existing["Spec"]]) for update in due if update.existing and update.service.is_bound]
        in_containers = [refusal for update, specs in local for refusal in guard.container_data(update, specs)]
        guard.check_storage([update for update in due if update.service.stack in names], in_containers)
    rekeyed = [update.service for update in planned if update.password_changes]
    steps = roll_plan.switch(stacks, here, is_rollback(), LAST_TO_ROLL_BACK.exists(), rekeyed)
    _apply(steps, stacks, planned)
    LAST_TO_ROLL_BACK.unlink(missing_ok=True)
    with _lenient_in_rollback():
        guard.report_unmounted([update for update in planned if update.service.may_run_here])
    if is_rollback():
        built = {stack.name for stack in new_machine.built(stacks)}
        _require_returned([step.service for step in steps if isinstance(step, Switch) and step.service.stack in built], planned)
    else:
        stored.prune()


def _require_returned(restored: list[Service], planned: list[Update]) -> None:
    """Defers the rest of a rollback, so that its report names this node and the worker repeats the step."""

    def afterwards(service: Service) -> Update | None:
        update = next((update for update in planned if update.service is service), None)
        return update and replace(update, existing=services.deployed(update.name))

    if left := [str(service) for service in restored if update_plan.has_not_returned(service, afterwards(service))]:
        raise RetryLater(f"not rolled back yet: {', '.join(left)}")


def prune(stacks: list[Stack]) -> None:
    """Runs the jobs that need published services, and removes what no stack needs. Volumes stay."""
    if is_rollback():
        return
    late = [stack for stack in stacks if not stack.home and any(service.is_late for service in stack.services)]
    planned = _plan(late, stacks)
    for stack in new_machine.built(late):
        _require_instances(stack)
    _apply(roll_plan.prune(stacks, is_rollback=False), stacks, planned)
    for stack in stacks:
        volumes.record_locations(stack)
    data.review(stacks)
    helpers.remove_abandoned()
    if records.newest_first(consent.ACCEPTED):
        planned = _plan(stacks, stacks)
        consent.keep_only([*guard.losses(planned), *guard.unmounted(planned)])


def end_trials(stacks: list[Stack], only_expired: bool) -> None:
    """After the roll. A container to which a deferred rollback has yet to return stays, and so do its visitors."""
    names = spares.expired() if only_expired else spares.kept()
    kept = retire.kept_services(stacks, names)
    wanted = {trial_proxy.name_of(service) for service in kept if handover.wanted_spare(updates.plan(service))}
    retire.end_trials(stacks, [name for name in names if name not in wanted])
    # Another roll may be about to use them by then.
    if not only_expired and not _nodes_behind(stacks):
        _remove_unused(stacks)


def _require_instances(stack: Stack) -> None:
    """In a new cluster the nodes deploy outside of a roll, in any order."""
    for service in stack.active:
        if service.kind == "published" and not any(services.deployed(service.swarm_name(name)) for name in service.nodes):
            raise RetryLater(f"{service} has no instance yet")


def _apply(steps: Iterable[Step], stacks: list[Stack], planned: list[Update]) -> None:
    def of(service: Service) -> list[Update]:
        """Empty if a rollback could not plan it."""
        return [update for update in planned if update.service is service]

    for step in steps if is_rollback() else worker_plan.grouped(steps, planned, _usages):
        match step:
            case Deploy(update, verify_later):
                with _lenient_in_rollback():
                    _deploy(update, stacks, verify_later)
            case DeployTogether(workers):
                _deploy_together(workers, stacks)
            case DeployElsewhere(update):
                for name in sorted({*update.service.nodes} & {*services.ready_nodes().values()} - {update.node_name}):
                    with _lenient_in_rollback():
                        if not (other := updates.plan(update.service, name)).is_new:
                            _deploy(other, stacks)
            case Provide(service):
                for update in of(service):
                    with _lenient_in_rollback():
                        volumes.make_folders(update)
            case Switch(service):
                for update in of(service):
                    with _lenient_in_rollback():
                        _deploy(update, stacks)
            case Verify(service):
                updates.verify(service, service.swarm_name(service.nodes[0]))
            case Chore.MARK_IF_LAST_TO_ROLL_BACK:
                if _is_last_to_roll_back(stacks):
                    LAST_TO_ROLL_BACK.touch()
            case Chore.RECORD_RELEASE:
                records.put("node", node().name, _release(stacks))
            case Chore.REMOVE_STRAY_INSTANCES:
                _remove_stray_instances(stacks)
            case Chore.REOPEN_PORTS:
                drain.reopen()
            case Chore.RETAIN_IMAGES:
                images.retain(stacks, is_rollback())
            case Chore.REMOVE_STRAYS:
                _remove_strays(stacks)
            case Chore.REMOVE_STRAYS_IF_ALL_SWITCHED:
                if not _nodes_behind(stacks):
                    _remove_strays(stacks)
            case Chore.FORGET_RECORDS:
                _forget_records(stacks)
            case Chore.STOP_SERVICES:
                # Visitors may have written since the first node looked.
                _require_stoppable(found := _yet_to_stop(stacks))
                stopping.stop_as_defined(found)
            case _:
                assert_never(step)


def _usages(due: list[Update]) -> list[Usage | None]:
    with ThreadPoolExecutor(WORKERS_AT_ONCE) as pool:
        return list(pool.map(lambda update: memory.usage_of(update.existing)[1] if update.existing else None, due))


def _deploy_together(workers: list[Update], stacks: list[Stack]) -> None:
    """Raises a failure only after the updates under way have ended, so that the rollback meets none of them."""
    progress.step(f"{workers[0].service.stack}: updating {', '.join(update.service.name for update in workers)} together")
    failed = Event()

    def deploy_unless_failed(update: Update) -> None:
        try:
            if not failed.is_set():
                _deploy(update, stacks)
        except BaseException:
            failed.set()
            raise

    with ThreadPoolExecutor(WORKERS_AT_ONCE) as pool:
        list(pool.map(deploy_unless_failed, workers))


def _deploy(update: Update, stacks: list[Stack], verify_later: bool = False) -> None:
    # A rollback runs no job, so it need not query which have finished.
    is_finished_job = not is_rollback() and updates.is_finished_job(update)
    if is_finished_job:
        job_history.record_earlier_run(update.service, update.wanted)
    try:
        if update.service.kind in ("published", "internal") and not handover.wanted_spare(update):
            retire.tidy(update.service, update.name, stacks)
        match update_plan.action(update, is_finished_job, is_rollback()):
            case Action.CARRY_OUT:
                updates.carry_out(update, stacks, verify_later)
            case Action.VERIFY:
                updates.verify(update.service, update.name)
    finally:
        if is_rollback():
            records.drop("unverified", update.name)


def _release(stacks: list[Stack]) -> str:
    return records.digest([document for stack in stacks for document in stack.documents])


def _is_last_to_roll_back(stacks: list[Stack]) -> bool:
    failed = records.get("node", node().name)
    releases = [record["Spec"]["Labels"][records.VALUE] for record in records.newest_first("node")]
    return roll_plan.is_last_to_roll_back(failed, _release(stacks), releases)


def _recorded_releases() -> dict[str, str | None]:
    """Of the members that are up."""
    ready = services.ready_nodes().values()
    return {name: records.get("node", name) for name in node().members if name in ready}


def _nodes_behind(stacks: list[Stack]) -> list[str]:
    return [name for name, found in _recorded_releases().items() if roll_plan.runs_another_release(found, _release(stacks))]


def _forget_records(stacks: list[Stack]) -> None:
    members = {records.name_of("node", name) for name in node().members}
    for record in records.newest_first("node"):
        if record["Spec"]["Name"] not in members:
            records.forget(record)
    consent.forget_removed([stack.name for stack in stacks])
    in_use = {records.name_of("image", service.compose.image) for stack in stacks for service in stack.services}
    for kind in ("image", "job", job_history.RECORD, image_facts.RECORD):
        for record in retention.outdated_records(records.newest_first(kind), stacks, in_use):
            records.forget(record)
    for record in retention.outdated_logs(records.newest_first(logs.RECORD), stacks, datetime.now(UTC)):
        records.forget(record)


@contextmanager
def _lenient_in_rollback() -> Iterator[None]:
    """A rollback restores all that it can. Failing it would block the roll that brings the repair."""
    try:
        with records.retried_without_quorum():
            yield
    except StepError as error:
        if not is_rollback() or isinstance(error, NoQuorum):
            raise
        print(f"after the rollback, {error}", flush=True)


def _remove_stray_instances(stacks: list[Stack]) -> None:
    for stray in roll_plan.instances_on(node().name, updates.strays(stacks)):
        drain.drain(services.containers(stray))
        services.remove(stray)


def _remove_strays(stacks: list[Stack]) -> None:
    for stray in updates.strays(stacks):
        if jobs.is_running(stray):
            print(f"the job {stray['Spec']['Name']} is still running", flush=True)
        else:
            services.remove(stray)
            records.drop("unverified", services.usual_name(stray))
    _remove_unused(stacks)


def _remove_unused(stacks: list[Stack]) -> None:
    for kind in ("secrets", "configs"):
        for found in docker.find(kind, label=spec.STACK):
            docker.remove_unused(f"/{kind}/{found['ID']}")
    deadline = time.monotonic() + 10
    for network in retention.unused_networks(docker.find("networks", label=spec.STACK), stacks):
        while not docker.remove_unused(f"/networks/{network['Id']}") and time.monotonic() < deadline:
            time.sleep(0.5)
