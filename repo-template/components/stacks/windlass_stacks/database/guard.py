"""Keeps the state of a move into the cluster's PostgreSQL in the swarm, so that no service starts on the side that lacks data."""

import json
from collections.abc import Iterator
from dataclasses import asdict

from ..definitions import Stack
from ..move import guard as move_guard
from ..move.plan import State
from ..roll.update_plan import Update
from ..storage import consent
from ..storage.plan import name_of
from ..storage.refusals import Refusal
from ..swarm import records
from . import plan as database_plan
from .plan import DatabaseMove

RECORD = "database-move"


def known() -> dict[str, DatabaseMove]:
    stored = (json.loads(record["Spec"]["Labels"][records.VALUE]) for record in records.newest_first(RECORD))
    return {fields["stack"]: DatabaseMove(**fields | {"state": State(fields["state"])}) for fields in stored}


def save(stack: str, move: DatabaseMove | None) -> None:
    if move:
        records.put(RECORD, stack, json.dumps(asdict(move)))
    else:
        records.drop(RECORD, stack)


def review(stacks: list[Stack], due: list[Update]) -> Iterator[Refusal]:
    recorded, defined = known(), {stack.name for stack in stacks}
    deployed = move_guard.lasting_specs() if any(map(database_plan.database_of, stacks)) else []
    for stack in stacks:
        former = {name_of(old)[0] for update in due if update.service.stack == stack.name for old in update.previous} - defined
        specs = [spec for spec in deployed if name_of(spec)[0] in (stack.name, *former)]
        refusals, move = database_plan.review(stack, specs, recorded.get(stack.name))
        if move and move.state is not State.USED and refusals and all(map(consent.is_given, refusals)):
            move = move if move.state is State.COPIED else None
        if move != recorded.get(stack.name):
            save(stack.name, move)
        yield from refusals


def before_start(update: Update, stacks: list[Stack]) -> None:
    """Also in a rollback or a restart."""
    if move := known().get(update.service.stack):
        stack = next(stack for stack in stacks if stack.name == move.stack)
        consent.require(database_plan.stale(stack, move))
        save(stack.name, database_plan.after_start(stack, move))
