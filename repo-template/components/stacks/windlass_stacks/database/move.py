"""The task `move-database`: copies a stack's PostgreSQL into the cluster's. The stack is stopped from the copy to the roll."""

import json
import os
import sys
from contextlib import nullcontext, redirect_stdout
from dataclasses import replace

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import lock
from ..definitions import load, node
from ..errors import StepError
from ..handover import instances
from ..move import activity
from ..move.copy import tell
from ..move.plan import State
from ..one_off import writers
from ..roll import manual, updates
from ..storage import consent, guard
from ..storage.plan import name_of
from ..swarm import services, spec
from . import guard as database_guard, plan as database_plan
from .plan import DatabaseMove, Request, Verb
from .source import Source, turn_away_writers


def _known(stack: str) -> DatabaseMove:
    if not (move := database_guard.known().get(stack)):
        raise StepError(
            f"no database of {load(stack).name} is waiting to be moved. Replace its PostgreSQL service by `x-database`, "
            "push, and run this after the refusal"
        )
    return move


def _deployed(stack: str) -> list[Json]:
    return docker.find("services", label=f"{spec.STACK}={stack}")


def plan(name: str, request: Request) -> None:
    move, stack = _known(name), load(name)
    if move.state is State.USED:
        tell(f"The data of {name} is already in the database {move.database}.")
        if not any(name_of(existing["Spec"])[1] == move.server for existing in _deployed(name)):
            print("{}")
            return
    elif others := consent.missing_besides([move.key]):
        raise StepError("the roll would be refused again. Make these changes in another commit, or correct them", others)
    else:
        specs = {name_of(existing["Spec"])[1]: existing["Spec"] for existing in _deployed(name)}
        running = [service for service in stack.services if service.name in specs]
        consent.require([refusal for service in running for refusal in guard.unsaved(service, specs[service.name])])
        if len(stack.select(move.server)[0].nodes) > 1:
            raise StepError(f"give {move.server} an `x-node` first, in a commit of its own")
    print(json.dumps(database_plan.steps(move, stack, node().name, request)))


def step(stack: str, source: str, is_input: bool) -> None:
    """Windlass also runs the input of a step that has no peer. It is empty, but must be read."""
    order, move = json.loads(os.environ["WINDLASS_STEP"]), _known(stack)
    if not is_input:
        sys.stdin.read()
    with nullcontext() if order["verb"] in (Verb.TRY_SCHEMA, Verb.LIST_WRITERS) else activity.announced([stack]):
        _carry_out(order, move, source, is_input)


def _carry_out(order: Json, move: DatabaseMove, source: str, is_input: bool) -> None:
    stack = move.stack
    match Verb(order["verb"]):
        case Verb.TRY_SCHEMA | Verb.SEND as verb:
            _send(move, source, is_trial=verb is Verb.TRY_SCHEMA)
        case Verb.START if not is_input:
            (service,) = load(stack).select(order["service"])
            existing = services.deployed(service.swarm_name(node().name))
            if not service.is_stopped and (not existing or spec.is_stopped(existing["Spec"])):
                manual.restart(stack, order["service"])
        case Verb.LIST_WRITERS if not is_input:
            writers.describe(stack, tell, awaits_jobs=True)
        case Verb.FREEZE:
            _freeze(stack)
        case Verb.SETTLE:
            with lock.exclusive():
                _require_frozen(stack)
                database_guard.save(stack, replace(move, state=State.COPIED))
        case Verb.CHECK_USE:
            if move.state is not State.USED:
                raise StepError(f"the roll started nothing with {move.database}. Does the newest commit still have that change?")
            tell(f"{stack} now uses the database {move.database}. The old data stays in the volume of {move.server}.")


def _freeze(stack: str) -> None:
    updates.require_unpaused(stack)
    writers.await_jobs(stack, tell)
    with lock.exclusive():
        move = _known(stack)
        if move.state is State.USED:
            raise StepError("another move has made this one obsolete")
        # If the stack returns to its container, no earlier consent may let a roll use the outdated copy.
        consent.withdraw([move.key])
        database_guard.save(stack, replace(move, state=State.FROZEN, run=os.environ["WINDLASS_RUN"]))
    writers.end(stack, tell)
    for service in reversed(load(stack).services):
        if service.name != move.server and service.kind != "job":
            manual.stop(stack, service.name)


def _require_frozen(stack: str) -> None:
    move = _known(stack)
    if (move.state, move.run) != (State.FROZEN, os.environ["WINDLASS_RUN"]):
        raise StepError("a roll or a restart came between, so the copy may be outdated")


def _source(move: DatabaseMove, wanted: str) -> tuple[Source, list[str]]:
    """Also returns the databases that stay behind."""
    (service,) = load(move.stack).select(move.server)
    if not (containers := instances.containers(service)):
        raise StepError(f"{service} is not running on {node().name}")
    server = Source(("docker", "exec", "-i", containers[0]["Id"]), service.server.data)
    has_tables = {name: replace(server, database=name).has_tables() for name in server.databases()}
    chosen = database_plan.choose(wanted, has_tables)
    return replace(server, database=chosen), [name for name in has_tables if has_tables[name] and name != chosen]


def _send(move: DatabaseMove, wanted: str, is_trial: bool) -> None:
    """Standard input and output lead to `windlass-load receive`."""
    if not sys.stdin.readline():
        # The receiver has printed why.
        raise SystemExit(1)
    source, others = _source(move, wanted)
    print(size := source.size(), flush=True)
    print(source.order_comment(), flush=True)
    if is_trial:
        tell(f"The database {source.database} of {move.server} ({size >> 20:,} MB) moves to the cluster's {move.database}.")
        for name in others:
            tell(f"The database {name} is NOT moved.")
        source.dump("--schema-only")
        return
    with source.read_only() as holder:
        source.dump()
        expectation = source.expectation()
        _require_frozen(move.stack)
        turn_away_writers(holder)
        with redirect_stdout(sys.stderr):
            manual.stop(move.stack, move.server)
        if instances.containers(load(move.stack).select(move.server)[0]):
            raise StepError(f"{move.server} is still running, so it may take further writes")
    print(expectation)
