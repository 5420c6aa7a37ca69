"""Decides the steps of the task `move`, and their nodes, in the form of `input.plan`. No I/O."""

import json
from dataclasses import asdict
from enum import StrEnum, auto

from windlass_lib.docker import Json

from ..definitions import Service
from .plan import Move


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
    FREEZE = auto()
    PLACE = auto()
    CHECK_USE = auto()
    RESTART = auto()
    RESUME = auto()


def ends(move: Move, sharing: list[str]) -> tuple[str, str]:
    """The nodes that read and write. `sharing` have the shared folder."""
    shared = next((name for name in (move.source.node, move.target.node, *sharing) if name in sharing), "")
    return move.source.node or shared, move.target.node or shared


def _step(verb: Verb, nodes: list[str], **details: object) -> Json:
    return {"value": json.dumps({"verb": verb, **details}, default=asdict), "nodes": nodes}


def _pass(step: Pass, move: Move, sharing: list[str]) -> Json:
    reader, writer = ends(move, sharing)
    if reader == writer:
        return _step(Verb.COPY_HERE, [reader], move=move, step=step)
    return _step(Verb.SEND, [reader], move=move, step=step) | {"peer": _step(Verb.RECEIVE, [writer], move=move, step=step)}


def steps(moves: list[Move], here: str, sharing: list[str], returning: list[Service], keeping: list[str] | None = None) -> Json:
    """After a rollback the data returns to the services in `returning`, which need no roll.

    `keeping` are the nodes that copy data out of containers, if the move includes that.
    """
    due = [move for move in moves if not move.is_settled]
    live = [_pass(step, move, sharing) for step in Pass if step.is_live for move in due]
    final = []
    if keeping is not None:
        live += [_step(Verb.MEASURE_CONTAINERS, [name]) for name in keeping]
        copies = [_step(verb, [name]) for verb in (Verb.EXTRACT, Verb.EXTRACT_SPARE) for name in keeping]
        held = {"on_failure": "The data is still in its containers, which may be stopped. Repeat this command to continue."}
        final += [step | held for step in (_step(Verb.HOLD, [here]), *copies, _step(Verb.RELEASE, [here]))]
    final += [_step(Verb.FREEZE, [here], moves=due)] if due else []
    final += [_pass(step, move, sharing) for move in due for step in Pass if not step.is_live]
    final += [_step(Verb.PLACE, [ends(move, sharing)[1]], move=move, is_return=bool(returning)) for move in due]
    resume = _step(Verb.RESUME, [here])
    restarts = [
        _step(Verb.RESTART, service.nodes, stack=service.stack, service=service.name) | {"on_each": True} for service in returning
    ]
    stopped = "Services may still be stopped. Repeat this command to continue, or run `windlass run stacks restart STACK`."
    group = {
        "prepare": [step | {"on_failure": "Nothing was stopped. Repeating the command continues the copy."} for step in live],
        "run": final + ([*restarts, resume] if returning else [{"retry": True}, _step(Verb.CHECK_USE, [here])]),
        "recover": [resume | {"on_failure": stopped}],
    }
    return {"groups": [group]}
