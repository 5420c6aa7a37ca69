"""Decides which data can be moved, and which of its two copies a service may start with. No I/O."""

import json
from collections.abc import Iterable
from dataclasses import dataclass, replace
from enum import StrEnum, auto

from windlass_lib.docker import Json

from ..roll.update_plan import Update
from ..storage.plan import Layout, Medium, is_within, name_of, place_of
from ..swarm.spec import REDIRECTED, container_of, on_node


@dataclass(frozen=True, order=True)
class Location:
    # Empty for the shared folder.
    node: str
    # A folder, or the name of a volume.
    path: str

    def __str__(self) -> str:
        name = f"the volume {self.path}" if self.is_volume else self.path
        return f"{name} on {self.node}" if self.node else name

    @property
    def is_volume(self) -> bool:
        return not self.path.startswith("/")

    @property
    def key(self) -> str:
        return f"{self.node}:{self.path}"

    def contains(self, other: "Location") -> bool:
        return self.node == other.node and is_within(other.path, self.path)

    def overlaps(self, other: "Location") -> bool:
        return self.contains(other) or other.contains(self)


class State(StrEnum):
    # A roll was refused, or the copy has begun. Only the source counts.
    WANTED = auto()
    # Its services are stopped for the final copy.
    FROZEN = auto()
    # Both sides are equal, until a service starts on either.
    COPIED = auto()
    # Only the target counts.
    USED = auto()


@dataclass(frozen=True)
class Move:
    source: Location
    target: Location
    # Stack and name of the services that change sides, also under their former names.
    users: tuple[tuple[str, str], ...]
    state: State = State.WANTED
    # The run of the task that has frozen it, or that is to copy the data back.
    run: str = ""
    # The keys of the refusals that it ends.
    refusals: tuple[str, ...] = ()

    @property
    def key(self) -> str:
        return f"{self.source.key} {self.target.key}"

    @property
    def stacks(self) -> set[str]:
        return {stack for stack, _ in self.users}

    @property
    def is_settled(self) -> bool:
        return self.state in (State.COPIED, State.USED)

    @property
    def back(self) -> "Move":
        return Move(self.target, self.source, self.users)


def parse(stored: Json) -> Move:
    source, target = Location(**stored["source"]), Location(**stored["target"])
    users = tuple((stack, name) for stack, name in stored["users"])
    return Move(source, target, users, State(stored["state"]), stored["run"], tuple(stored["refusals"]))


def location(mount: Json, node_name: str) -> Location | None:
    """Of a mount in Swarm's form. None for what the nodes do not store, such as a network share."""
    place, driver = place_of(mount), mount.get("VolumeOptions", {}).get("DriverConfig") or {}
    if not place or place.medium is Medium.SHARE or driver.get("Name", "local") != "local":
        return None
    if mount["Source"].startswith("shared."):
        return Location("", place.path)
    return Location(node_name, place.path) if node_name else None


def node_of(spec: Json) -> str:
    """Empty if Swarm chooses."""
    prefix, constraints = on_node("")[0], spec["TaskTemplate"].get("Placement", {}).get("Constraints") or []
    return next((entry.removeprefix(prefix) for entry in constraints if entry.startswith(prefix)), "")


def locations(spec: Json) -> dict[str, Location]:
    """By the path in the container."""
    mounts = container_of(spec).get("Mounts", [])
    return {mount["Target"]: found for mount in mounts if (found := location(mount, node_of(spec)))}


def redirections(spec: Json) -> set[str]:
    """The keys of the moves whose copies it uses in place of what its definition names."""
    return set(json.loads(container_of(spec).get("Labels", {}).get(REDIRECTED, "[]")))


def uses(spec: Json, storage: Location) -> bool:
    return any(map(storage.contains, locations(spec).values()))


def _names(spec: Json, storage: Location) -> bool:
    """Whether its definition names that storage, even if a later move has redirected it from there."""
    return uses(spec, storage) or any(key.startswith(f"{storage.key} ") for key in redirections(spec))


def must_stop(spec: Json, move: Move) -> bool:
    """Also a service that can write to the source through a folder above it."""
    writable = [found for path, found in locations(spec).items() if not Layout(spec).is_read_only(path)]
    return uses(spec, move.source) or any(map(move.source.overlaps, writable))


def is_stale(move: Move, name: tuple[str, str], mounted: Iterable[Location]) -> bool:
    """Whether the service would get data that lacks what was written since the move."""
    sides = {side for found in mounted for side in (move.source, move.target) if side.contains(found)}
    return move.state is State.USED and name in move.users and sides == {move.source}


