"""Decides where a stack's data is, which moves would lose it, and which services would both write to it. No I/O."""

import re

from windlass_lib.docker import Json

from ..definitions import SYSTEM_PATH, Service, Stack
from ..move.plan import Location, location
from ..rendered import Mount
from ..swarm.spec import KIND, NODE, SERVICE, data_marker, shared_path, swarm_mount
from .plan import Layout, written

DATA_FOLDERS = "/var/lib/windlass-stacks/data"
SHARED = "the shared folder"


def locations(stack: Stack) -> dict[str, str]:
    """By the volume's name and by its use, so that renaming one of them hides no move."""
    found: dict[str, str] = {}
    for service in stack.services:
        for mount in service.compose.mounts:
            if mount.type == "shared" or mount in service.local_data:
                place = SHARED if mount.type == "shared" else service.nodes[0]
                found[f"{service.name}:{mount.target}"] = place
                if mount.type != "bind":
                    found[mount.source.replace("/", "_")] = place
    return found


def mounted(service: Service, shared_folder: str) -> dict[str, Location]:
    """By the same keys."""
    found = {}
    for mount in service.compose.mounts:
        if place := location(swarm_mount(mount, shared_folder), service.nodes[0] if len(service.nodes) == 1 else ""):
            found[f"{service.name}:{mount.target}"] = found[mount.source.replace("/", "_")] = place
    return found


def deployed_locations(deployed: list[Json]) -> dict[str, str]:
    """The same by use, from the specifications of a stack."""
    found = {}
    for spec in deployed:
        for target in written(spec):
            if place := SHARED if Layout(spec).is_shared(target) else spec["Labels"].get(NODE):
                found[f"{spec['Labels'][SERVICE]}:{target}"] = place
    return found


def shared_mounts(service: Service) -> list[Mount]:
    return [mount for mount in service.compose.mounts if mount.type == "shared"]


def folders(service: Service, shared_folder: str, is_first_use: bool) -> list[str]:
    """The folders to create before the service starts."""
    paths = [shared_path(shared_folder, mount) for mount in shared_mounts(service)]
    paths += [mount.source for mount in service.compose.mounts if mount.create]
    # The marker is made once. A machine that replaces the node lacks it, as it lacks the data.
    if is_first_use:
        paths.append(data_marker(service.stack))
    return paths


def writable_folders(service: Service) -> list[str]:
    return [mount.source for mount in service.local_data if mount.create]


def owner(user: str, passwd: str, group: str) -> str:
    """UID:GID for Docker's USER[:GROUP], from the image's files. An unknown name, with which no container starts, is root."""
    name, _, group_name = user.partition(":")
    users = re.findall(r"^([^:\n]*):[^:\n]*:([0-9]+):([0-9]+)", passwd, re.MULTILINE)
    groups = dict(re.findall(r"^([^:\n]*):[^:\n]*:([0-9]+)", group, re.MULTILINE))
    uid, gid = next((entry[1:] for entry in users if name in entry[:2]), (name if name.isdecimal() else "0", "0"))
    return f"{uid}:{group_name if group_name.isdecimal() else groups.get(group_name, gid)}"


def _writable(spec: Json) -> set[str]:
    mounts = spec["TaskTemplate"]["ContainerSpec"].get("Mounts", [])
    sources = {mount["Source"] for mount in mounts if mount.get("Source") and not mount.get("ReadOnly")}
    return {source for source in sources if not SYSTEM_PATH.match(source)}


def are_rivals(old: Json, new: Json) -> bool:
    """Whether `new` takes over the files of `old`, as a renamed database does. Published instances may share a shared volume."""
    common = _writable(old) & _writable(new)
    if {old["Labels"].get(KIND), new["Labels"][KIND]} == {"internal"} and any(name.startswith("shared.") for name in common):
        return True
    is_same_node = NODE in new["Labels"] and old["Labels"].get(NODE) == new["Labels"][NODE]
    return is_same_node and any(not name.startswith("shared.") for name in common)
