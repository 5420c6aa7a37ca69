"""Keeps the state of moves in the swarm, so that no service starts with a copy that lacks a write."""

import json
from dataclasses import asdict, replace

from windlass_lib import docker
from windlass_lib.docker import Json

from ..definitions import is_rollback, node
from ..errors import StepError
from ..roll.update_plan import Update
from ..storage import consent, refusals
from ..storage.refusals import Refusal
from ..swarm import records, services, spec
from ..swarm.spec import DIGEST, KIND, MOVING, STACK
from . import plan as move_plan, redirect_plan
from .plan import Move

RECORD = "move"


def known() -> list[Move]:
    return [move_plan.parse(json.loads(record["Spec"]["Labels"][records.VALUE])) for record in records.newest_first(RECORD)]


def save(move: Move) -> None:
    records.put(RECORD, move.key, json.dumps(asdict(move)))


def forget(move: Move) -> None:
    records.drop(RECORD, move.key)


def forget_unsettled() -> None:
    for move in known():
        if not move.is_settled:
            forget(move)


def lasting_specs() -> list[Json]:
    return [found["Spec"] for found in docker.find("services", label=STACK) if found["Spec"]["Labels"].get(KIND) != "job"]


def review(updates: list[Update], found: list[Refusal]) -> list[Refusal]:
    """Returns the refusals that no move has ended, and records the moves that would end them."""
    recorded, wanted = known(), [update.wanted for update in updates]
    found = [*(refusals.of_stale(new, move) for new in wanted for move in move_plan.stale_for(new, recorded)), *found]
    found += [refusals.of_joining(update.wanted, move) for update in updates for move in move_plan.joined(update, recorded)]
    if not found and not recorded:
        return []
    deployed = lasting_specs()
    moves = move_plan.needed(updates, deployed, recorded)
    left = [entry for entry in found if not entry.destination or not move_plan.has_arrived(entry.destination, moves, recorded)]
    settled = {move.key for move in recorded if move.is_settled}
    movable = set()
    for move in (move for move in moves if move.key not in settled):
        ended = [refusal for refusal in left if refusal.destination and move.target.contains(refusal.destination)]
        if all(map(consent.is_given, ended)):
            forget(move)
        elif move_plan.is_possible(move, moves, deployed):
            save(replace(move, refusals=tuple(refusal.key for refusal in ended)))
            movable.update(ended)
    return [replace(refusal, is_movable=refusal in movable) for refusal in left]


def redirected(wanted: Json) -> Json:
    """A release whose move is unfinished or rolled back runs on the copy. A commit that reverts a finished move is refused."""
    recorded = known()
    if not move_plan.stale_for(wanted, recorded):
        return wanted
    own = [found for found in lasting_specs() if found["Labels"][STACK] == wanted["Labels"][STACK]]
    is_unfinished = any(move_plan.redirections(found) or MOVING in found["Labels"] for found in own)
    return redirect_plan.redirected(wanted, recorded, node()) if is_unfinished or is_rollback() else wanted


def before_start(update: Update) -> None:
    """Also in a rollback, which passes no other guard."""
    recorded = known()
    for move in move_plan.stale_for(update.wanted, recorded):
        if not consent.is_given(refusal := refusals.of_stale(update.wanted, move)):
            stop(update.existing["Spec"] if update.existing else update.wanted, update.existing, may_resume=False)
            raise StepError(f"{update.service} stays stopped: {refusal.problem}. {refusal.remedy}")
    for move in recorded:
        if move_plan.is_early(move, update.wanted):
            raise StepError(f"{update.service} cannot use {move.target} before `windlass run stacks move` has filled it")
        if not (following := move_plan.after_start(move, update.wanted, update.previous)):
            forget(move)
        elif following != move:
            save(following)


def stop(running: Json, existing: Json | None, may_resume: bool) -> None:
    """The label has what stopping removes, so that any node can undo it."""
    stopped = spec.stopped(running)
    mode = stopped["Mode"] if running["Labels"][KIND] == "scheduled" else running["Mode"]
    stopped["Labels"][MOVING] = json.dumps({"digest": running["Labels"][DIGEST], "mode": mode} if may_resume else {})
    if existing and "Replicated" in running["Mode"]:
        services.stop(existing | {"Spec": stopped})
    else:
        services.apply(stopped, existing)


def resume(existing: Json) -> bool:
    """Returns whether it starts, which it does only with the newest copy of its data."""
    stopped = redirect_plan.redirected(existing["Spec"], known(), node())
    labels = dict(stopped["Labels"])
    before = json.loads(labels.pop(MOVING))
    if not before or move_plan.stale_for(stopped, known()):
        return False
    services.apply(stopped | {"Labels": labels | {DIGEST: before["digest"]}, "Mode": before["mode"]}, existing)
    return True