def stale_for(spec: Json, known: list[Move]) -> list[Move]:
    return [move for move in known if is_stale(move, name_of(spec), locations(spec).values())]


def joined(update: Update, known: list[Move]) -> list[Move]:
    """The moves whose source the service would begin to use, while the others that name it are redirected to the copy."""
    keys = {key for sibling in update.siblings for key in redirections(sibling)}
    moves = [move for move in known if move.key in keys and name_of(update.wanted) not in move.users]
    mounted = [move for move in moves if uses(update.wanted, move.source)]
    return [move for move in mounted if not any(uses(old, move.source) for old in update.previous)]


def way_back(move: Move, used: list[Move]) -> Move:
    """From the newest copy, because the data may have moved on since."""
    for later in used:
        if later.source == move.target and later.target != move.source and {*later.users} & {*move.users}:
            return way_back(replace(move, target=later.target), [other for other in used if other != later])
    return move.back


def needed(updates: list[Update], deployed: list[Json], known: list[Move]) -> list[Move]:
    pairs = [(old, update.wanted) for update in updates for old in update.previous]
    routes = {route for old, new in pairs for route in _routes(old, new)}
    found = {}
    for source, target in sorted(routes):
        if any(_is_part((source, target), other) for other in routes):
            continue
        moving = [(old, new) for old, new in pairs if uses(old, source) and uses(new, target)]
        users = {name_of(spec) for pair in moving for spec in pair}
        # A service that loses the mount, or is removed, gets it back in a rollback.
        staying = {name_of(spec) for update in updates for spec in update.siblings if uses(spec, source)}
        stacks = {stack for stack, _ in users}
        users |= {name_of(spec) for spec in deployed if name_of(spec)[0] in stacks and uses(spec, source)} - staying
        # After a rollback the deployed specification may name a source that is stale.
        newer = [move.target for move in stale_for(moving[0][0], known) if move.source == source and move.target != target]
        move = Move(newer[0] if newer else source, target, tuple(sorted(users)))
        found[move.key] = move
    found |= {move.back.key: move.back for update in updates for move in stale_for(update.wanted, known)}
    return list(found.values())


def _routes(old: Json, new: Json) -> list[tuple[Location, Location]]:
    before, after = locations(old), locations(new)
    # A folder that is only read belongs to its node, or moves with its writer.
    paths = [path for path, mount in Layout(old).mounts.items() if mount["Type"] != "bind" or not mount.get("ReadOnly")]
    return [(before[path], after[path]) for path in paths if path in before and path in after and before[path] != after[path]]


def _is_part(route: tuple[Location, Location], whole: tuple[Location, Location]) -> bool:
    rests = {inner.path.removeprefix(outer.path) for inner, outer in zip(route, whole, strict=True)}
    return route != whole and all(map(Location.contains, whole, route)) and len(rests) == 1


def is_possible(move: Move, moves: list[Move], deployed: list[Json]) -> bool:
    """Not into storage that has other live data, as after a database upgrade, or that gets other data too."""
    taken = [other.source for other in moves] + [other.target for other in moves if other.key != move.key]
    owners = [spec for spec in deployed if uses(spec, move.target)]
    is_free = all(name_of(spec) in move.users and not uses(spec, move.source) for spec in owners)
    return is_free and not any(map(move.target.overlaps, taken))


def has_arrived(destination: Location, moves: list[Move], known: list[Move]) -> bool:
    """Whether it has the current data. `moves` are those that the roll needs."""
    settled = {move.key for move in known if move.is_settled and move.target.contains(destination)}
    return bool(settled) and all(move.key in settled for move in moves if move.target.contains(destination))


def is_early(move: Move, spec: Json) -> bool:
    """Whether the service would leave the source before the copy is complete."""
    return not move.is_settled and name_of(spec) in move.users and uses(spec, move.target)


def after_start(move: Move, spec: Json, previous: list[Json]) -> Move | None:
    """None if the record no longer describes the service."""
    is_user = name_of(spec) in move.users
    if move.is_settled and uses(spec, move.target):
        return replace(move, state=State.USED)
    if move.state is State.USED:
        # A rollback would bring a redirected service back to the source.
        had_target = any(_names(old, move.target) and move.key not in redirections(old) for old in previous)
        leaves_target = uses(spec, move.source) or had_target
        return None if is_user and leaves_target else move
    # A service that stays with the source starts in the same roll as those that leave it.
    if must_stop(spec, move) and (is_user or move.state is State.FROZEN):
        return replace(move, state=State.WANTED)
    return move
