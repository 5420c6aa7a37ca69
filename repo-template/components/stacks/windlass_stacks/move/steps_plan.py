"""Decides the steps of the task `move`, and their nodes, in the form of `input.plan`. No I/O."""

import json
from dataclasses import asdict, dataclass, field
from enum import Enum, StrEnum, auto

from windlass_lib.docker import Json

from ..definitions import Service
from . import plan as move_plan
from .plan import Move, State


class Pass(StrEnum):
    """A step that needs the source and the target."""

    MEASURE = auto()
    COPY = auto()
    COMPARE = auto()
    FILES = auto()
    FOLDERS = auto()
    VERIFY = auto()

    @property
    def is_live(self) -> bool:
        return self in (Pass.MEASURE, Pass.COPY, Pass.COMPARE)


class Verb(StrEnum):
    SEND = auto()
    RECEIVE = auto()
    # One node has both sides.
    COPY_HERE = auto()
    # These five copy data out of containers.
    MEASURE_CONTAINERS = auto()
    HOLD = auto()
    EXTRACT = auto()
    EXTRACT_SPARE = auto()
    RELEASE = auto()
    # Lists the runs and jobs that FREEZE ends.
    LIST_WRITERS = auto()
    FREEZE = auto()
    PLACE = auto()
    # Starts the deployed release on the copies, if it can reach them.
    SWITCH = auto()
    CHECK_USE = auto()
    # Does nothing. Windlass prompts only after a step that prepares.
    ASK = auto()
    # Decides to copy back the data that the nodes' release does not name.
    TURN_BACK = auto()
    RESTART = auto()
    RESUME = auto()
    # Resumes too, and fails if a service is still stopped.
    FINISH = auto()
    # Finishes and ends the recovery if nothing is left to copy, because the later steps need nodes that may be down.
    FINISH_EARLY = auto()


class Goal(Enum):
    # Copy the data, and repeat the roll that was refused.
    ROLL = auto()
    # Copy the data to the shared folder and run the services on it, before the commit is pushed.
    SHARE = auto()
    # The services run on the copy, and only the roll is missing.
    RETRY = auto()
    # Copy the data back, because the nodes' release cannot reach the copy.
    RETURN = auto()


@dataclass(frozen=True)
class Work:
    goal: Goal
    moves: list[Move]
    # The planning node, and the nodes that have the shared folder.
    here: str
    sharing: list[str]
    # Of the affected stacks, dependencies first.
    services: list[Service]
    # The earlier moves whose copies count.
    used: list[Move] = field(default_factory=list)
    # The nodes that copy data out of containers, if the move includes that.
    keeping: list[str] | None = None

    @property
    def stacks(self) -> list[str]:
        return sorted({service.stack for service in self.services})

    @property
    def starters(self) -> list[str]:
        """The nodes of which any can start the services. The planning node may be a target that has died."""
        return sorted({self.here, *(ends(move, self.sharing)[0] for move in self.moves)})

    @property
    def ways_back(self) -> list[Move]:
        """What a failure may have to copy."""
        if self.goal is Goal.RETURN:
            return self.moves
        targets = {move.target for move in self.moves}
        earlier = [move for move in self.used if move.source not in targets and move.stacks & {*self.stacks}]
        moves = [*earlier, *self.moves]
        return list({(back := move_plan.way_back(move, moves)).key: back for move in moves}.values())


def goal_of(has_stale: bool, is_served: bool, has_waiting: bool) -> Goal:
    """`has_stale`: the nodes' release names outdated data. `is_served`: its services run on the current copy."""
    if has_stale and not is_served:
        return Goal.RETURN
    return Goal.RETRY if has_stale and not has_waiting else Goal.ROLL


def is_due(order: Json, known: list[Move], run: str, is_held: bool) -> bool:
    """A plan is made before its steps, so it has those for every outcome, each with its condition."""
    own = {move.key: move.state for move in known if move.run == run}
    if "if_returning" in order:
        return own.get(order["if_returning"], State.USED) is not State.USED
    if "if_returned" in order:
        return any(own.get(key) is State.USED for key in order["if_returned"])
    if "unless_returning" in order:
        return not is_held and own.keys().isdisjoint(order["unless_returning"])
    return is_held or "if_held" not in order


def ends(move: Move, sharing: list[str]) -> tuple[str, str]:
    """The nodes that read and write. `sharing` have the shared folder."""
    shared = next((name for name in (move.source.node, move.target.node, *sharing) if name in sharing), "")
    return move.source.node or shared, move.target.node or shared


def _step(verb: Verb, nodes: list[str], **details: object) -> Json:
    return {"value": json.dumps({"verb": verb, **details}, default=asdict), "nodes": nodes}


