"""The task `move`: copies the data that a roll would leave behind. Each step may be interrupted and repeated."""

import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, redirect_stdout, suppress
from dataclasses import replace

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import lock
from ..definitions import load, node
from ..errors import StepError
from ..images import prefetch
from ..keep import alerts, guard as keep_guard, keep
from ..keep.plan import Keep
from ..keep.saved_plan import Stage
from ..one_off import writers
from ..roll import manual, update_plan, updates
from ..storage import consent, guard
from ..storage.plan import name_of
from ..swarm import services, spec, verdicts
from ..swarm.spec import KIND, STACK
from . import (
    activity,
    copy as move_copy,
    folders as move_folders,
    guard as move_guard,
    plan as move_plan,
    redirect_plan,
    starts,
    steps_plan as move_steps_plan,
)
from .copy import tell
from .plan import Move, State
from .steps_plan import Goal, Pass, Verb, Work

ANNOUNCEMENTS = {Pass.COPY: "copying", Pass.COMPARE: "comparing", Pass.FILES: "copying the last changes of"}
# Windlass ends a recovery at the first step whose exit status is not 0.
RECOVERED = 3


def plan(stack: str, share: str = "") -> None:
    """`share` lists the volumes that a later commit gives `x-shared`."""
    goal, moves, keeps = (Goal.SHARE, _to_share(stack, share.split(",")), []) if share else _unfinished(stack)
    stacks = {name for move in moves for name in move.stacks}
    stacks |= {name for entry in keeps for name in (entry.stack, entry.new_stack)}
    if share and not moves:
        print("{}")
        return
    if stack not in stacks:
        if unkept := [f"{stack}: {it.problem}. {it.remedy}" for it in alerts.refusals(stack, (Stage.LIVE,))]:
            raise StepError(unkept[0], unkept[1:])
        raise StepError(
            f"no data of {load(stack).name} is waiting to be moved. Push the change to its volumes or `x-node` first, "
            f"and run this after the refusal. `windlass run stacks restart {stack}` starts it if it is stopped"
        )
    sharing = [name for name in node().sharing if name in services.ready_nodes().values()]
    if goal is Goal.RETRY:
        tell(f"{stack} runs on the copy, so the roll is repeated. If the newest commit lacks the change, the data returns.")
    else:
        _admit(moves, keeps, sharing, goal)
    keeping = keep.admit() if keeps else None
    for move in moves if goal is Goal.RETURN else []:
        tell(f"The move was rolled back, so the data returns to {move.target}.")
        move_guard.save(move)
    affected = [service for service in starts.defined().values() if service.stack in stacks]
    print(json.dumps(move_steps_plan.steps(Work(goal, moves, node().name, sharing, affected, starts.used(), keeping))))


def _to_share(stack: str, keys: list[str]) -> list[Move]:
    """A move that an earlier run has completed keeps its state."""
    settled = {move.key: move for move in move_guard.known() if move.is_settled}
    moves = [move for key in dict.fromkeys(keys) if (move := redirect_plan.to_shared(load(stack), key, node()))]
    refused = {move.key: move.refusals for move in move_guard.known()}
    return [settled.get(move.key, replace(move, refusals=refused.get(move.key, ()))) for move in moves]


def _unfinished(stack: str) -> tuple[Goal, list[Move], list[Keep]]:
    """What waits for a roll covers all stacks of the refused commit, which can only be rolled as a whole."""
    stale = [move for move in starts.stale() if stack in move.stacks]
    returns = [move_plan.way_back(move, starts.used()) for move in stale]
    waiting = [move for move in move_guard.known() if move.state is not State.USED]
    waiting, keeps = [move for move in waiting if all(move.key != back.key for back in returns)], keep.waiting()
    redirected = {key for found in move_guard.lasting_specs() for key in move_plan.redirections(found)}
    is_served = all(move.key in redirected for move in stale) and not starts.stopped({stack})
    has_waiting = any(stack in move.stacks for move in waiting) or any(entry.new_stack == stack for entry in keeps)
    match goal := move_steps_plan.goal_of(bool(stale), is_served, has_waiting):
        case Goal.RETURN:
            return goal, returns, []
        case Goal.RETRY:
            return goal, stale, []
    return goal, waiting, keeps


