"""Decides which volume takes the data of which container, and words the refusals. No I/O."""

import copy
import json
import posixpath
import re
from dataclasses import dataclass, field, replace

from windlass_lib.docker import Json

from ..move import plan as move_plan
from ..move.plan import Location, State
from ..roll.update_plan import Update
from ..storage.plan import Layout, is_within, name_of
from ..storage.refusals import Refusal
from ..storage.volume_plan import DATA_FOLDERS
from ..swarm.spec import HELD, KIND, NODE, NOWHERE, container_of, environment_of, on_node
from .evidence_plan import Evidence, Finding

SUBJECTS = {
    Evidence.DATABASE: "a database in {}",
    Evidence.FILE_AMONG_CODE: "the database {}",
    Evidence.UNNAMED_VOLUME: "{} in an unnamed volume",
    Evidence.UPLOADS: "uploads in {}",
}


@dataclass(frozen=True)
class Source:
    """Data in one container."""

    spec: Json
    node: str
    container: str
    finding: Finding


@dataclass(frozen=True)
class Keep:
    """A path in a service's containers, and the mount that a refused release has for it."""

    stack: str
    service: str
    path: str
    # In Swarm's form.
    mount: Json
    target: Location
    # The stack's name in that release.
    new_stack: str
    # The unnamed volumes in it, which no search of the layer finds.
    volumes: list[str] = field(default_factory=list)
    # The keys of the refusals that it ends.
    refusals: list[str] = field(default_factory=list)
    state: State = State.WANTED

    @property
    def user(self) -> tuple[str, str]:
        return self.stack, self.service

    @property
    def is_file(self) -> bool:
        """Such a file changes its path, so the former release cannot use the copy."""
        return bool(self.path != self.mount["Target"])

    @property
    def is_settled(self) -> bool:
        return self.state in (State.COPIED, State.USED)

    def covers(self, source: Source) -> bool:
        return name_of(source.spec) == self.user and is_within(source.finding.path, self.path)


@dataclass(frozen=True)
class Copy:
    stack: str
    node: str
    container: str
    path: str
    is_file: bool
    target: Location
    # The target is a spare folder, because the volume gets other data.
    is_spare: bool = False
    # The volume that then gets the files that it lacks.
    adds_to: Location | None = None


def replaced(update: Update, is_due: bool) -> list[Json]:
    """The deployed specifications whose containers a roll of the update deletes, as far as this node can tell."""

    def stays(old: Json) -> bool:
        is_defined = name_of(old) == name_of(update.wanted) and old["Labels"].get(NODE) in (None, *update.service.nodes)
        # A node that joins has no instance to compare with. The others examine theirs in their turns.
        is_joined = update.is_new and old["Labels"].get(KIND) == update.service.kind == "published"
        return is_defined and (not is_due or is_joined)

    return [old for old in update.previous if not stays(old)]


def _free_folder(source: Source) -> str:
    """Where a database that lies among the code should go."""
    return "/database" if "/data" in Layout(source.spec).mounts or is_within(source.finding.path, "/data") else "/data"


def _mount_point(source: Source, new: Json) -> str:
    """The path of the mount that the release has for the data, if it has one."""
    if not source.finding.is_file:
        return Layout(new).target_of(source.finding.path)
    added = sorted(Layout(new).mounts.keys() - Layout(source.spec).mounts.keys(), key=len, reverse=True)
    added = [path for path in added if not is_within(source.finding.path, path)]
    settings = " ".join(environment_of(new).values())
    named = [path for path in added if f"{path}/{posixpath.basename(source.finding.path)}" in settings]
    return next((path for path in (*named, _free_folder(source)) if path in added), "")


def is_declared_disposable(source: Source, new: Json) -> bool:
    """Whether the release mounts a tmpfs or an unnamed volume there."""
    return bool(Layout(new).target_of(source.finding.path)) and not Layout(new).locate(source.finding.path)


def keep_of(source: Source, new: Json) -> Keep | None:
    point, finding = _mount_point(source, new), source.finding
    target = move_plan.locations(new).get(point)
    # GlusterFS is not safe for databases.
    if not target or (not target.node and finding.evidence not in (Evidence.UPLOADS, Evidence.UNNAMED_VOLUME)):
        return None
    if Layout(source.spec).mounts.get(point, {}).get("Source"):
        return None
    path = finding.path if finding.is_file else point
    return Keep(*name_of(source.spec), path, Layout(new).mounts[point], target, name_of(new)[0])


def _slug(text: str) -> str:
    return "-".join(re.findall("[a-z0-9]+", text.lower()))


def copies(keeps: list[Keep], sources: list[Source], deployed: list[Json], sharing: list[str]) -> list[Copy]:
    """A volume gets one container's data, and the others' uploads. Databases cannot be merged, so the rest is set aside."""

    def rank(source: Source) -> tuple[bool, bool, str, str]:
        is_published = source.spec["Labels"][KIND] == "published"
        return source.finding.evidence is Evidence.UPLOADS, not is_published, source.node, source.container

    found: dict[tuple[str, str], Copy] = {}
    filled = set()
    for source in sorted(sources, key=rank):
        keep = max((keep for keep in keeps if keep.covers(source)), key=lambda keep: len(keep.path), default=None)
        stack, service = name_of(source.spec)
        path, is_file = (keep.path, keep.is_file) if keep else (source.finding.path, source.finding.is_file)
        spare = Location(source.node, f"{DATA_FOLDERS}/{stack}/{service}-{source.container[:12]}-{_slug(path)}")
        entry = Copy(stack, source.node, source.container, path, is_file, spare, is_spare=True)
        if keep and source.node in ([keep.target.node] if keep.target.node else sharing):
            slot = keep.target, posixpath.basename(path) if is_file else ""
            if slot not in filled and not any(move_plan.uses(spec, keep.target) for spec in deployed):
                filled.add(slot)
                entry = replace(entry, target=keep.target, is_spare=False)
            elif source.finding.evidence is Evidence.UPLOADS:
                entry = replace(entry, adds_to=keep.target)
        found.setdefault((source.container, path), entry)
    return list(found.values())