def _pass(step: Pass, move: Move, sharing: list[str], **details: object) -> Json:
    reader, writer = ends(move, sharing)
    details |= {"move": move, "step": step}
    if reader == writer:
        return _step(Verb.COPY_HERE, [reader], **details)
    return _step(Verb.SEND, [reader], **details) | {"peer": _step(Verb.RECEIVE, [writer], **details)}


def _live(work: Work, moves: list[Move], **details: object) -> list[Json]:
    return [_pass(step, move, work.sharing, **details) for step in Pass if step.is_live for move in moves]


def _final(work: Work, moves: list[Move], **details: object) -> list[Json]:
    """`stopped` marks a step during which these stacks are down as planned."""
    details |= {"stopped": work.stacks}
    return [
        *([_step(Verb.FREEZE, [work.here], moves=moves, is_sharing=work.goal is Goal.SHARE, **details)] if moves else []),
        *(_pass(step, move, work.sharing, **details) for move in moves for step in Pass if not step.is_live),
        *(_step(Verb.PLACE, [ends(move, work.sharing)[1]], move=move, **details) for move in moves),
    ]


def _out_of_containers(work: Work, **details: object) -> list[Json]:
    if work.keeping is None:
        return []
    copies = [(verb, name) for verb in (Verb.EXTRACT, Verb.EXTRACT_SPARE) for name in work.keeping]
    pairs = [(Verb.HOLD, work.here), *copies, (Verb.RELEASE, work.here)]
    return [_step(verb, [name], stopped=work.stacks, **details) for verb, name in pairs]


def _restarts(work: Work) -> list[Json]:
    details = {"stopped": work.stacks, "if_returned": [move.key for move in work.ways_back]}
    lasting = [service for service in work.services if service.kind != "job" and work.ways_back]
    steps = [_step(Verb.RESTART, service.nodes, stack=service.stack, service=service.name, **details) for service in lasting]
    return [*(step | {"on_each": True} for step in steps), _step(Verb.FINISH, work.starters, stacks=work.stacks)]


def _returns(work: Work) -> list[Json]:
    """They copy back what an earlier step has chosen, and start the services."""
    steps = []
    for move in work.ways_back:
        steps += _live(work, [move], stopped=work.stacks, if_returning=move.key)
        steps += _final(work, [move], is_return=True, if_returning=move.key)
    return steps + _restarts(work)


def _recovery(work: Work) -> list[Json]:
    names, advice = " and ".join(work.stacks), f"To start it, run `windlass run stacks move {work.stacks[0]}`"
    down = {"on_failure": f"{names} may be DOWN. {advice}"}
    held = {"on_failure": f"{names} is DOWN, and its data is still in its containers. {advice}"}
    *returns, finish = _returns(work)
    return [
        _step(Verb.RESUME, work.starters, stopped=work.stacks) | down,
        _step(Verb.FINISH_EARLY, work.starters, stacks=work.stacks, unless_returning=[move.key for move in work.ways_back]),
        *(step | held for step in _out_of_containers(work, if_held=True)),
        *(step | down for step in returns),
        finish,
    ]


def steps(work: Work) -> Json:
    due = [move for move in work.moves if not move.is_settled]
    # Stacks that already run on their shared copies wait for this one.
    details = {"announced": work.stacks} if work.goal is Goal.SHARE else {}
    live = _live(work, due, **details) + [_step(Verb.MEASURE_CONTAINERS, [name]) for name in work.keeping or []]
    live += [_step(Verb.LIST_WRITERS, [work.here], moves=due)] if due else []
    live = [step | {"on_failure": "Nothing was stopped. Repeating the command continues the copy."} for step in live]
    run = _out_of_containers(work) + _final(work, due, is_return=work.goal is Goal.RETURN)
    keys = [move.key for move in work.moves]
    if work.goal in (Goal.ROLL, Goal.SHARE) and work.moves and work.keeping is None:
        home = ends(work.moves[0], work.sharing)[0]
        run.append(_step(Verb.SWITCH, [home], keys=keys, is_sharing=work.goal is Goal.SHARE, stopped=work.stacks))
    match work.goal:
        case Goal.ROLL:
            run += [{"retry": True}, _step(Verb.CHECK_USE, [work.here], keys=keys)]
        case Goal.RETRY:
            live = [_step(Verb.ASK, [work.here])]
            run += [{"retry": True}, _step(Verb.TURN_BACK, [work.here], keys=keys), *_returns(work)]
        case Goal.RETURN:
            run += _restarts(work)
    return {"groups": [{"prepare": live, "run": run, "recover": _recovery(work)}]}
