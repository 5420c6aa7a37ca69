"""Words the changes that need the owner's consent. No I/O."""

from dataclasses import dataclass

from windlass_lib.docker import Json

from ..move import plan as move_plan
from ..move.plan import Location, Move
from ..swarm.spec import NODE, database_engine
from . import plan as storage_plan
from .plan import Detached, Layout, Medium, Place, name_of
from .volume_plan import DATA_FOLDERS

NOUNS = {Medium.VOLUME: "the volume ", Medium.FOLDER: "", Medium.SHARE: "the share "}


@dataclass(frozen=True)
class Refusal:
    # Its name, and after a renaming its former name.
    stacks: tuple[str, ...]
    # Identifies the change, so that accepting it accepts no other.
    key: str
    problem: str
    remedy: str
    # The storage in which a copy of the data would end it.
    destination: Location | None = None
    # The task `move` can make that copy.
    is_movable: bool = False
    # What the task `accept` would mean.
    consequence: str = "To go without that data"
    # The consent also covers later releases.
    is_lasting: bool = False


def of_move(stack: str, volume: str, before: str, place: str, destination: Location | None) -> Refusal:
    return Refusal(
        (stack,),
        f"move {stack} {volume} {before} {place}",
        f"the data of {volume} is on {before}, and would be missing on {place}",
        "See `windlass help storage`",
        destination,
    )


def of_engine(old: Json, new: Json, db_hosts: dict[str, str]) -> list[Refusal]:
    before, after = database_engine(old, db_hosts), database_engine(new, db_hosts)
    if not before or not after or before == after:
        return []
    stack = name_of(new)[0]
    problem = f"its data is in {before}, and is not copied to its database in {after}"
    remedy = f"To keep it, use the former database with `engine: {before}`"
    return [Refusal((stack, name_of(old)[0]), f"engine {stack} {before} {after}", problem, remedy)]


def of_stale(spec: Json, move: Move) -> Refusal:
    stack, service = name_of(spec)
    return Refusal(
        (stack,),
        f"stale {move.key} {move.run}",
        f"{service} would start with outdated data in {move.source}",
        f"The current data is in {move.target}",
        move.source,
    )


def of_joining(spec: Json, move: Move) -> Refusal:
    stack, service = name_of(spec)
    return Refusal(
        (stack,),
        f"joining {service} {move.key} {move.run}",
        f"{service} would start with outdated data in {move.source}, because the other services run on {move.target}",
        f"Push the change that names that copy. Or revert this commit, push, and run `windlass run stacks move {stack}` first",
    )


def of_detached(old: Layout, new: Layout, change: Detached) -> Refusal:
    stack, service = name_of(new.spec)
    after = change.after.path if change.after else ""
    return Refusal(
        (stack, name_of(old.spec)[0]),
        f"detached {stack} {service} {change.path} {change.before.path} {after}",
        f"{service} would start without its data in {_place(change.before)}",
        f"To keep it, {_edit(old, new, change)}",
        _destination(old, new, change),
    )


def _destination(old: Layout, new: Layout, change: Detached) -> Location | None:
    """Only if the service finds the data at the same place in a copy of the whole mount."""
    target = old.target_of(change.path)
    before, after = (move_plan.locations(side.spec).get(target) for side in (old, new))
    if not (before and after and change.after) or before == after:
        return None
    return after if change.after.path == after.path + change.before.path.removeprefix(before.path) else None


def _place(place: Place) -> str:
    return NOUNS[place.medium] + place.path


def _edit(old: Layout, new: Layout, change: Detached) -> str:
    target = old.target_of(change.path)
    before, after = storage_plan.written(old.spec)[target], storage_plan.written(new.spec).get(target)
    if change.before == change.after:
        return f"write `x-node: {old.spec['Labels'][NODE]}`"
    if before == after:
        if change.path == old.data != new.data:
            return f"set `PGDATA: {old.data}`" if new.engine in ("", "postgres") else f"leave its data folder at {old.data}"
        cover = new.target_of(change.path)
        return f"remove the mount at {cover}" if cover in new.mounts else f"keep the former image, which has no VOLUME {cover}"
    if old.is_shared(target):
        stack, volume = before.path.split("/")[-2:]
        return f"mount the shared volume `{volume}` at {target}, in a stack named {stack}"
    if before.medium is Medium.SHARE:
        return f"mount a volume with the former `driver_opts` at {target}"
    if before.medium is Medium.VOLUME:
        return f"mount a volume with `name: {before.path}` at {target}"
    source = before.path.replace(f"{DATA_FOLDERS}/{name_of(new.spec)[0]}/", "./")
    if source != before.path and new.mounts.get(target, {}).get("Type") == "tmpfs":
        return f"mount `{source}` with no files in Git but .gitkeep"
    return f"write `{source}:{target}` in `volumes`"


def of_unmounted(spec: Json, path: str) -> Refusal:
    stack, service = name_of(spec)
    return Refusal(
        (stack,),
        f"unmounted {stack} {service} {path}",
        f"{service} loses its image's VOLUME at every restart",
        f"Add `NAME:{path}` to its `volumes`, or only `{path}` if that data is disposable",
        consequence="To LOSE it",
    )


def of_unsaved(old: Json, new: Json, path: str) -> Refusal:
    stack, service = name_of(new)
    return Refusal(
        (stack, name_of(old)[0]),
        f"unsaved {stack} {service} {path}",
        f"{service} has {path} in an unnamed volume, which is deleted with its container",
        f"To keep it, mount a volume at exactly that path, push, and run `windlass run stacks move {stack}`",
        consequence="To DELETE the volume",
    )


def of_password(spec: Json, variable: str, key: str) -> Refusal:
    stack, service = name_of(spec)
    return Refusal(
        (stack,),
        f"password {stack} {service} {variable} {key}",
        f"{service} reads {variable} and its user only at its first start, and Windlass cannot change them",
        f"Undo the edit, or make it in `windlass run stacks exec {stack} {service}` first",
        consequence="To go ahead",
    )


def sentence(refusal: Refusal) -> str:
    """Short, because reports quote 300 characters."""
    stack = refusal.stacks[0]
    if refusal.is_movable:
        return f"{stack}: {refusal.problem}. {refusal.remedy}. To move it: `windlass run stacks move {stack}`"
    return f"{stack}: {refusal.problem}. {refusal.remedy}. {refusal.consequence}: `windlass run stacks accept {stack}`"