def is_possible(keep: Keep, sources: list[Source], deployed: list[Json], sharing: list[str]) -> bool:
    """Whether any of the data would arrive in the volume."""
    return any(keep.target in (entry.target, entry.adds_to) for entry in copies([keep], sources, deployed, sharing))


def key_of(stack: str, service: str, path: str, is_lasting: bool) -> str:
    return f"{'layer' if is_lasting else 'unsaved'} {stack} {service} {path}"


def edit_for(source: Source, new: Json, is_spread: bool) -> str:
    """The change to the Compose file that makes room for the data. `is_spread`: the service may run on several nodes."""
    service = name_of(new)[1]
    finding, point = source.finding, _mount_point(source, new)
    folder = _free_folder(source) if finding.is_file else finding.path
    is_uploads = finding.evidence is Evidence.UPLOADS
    # Services can share their uploads, but not their databases.
    volume = _slug(folder if is_uploads else f"{service} {posixpath.basename(folder)}")
    edit = f"give it {'an unused' if point else 'the'} volume `{volume}:{folder}`"
    if is_spread or point:
        edit += " with `x-shared: true`" if is_uploads and not point else f" and `x-node: {source.node}`"
    if finding.is_file:
        edit += f", make it open {folder}/{posixpath.basename(finding.path)}"
    return edit


def refusal_of(source: Source, new: Json, is_spread: bool, is_movable: bool = False) -> Refusal:
    stack, service = name_of(new)
    finding, point = source.finding, _mount_point(source, new)
    problem = f"{service} would lose {SUBJECTS[finding.evidence].format(finding.path)}"
    remedy = f"To keep the data, {edit_for(source, new, is_spread)}, push, and run `windlass run stacks move {stack}`"
    if is_movable:
        remedy = f"The new volume at {point} does not have that data yet"
    # A mount shows that the owner wants the data after all, so an earlier consent does not cover it.
    is_lasting = not point and finding.evidence is not Evidence.UNNAMED_VOLUME
    return Refusal(
        (stack, name_of(source.spec)[0]),
        key_of(stack, service, finding.path, is_lasting),
        problem,
        remedy,
        is_movable=is_movable,
        consequence="To LOSE it at every release" if is_lasting else "To DELETE it",
        is_lasting=is_lasting,
    )


def refusal_of_held(spec: Json) -> Refusal:
    stack, service = name_of(spec)
    return Refusal(
        (stack,),
        f"held {stack} {service} {spec['Labels'][HELD]}",
        f"{service} has its data in a stopped container, because a move was interrupted",
        f"To keep it, repeat `windlass run stacks move {stack}`",
        consequence="To DELETE it",
    )


def held(spec: Json, containers: dict[str, str]) -> Json:
    """`containers` has the nodes by the containers' ids."""
    return placed_nowhere(spec | {"Labels": spec["Labels"] | {HELD: json.dumps(containers)}})


def placed_nowhere(spec: Json) -> Json:
    """Stops the containers. Scaling to zero would delete them."""
    spec = copy.deepcopy(spec)
    placement = spec["TaskTemplate"].setdefault("Placement", {})
    placement["Constraints"] = [*placement.get("Constraints", []), NOWHERE]
    # Swarm would wait for the first replica's successor before it stops the second.
    spec["UpdateConfig"]["Parallelism"] = 0
    return spec


def released(spec: Json) -> Json:
    spec = copy.deepcopy(spec)
    del spec["Labels"][HELD]
    placement = spec["TaskTemplate"]["Placement"]
    placement["Constraints"] = [entry for entry in placement["Constraints"] if entry != NOWHERE]
    spec["UpdateConfig"]["Parallelism"] = 1
    return spec


def lacking(spec: Json, keeps: list[Keep]) -> list[Keep]:
    """The service's copies for which the specification has no storage."""
    own = [keep for keep in keeps if keep.is_settled and keep.user == name_of(spec)]
    return [keep for keep in own if not Layout(spec).mounts.get(keep.mount["Target"], {}).get("Source")]


def with_copies(spec: Json, keeps: list[Keep], sharing: list[str]) -> tuple[Json, bool]:
    """The former release's specification with the volumes that have its data now, and whether it finds all of it there."""
    spec = copy.deepcopy(spec)
    container = container_of(spec)
    finds_all = True
    for keep in lacking(spec, keeps):
        is_in_reach = spec["Labels"].get(NODE) in (None, *([keep.target.node] if keep.target.node else sharing))
        finds_all &= is_in_reach and not keep.is_file
        if is_in_reach:
            container["Mounts"] = list((Layout(spec).mounts | {keep.mount["Target"]: keep.mount}).values())
        if is_in_reach and keep.target.node:
            spec["Labels"][NODE] = keep.target.node
            spec["TaskTemplate"]["Placement"] = {"Constraints": on_node(keep.target.node)}
            # Replicas that had their own files may not be able to share them.
            spec["Mode"].get("Replicated", {})["Replicas"] = 1
    return spec, finds_all


def warning_of_unsearched(spec: Json, cause: str) -> str:
    stack, service = name_of(spec)
    return f"warning: {stack}: {service} was not searched for data outside its volumes, because {cause}"
