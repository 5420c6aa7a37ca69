"""The steps of the task `move` that start services again, on whichever copy of their data is the newest."""

import os
from dataclasses import replace
from functools import partial

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import lock
from ..definitions import Service, load_all, node
from ..errors import StepError
from ..keep import guard as keep_guard
from ..roll import pauses
from ..status import health
from ..storage import volume_plan
from ..storage.plan import name_of
from ..swarm import services, spec
from ..swarm.spec import MOVING
from . import activity, guard as move_guard, plan as move_plan, redirect_plan
from .copy import tell
from .plan import Move, State


def defined() -> dict[tuple[str, str], Service]:
    """Dependencies first."""
    return {(stack.name, service.name): service for stack in load_all() for service in stack.services}


def stale() -> list[Move]:
    """The moves that have outdated the data which this node's release names."""
    mounted = {name: volume_plan.mounted(service, node().shared_folder).values() for name, service in defined().items()}
    return [move for move in move_guard.known() if any(move_plan.is_stale(move, *entry) for entry in mounted.items())]


def used() -> list[Move]:
    return [move for move in move_guard.known() if move.state is State.USED]


def stopped(stacks: set[str]) -> list[Json]:
    """The services that a move has stopped, dependencies first."""
    order = {name: index for index, name in enumerate(defined())}
    found = [existing for existing in docker.find("services", label=MOVING) if name_of(existing["Spec"])[0] in stacks]
    return sorted(found, key=lambda existing: order.get(name_of(existing["Spec"]), 0))


def _start(stacks: set[str]) -> list[StepError]:
    """Starts what can use its newest data. Returns the failures to become healthy."""
    failures, definitions = [], defined()
    for existing in stopped(stacks):
        # An interrupted step may not have waited for the end of the old container.
        pauses.await_stop(existing)
        if not move_guard.resume(existing):
            continue
        stack, name = name_of(existing["Spec"])
        tell(f"{stack}: starting {name} again")
        if (service := definitions.get((stack, name))) and service.kind != "scheduled":
            probe = partial(health.problem, service, move_plan.node_of(existing["Spec"]))
            try:
                services.await_healthy(service, services.usual_name(existing), True, probe if health.sites_of(service) else None)
            except StepError as error:
                tell(f"warning: {error}")
                failures.append(error)
    return failures


def switch(keys: list[str], stacks: set[str], is_sharing: bool) -> None:
    """Ends the downtime before the roll, which then replaces running services as in any release."""
    with lock.exclusive():
        moves = [move for move in move_guard.known() if move.key in keys and move.is_settled]
        if len(moves) < len(keys):
            raise StepError("a roll or a restart came between, so the copy may be outdated")
        if not redirect_plan.can_switch([existing["Spec"] for existing in stopped(stacks)], moves, node()):
            if is_sharing:
                raise StepError("the services cannot reach the shared folder")
            return
        for move in moves:
            move_guard.save(replace(move, state=State.USED))
        # Otherwise the roll may bring what the services need.
        if _start(stacks) and is_sharing:
            turn_back([move for move in used() if move.key in keys])
            raise StepError("the services do not work with the shared folder")
    pauses.await_edges()


def turn_back(moves: list[Move]) -> None:
    """Makes the steps due that copy the data back."""
    for move in moves:
        back = move_plan.way_back(move, used())
        tell(f"The data returns to {back.target}, which the deployed release names.")
        move_guard.save(replace(back, run=os.environ["WINDLASS_RUN"]))


def resume(stacks: set[str]) -> None:
    """After a failure. What cannot start gets its data back."""
    with lock.exclusive():
        for move in move_guard.known():
            # A copy that nothing has used is outdated once the services start. A return that is only chosen stays due.
            if move.state in (State.FROZEN, State.COPIED) and move.stacks & stacks:
                move_guard.save(replace(move, state=State.WANTED, run=""))
        _start(stacks)
        left = {name_of(existing["Spec"]) for existing in stopped(stacks)}
        running = [found for found in move_guard.lasting_specs() if not spec.is_stopped(found)]
        # Such a service belongs to a roll that is still under way.
        rolled = [found for found in running if not move_plan.redirections(found)]
        needed = [move for move in stale() if left & {*move.users}]
        turn_back([move for move in needed if not any(move_plan.uses(found, move.target) for found in rolled)])


def finish(stacks: set[str]) -> None:
    with lock.exclusive(), activity.announced(sorted(stacks)):
        _start(stacks)
    for existing in stopped(stacks):
        activity.withdraw()
        stack, name = user = name_of(existing["Spec"])
        kept = [entry.target for entry in keep_guard.known().keeps if entry.is_settled and entry.user == user]
        if kept and not move_plan.stale_for(existing["Spec"], move_guard.known()):
            raise StepError(f"{stack} is DOWN: {name} stays stopped, and cannot find its data in {kept[0]}. Push a correction")
        raise StepError(f"{stack} is DOWN: {name} stays stopped. To start it, run `windlass run stacks move {stack}`")
