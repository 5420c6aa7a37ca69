"""Refuses to delete a container that has data, and keeps the state of its copy in the swarm."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, field, replace

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import progress
from ..builds import peers as build_peers
from ..definitions import Service, is_rollback, node
from ..errors import StepError
from ..move import guard as move_guard
from ..move.plan import State
from ..rendered import parse
from ..roll.update_plan import Update
from ..storage import consent
from ..storage.plan import name_of
from ..storage.refusals import Refusal
from ..swarm import records, services, verdicts
from ..swarm.spec import HELD, KIND
from . import layer, plan as keep_plan
from .evidence_plan import Evidence, Finding
from .plan import Copy, Keep, Source

RECORD = "keep"


@dataclass(frozen=True)
class Keeping:
    """One record, so that an interruption leaves no half of it."""

    keeps: list[Keep] = field(default_factory=list)
    # What is yet to be copied for the frozen keeps.
    pending: list[Copy] = field(default_factory=list)


def known() -> Keeping:
    stored = parse(Keeping, json.loads(records.get(RECORD, "") or "{}"))
    return replace(stored, keeps=[replace(keep, state=State(keep.state)) for keep in stored.keeps])


def save(keeping: Keeping) -> None:
    if keeping != known():
        records.put(RECORD, "", json.dumps(asdict(keeping)))


def held() -> list[Json]:
    return docker.find("services", label=HELD)


def forget_unsettled() -> None:
    """Also forgets the services that earlier rolls have removed."""
    if (keeps := known().keeps) and not held():
        users = set(map(name_of, move_guard.lasting_specs()))
        save(Keeping([keep for keep in keeps if keep.is_settled and keep.user in users]))


def containers(spec: Json) -> dict[str, str]:
    """The node of each running or held container, by its id. A node that is down has no name."""
    if HELD in spec["Labels"]:
        return dict(json.loads(spec["Labels"][HELD]))
    if spec["Labels"].get(KIND) in ("job", "scheduled") or not (existing := docker.inspect(f"/services/{spec['Name']}")):
        return {}
    ready = services.ready_nodes()
    tasks = filter(verdicts.has_started, docker.find("tasks", service=existing["ID"]))
    return {found: ready.get(task["NodeID"], "") for task in tasks if (found := verdicts.container_id(task))}


def sources(spec: Json, volumes: Sequence[str] = (), is_strict: bool = False) -> Iterator[Source]:
    """The data in the service's containers, with the unnamed `volumes`. Unless `is_strict`, a node may fail to report."""
    for container, name in containers(spec).items():
        found = {}
        try:
            message = {"verb": "layer", "container": container}
            reply = layer.answer(container) if name == node().name else build_peers.ask(name, message, lambda _text: None)
            if not reply.get("is_searched", True):
                progress.step(keep_plan.warning_of_unsearched(spec, f"Docker on {name} does not use overlay2"))
            found = {entry["path"]: Evidence(entry["evidence"]) for entry in reply["findings"]}
        except StepError:
            if is_strict:
                raise
            progress.step(keep_plan.warning_of_unsearched(spec, f"{name or 'its node'} did not report"))
        found |= dict.fromkeys(volumes, Evidence.UNNAMED_VOLUME)
        yield from (Source(spec, name, container, Finding(*entry)) for entry in found.items())


def review(update: Update, replaced: list[tuple[Json, list[str]]]) -> list[Refusal]:
    """The refusals for replacing these specifications, each with its unnamed volumes. Records what `move` can copy."""
    if interrupted := [keep_plan.refusal_of_held(old) for old, _ in replaced if HELD in old["Labels"]]:
        return interrupted
    found = [source for old, volumes in replaced for source in sources(old, volumes)]
    # Only the first refusal reaches the headline.
    found.sort(key=lambda source: source.finding.evidence is Evidence.UPLOADS)
    refusals: dict[str, Refusal] = {}
    for source in (source for source in found if not keep_plan.is_declared_disposable(source, update.wanted)):
        keep = keep_plan.keep_of(source, update.wanted)
        is_movable = bool(keep and keep_plan.is_possible(keep, found, move_guard.lasting_specs(), node().sharing))
        refusal = keep_plan.refusal_of(source, update.wanted, len(update.service.nodes) > 1, is_movable)
        refusals.setdefault(refusal.key, refusal)
        if keep and is_movable and not consent.is_given(refusal) and not held():
            _record(keep, source, refusal)
    return list(refusals.values())


def _record(keep: Keep, source: Source, refusal: Refusal) -> None:
    keeps = {(other.user, other.path): other for other in known().keeps}
    if (earlier := keeps.get((keep.user, keep.path))) and earlier.state is State.WANTED:
        keep = earlier
    volumes = [source.finding.path] if source.finding.evidence is Evidence.UNNAMED_VOLUME else []
    # `restart` and `stop` are refused for the same data.
    keys = {*keep.refusals, refusal.key, keep_plan.refusal_of(source, source.spec, is_spread=False).key}
    keeps[keep.user, keep.path] = replace(keep, volumes=sorted({*keep.volumes, *volumes}), refusals=sorted(keys))
    save(Keeping(list(keeps.values())))


def unsaved(service: Service, deployed: Json) -> list[Refusal]:
    """What stopping the service would delete without the owner's consent."""
    found = review(Update(service, deployed, None), [(deployed, [])])
    return [refusal for refusal in found if not consent.use(refusal)]


def before_start(update: Update) -> Update:
    """In a rollback, the update with the volumes into which the service's data was copied."""
    if update.existing and HELD in update.existing["Spec"]["Labels"]:
        consent.require([keep_plan.refusal_of_held(update.existing["Spec"])])
    keeping = known()
    lacking = keep_plan.lacking(update.wanted, keeping.keeps)
    if not is_rollback():
        # A start without the volume has passed the guard of detached storage.
        users = set(map(name_of, (update.wanted, *update.previous)))
        keeps = [keep for keep in keeping.keeps if keep not in lacking]
        keeps = [replace(keep, state=State.USED) if keep.is_settled and keep.user in users else keep for keep in keeps]
        save(replace(keeping, keeps=keeps))
    elif lacking:
        wanted, finds_all = keep_plan.with_copies(update.wanted, lacking, node().sharing)
        if not finds_all:
            move_guard.stop(update.existing["Spec"] if update.existing else wanted, update.existing, may_resume=False)
            raise StepError(f"{update.service} stays stopped: it would not find its data in {lacking[0].target}")
        return replace(update, wanted=wanted, service=replace(update.service, starts_first=False))
    return update