def _admit(moves: list[Move], keeps: list[Keep], sharing: list[str], goal: Goal) -> None:
    ended = [key for move in moves for key in move.refusals] + keep.refusal_keys()
    # Services that were stopped for a copy out of their containers can only start by way of this task.
    has_begun = keep_guard.held() or (keeps and not moves and all(entry.is_settled for entry in keeps))
    if goal is Goal.ROLL and not has_begun and (others := consent.missing_besides(ended)):
        raise StepError("the roll would be refused again. Correct or accept these changes first", others)
    ready, defined = services.ready_nodes().values(), starts.defined()
    for move in moves:
        for name in (name for name in move_steps_plan.ends(move, sharing) if name not in ready):
            raise StepError(f"{name or 'GlusterFS'} is down or not set up yet. Roll out new nodes and roles before the move")
        if not move.is_settled and not move_plan.is_possible(move, moves, move_guard.lasting_specs()):
            raise StepError(f"another service uses {move.target}")
    running = [existing["Spec"] for existing in _running(moves) if name_of(existing["Spec"]) in defined]
    unkept = [found for found in running if all(entry.user != name_of(found) for entry in keeps)]
    consent.require([refusal for found in unkept for refusal in guard.unsaved(defined[name_of(found)], found)])
    if running:
        tell(f"The final copy will stop {', '.join(sorted({'_'.join(name_of(found)) for found in running}))}.")


def _affected(moves: list[Move]) -> list[Json]:
    deployed = docker.find("services", label=STACK)
    return [existing for existing in deployed if any(move_plan.must_stop(existing["Spec"], move) for move in moves)]


def _stacks(moves: list[Move]) -> list[str]:
    return sorted({stack for move in moves for stack in move.stacks} | {name_of(found["Spec"])[0] for found in _affected(moves)})


def _running(moves: list[Move]) -> list[Json]:
    return [found for found in _affected(moves) if not spec.is_stopped(found["Spec"]) and found["Spec"]["Labels"][KIND] != "job"]


def step(is_input: bool) -> None:
    """Windlass also runs the input of a step that has no peer. It is empty, but must be read."""
    if not is_input:
        sys.stdin.read()
    order = json.loads(os.environ["WINDLASS_STEP"])
    if move_steps_plan.is_due(order, move_guard.known(), os.environ["WINDLASS_RUN"], bool(keep_guard.held())):
        stacks = order.get("stopped") or order.get("announced")
        with activity.announced(stacks) if stacks else nullcontext():
            _carry_out(order, is_input)


def _carry_out(order: Json, is_input: bool) -> None:
    match Verb(order["verb"]):
        case Verb.SEND | Verb.RECEIVE | Verb.COPY_HERE as verb if is_input == (verb is not Verb.COPY_HERE):
            _copy(verb, Pass(order["step"]), move_plan.parse(order["move"]))
        case Verb.MEASURE_CONTAINERS if not is_input:
            keep.measure()
        case Verb.HOLD:
            keep.hold()
        case Verb.EXTRACT | Verb.EXTRACT_SPARE as verb:
            keep.extract(is_spare=verb is Verb.EXTRACT_SPARE)
        case Verb.RELEASE:
            keep.release()
        case Verb.LIST_WRITERS if not is_input:
            for stack in _stacks([move_plan.parse(move) for move in order["moves"]]):
                writers.describe(stack, tell, awaits_jobs=True)
        case Verb.FREEZE:
            _freeze([move_plan.parse(move) for move in order["moves"]], order["is_sharing"])
        case Verb.PLACE:
            _place(move_plan.parse(order["move"]), order["is_return"])
        case Verb.SWITCH:
            starts.switch(order["keys"], {*order["stopped"]}, order["is_sharing"])
        case Verb.CHECK_USE:
            unused = [move for move in move_guard.known() if move.state is not State.USED] + starts.stale()
            for move in (move for move in unused if move.key in order["keys"]):
                raise StepError(f"the roll started nothing with {move.target}. Does the newest commit still have that change?")
        case Verb.TURN_BACK:
            starts.turn_back([move for move in starts.stale() if move.key in order["keys"]])
        case Verb.RESTART:
            service = starts.defined()[order["stack"], order["service"]]
            existing = services.deployed(service.swarm_name(node().name))
            if not service.is_stopped and (not existing or spec.is_stopped(existing["Spec"])):
                manual.restart(order["stack"], order["service"])
        case Verb.RESUME:
            starts.resume({*order["stopped"]})
        case Verb.FINISH:
            starts.finish({*order["stacks"]})
        case Verb.FINISH_EARLY:
            starts.finish({*order["stacks"]})
            sys.exit(RECOVERED)


