"""Lets a release run on the copy of its data that a move has made, although its definition names the source. No I/O."""

import copy
import json
from dataclasses import replace
from typing import Literal

from windlass_lib.docker import Json

from ..definitions import Stack
from ..errors import StepError
from ..rendered import Mount, Node
from ..swarm.spec import REDIRECTED, container_of, shared_path, swarm_mount
from . import plan as move_plan
from .plan import Location, Move, State


def _mount(old: Json, path: str, move: Move, node: Node) -> Json | None:
    """`path` is what `old` mounts of the source. None for a folder inside of a volume, which Swarm cannot mount."""
    rest = path.removeprefix(move.source.path)
    kind: Literal["shared", "volume", "bind"]
    if not move.target.node:
        kind, source = "shared", (move.target.path + rest).removeprefix(f"{node.shared_folder}/")
    elif move.target.is_volume and rest:
        return None
    else:
        kind, source = "volume" if move.target.is_volume else "bind", move.target.path + rest
    # The copy has the content and the owner that the image would give to an empty volume.
    mount = Mount(kind, old["Target"], source, bool(old.get("ReadOnly")), nocopy=True)
    return swarm_mount(mount, node.shared_folder)


def _along(spec: Json, move: Move, node: Node) -> Json | None:
    """None if the service cannot reach the target from its node."""
    here = move_plan.node_of(spec)
    if not (here == move.target.node or (not move.target.node and here in node.sharing)):
        return None
    spec = copy.deepcopy(spec)
    container, places = container_of(spec), move_plan.locations(spec)
    for index, old in enumerate(container["Mounts"]):
        if (place := places.get(old["Target"])) and move.source.contains(place):
            if not (mount := _mount(old, place.path, move, node)):
                return None
            container["Mounts"][index] = mount
    keys = move_plan.redirections(spec)
    keys = keys - {move.back.key} if move.back.key in keys else keys | {move.key}
    container["Labels"].pop(REDIRECTED, None)
    container["Labels"] |= {REDIRECTED: json.dumps(sorted(keys))} if keys else {}
    return spec


def redirected(spec: Json, known: list[Move], node: Node) -> Json:
    """With the newest copies that it can reach. It keeps its digest, so that a roll of the same release leaves it alone."""
    for move in move_plan.stale_for(spec, known):
        if following := _along(spec, move, node):
            return redirected(following, [other for other in known if other != move], node)
    return spec


def can_switch(specs: list[Json], moves: list[Move], node: Node) -> bool:
    """Whether all of these services can start on the copies before the roll."""
    used = [replace(move, state=State.USED) for move in moves]
    return not any(move_plan.stale_for(redirected(spec, used, node), used) for spec in specs)


def to_shared(stack: Stack, key: str, node: Node) -> Move | None:
    """The move that `x-shared` on this volume needs. None if the stack's definition has that already."""
    mounts = [(service, mount) for service in stack.services for mount in service.compose.mounts]
    if any((mount.type, mount.source) == ("shared", f"{stack.name}/{key}") for _, mount in mounts):
        return None
    name = f"{stack.name}_{key}"
    uses = [(service, mount) for service, mount in mounts if mount.source == name and mount in service.local_data]
    homes = {service.nodes[0] for service, _ in uses}
    if len(homes) != 1 or any(mount.options for _, mount in uses):
        raise StepError(f"{stack.name} has no volume {key} on one node, or it has a `name` or `driver_opts`")
    if any(service.engine for service, _ in uses):
        raise StepError(f"{name} has a database, for which GlusterFS is not safe")
    if (home := homes.pop()) not in node.sharing:
        raise StepError(f"{home} has no shared folder. Roll out the role gluster first")
    target = shared_path(node.shared_folder, replace(uses[0][1], source=f"{stack.name}/{key}"))
    return Move(Location(home, name), Location("", target), tuple(sorted({(stack.name, service.name) for service, _ in uses})))
