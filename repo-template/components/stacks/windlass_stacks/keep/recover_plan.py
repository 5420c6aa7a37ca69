"""Decides which saved copy goes into which volume, for the task `recover`. No I/O."""

import json
import posixpath
from dataclasses import asdict, dataclass
from enum import StrEnum, auto

from windlass_lib.docker import Json

from ..definitions import Service
from ..move.plan import Location
from ..storage.plan import name_of
from . import plan as keep_plan
from .saved_plan import Data, Stage


class Verb(StrEnum):
    MEASURE = auto()
    STOP = auto()
    # The volume gets the files that it lacks.
    ADD = auto()
    # The volume's database is set aside for this one.
    REPLACE = auto()
    # The volume gets another copy of the database.
    PASS_OVER = auto()
    START = auto()


@dataclass(frozen=True)
class Recovery:
    data: Data
    verb: Verb
    target: Location
    # The path of the folder or file in the target. Empty for all of it.
    inside: str


def _place(data: Data, deployed: list[Json], sharing: list[str]) -> tuple[Location, str, bool] | None:
    """Where the deployed release looks for the data, and whether the copy's node can write there."""
    for spec in (spec for spec in deployed if name_of(spec) == (data.stack, data.service)):
        if keep := keep_plan.keep_of(data.source, spec):
            path = data.finding.path
            inside = posixpath.basename(path) if data.finding.is_file else path.removeprefix(keep.mount["Target"]).lstrip("/")
            return keep.target, inside, data.node in ([keep.target.node] if keep.target.node else sharing)
    return None


def recoveries(found: list[Data], deployed: list[Json], sharing: list[str], chosen: str) -> tuple[list[Recovery], list[Data]]:
    """What can be done, and the copies without a volume in reach.

    Databases cannot be merged. Unless a copy is `chosen` by name, the container that ran longest counts as the real one.
    """
    due = [data for data in found if data.stage is Stage.WAITING or (chosen and data.name == chosen)]
    due.sort(key=lambda data: (data.name != chosen, data.is_uploads, -data.lifetime))
    places = [(data, _place(data, deployed, sharing)) for data in due]
    fillers: dict[tuple[Location, str], Data] = {}
    for data, place in places:
        if place and place[2] and not data.is_uploads:
            fillers.setdefault(place[:2], data)
    result, blocked = [], []
    for data, place in places:
        if place and data.is_uploads and place[2]:
            result.append(Recovery(data, Verb.ADD, *place[:2]))
        elif place and not data.is_uploads and place[:2] in fillers:
            result.append(Recovery(data, Verb.REPLACE if fillers[place[:2]] is data else Verb.PASS_OVER, *place[:2]))
        else:
            blocked.append(data)
    return sorted(result, key=lambda recovery: recovery.verb is not Verb.REPLACE), blocked


def _origin(data: Data) -> str:
    return f"{data.name} on {data.node} ({data.subject}, ended {data.ended} after {data.lifetime / 3600:.1f} h)"


def sentence(recovery: Recovery) -> str:
    if recovery.verb is Verb.ADD:
        return f"{_origin(recovery.data)} adds the files that {recovery.target} lacks."
    if recovery.verb is Verb.REPLACE:
        return f"{_origin(recovery.data)} REPLACES the database in {recovery.target}, which is kept in a folder beside it."
    return f"{_origin(recovery.data)} is not used. If its node has the volume, `copy={recovery.data.name}` chooses it."


def sentence_of_blocked(data: Data, service: Service, deployed: list[Json]) -> str:
    spec = next((spec for spec in deployed if name_of(spec) == (data.stack, data.service)), data.source.spec)
    edit = keep_plan.edit_for(data.source, spec, is_spread=len(service.nodes) > 1 or service.nodes != [data.node])
    return f"{data.service} has no volume for {data.subject}, which is saved on {data.node}. First {edit}, and push"


def _step(verb: Verb, nodes: list[str], **details: object) -> Json:
    return {"value": json.dumps({"verb": verb, **details}, default=asdict), "nodes": nodes}


def steps(due: list[Recovery], users: list[Service], here: str) -> Json:
    """`users` are the services that have the volumes, dependencies first."""
    names = [(service.stack, service.name) for service in users]
    copies = [_step(it.verb, [it.data.node], data=it.data, target=it.target, inside=it.inside) for it in due]
    measures = [_step(Verb.MEASURE, [it.data.node], data=it.data, target=it.target) for it in due if it.verb != Verb.PASS_OVER]
    starts = [
        _step(Verb.START, service.nodes, users=[name]) | {"on_each": True} for service, name in zip(users, names, strict=True)
    ]
    return {
        "groups": [{"prepare": measures, "run": [_step(Verb.STOP, [here], users=names), *copies, *starts], "recover": starts}]
    }