def _copy(verb: Verb, step: Pass, move: Move) -> None:
    with move_folders.claimed(move, is_first=step is Pass.MEASURE) as notes:
        if verb is not Verb.RECEIVE and step in ANNOUNCEMENTS:
            tell(f"{ANNOUNCEMENTS[step]} {move.source}")
        if step is Pass.MEASURE:
            _measure(verb, move)
        elif verb is Verb.RECEIVE:
            print(move_folders.basis(move), flush=True)
            move_copy.receive(step, move_folders.staging(move))
        elif verb is Verb.SEND:
            move_copy.send(step, move_folders.source(move), notes, None, basis=move_copy.read_line())
        else:
            move_copy.send(step, move_folders.source(move), notes, move_folders.staging(move))


def _measure(verb: Verb, move: Move) -> None:
    if verb is Verb.RECEIVE:
        sizes = tuple(map(int, move_copy.read_line().split()))
    else:
        sizes = move_copy.measure(move_folders.source(move))
    if verb is Verb.SEND:
        print(*sizes)
    elif sizes:
        # A file that changes is written beside its earlier copy, so the largest counts twice.
        move_folders.make_room(move, *sizes)
    if verb is Verb.RECEIVE and sizes and move.target.node:
        # The roll would pull them while the services are stopped.
        for image in {spec.container_of(existing["Spec"])["Image"] for existing in _running([move])}:
            with suppress(StepError), redirect_stdout(sys.stderr):
                prefetch.try_on(move.target.node, [image])


def _freeze(moves: list[Move], is_sharing: bool) -> None:
    """No refusal has recorded a move to the shared folder that comes before its commit."""
    for stack in _stacks(moves):
        updates.require_unpaused(stack)
        writers.await_jobs(stack, tell)
    with lock.exclusive():
        settled = {move.key: move.is_settled for move in move_guard.known()}
        if any(settled.get(move.key, not is_sharing) for move in moves):
            raise StepError("another roll or move has made this one obsolete")
        for move in moves:
            # If the services return to the source, no earlier consent may let a roll use the outdated copy.
            consent.withdraw(move.refusals)
            move_guard.save(replace(move, state=State.FROZEN, run=os.environ["WINDLASS_RUN"]))
        for stack in _stacks(moves):
            writers.end(stack, tell)
        running = _running(moves)
        # Requests under way may still need the database.
        for kind in ("scheduled", "published", "internal"):
            with ThreadPoolExecutor() as pool:
                list(pool.map(_stop, [existing for existing in running if existing["Spec"]["Labels"][KIND] == kind]))
    _require_stopped(moves)


def _stop(existing: Json) -> None:
    tell(f"stopping {existing['Spec']['Name']}")
    move_guard.stop(existing["Spec"], existing, may_resume=True)
    if "Global" in existing["Spec"]["Mode"]:
        # It had to be removed, and Swarm does not report when such containers have ended.
        time.sleep(update_plan.grace_period(existing["Spec"]) + 2)


def _require_stopped(moves: list[Move]) -> None:
    """A node that is only cut off from the swarm still runs its containers."""
    for existing in _affected(moves):
        if any(map(verdicts.has_started, docker.find("tasks", service=existing["ID"]))):
            raise StepError(f"{existing['Spec']['Name']} is still running, or its node is down, so it may write to the data")


def _place(move: Move, is_return: bool) -> None:
    frozen = replace(move, state=State.FROZEN, run=os.environ["WINDLASS_RUN"])

    def require_frozen() -> None:
        if frozen not in move_guard.known():
            raise StepError("a roll or a restart came between, so the copy may be outdated")

    with lock.exclusive(), move_folders.claimed(move, is_first=False):
        require_frozen()
        _require_stopped([move])
        move_folders.place(move)
        require_frozen()
        for earlier in (earlier for earlier in move_guard.known() if earlier.source == move.target):
            move_guard.forget(earlier)
        move_guard.save(replace(frozen, state=State.USED if is_return else State.COPIED))
    tell(f"The copy is verified. The old data stays in {move.source}.")
