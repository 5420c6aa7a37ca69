"""Decides where a stack's data is, which moves would lose it, and which services would both write to it. No I/O."""

from enum import Enum, auto

from .definitions import SYSTEM_PATH, Service, Stack
from .docker import Json
from .spec import KIND, NODE, data_marker, shared_path

SHARED = "the shared folder"


def locations(stack: Stack) -> dict[str, str]:
    """By the volume's name and by its use, so that renaming one of them hides no move."""
    found: dict[str, str] = {}
    for service in stack.services:
        for mount in service.compose["mounts"]:
            if mount["type"] == "shared" or mount in service.local_data:
                place = SHARED if mount["type"] == "shared" else service.nodes[0]
                found[f"{service.name}:{mount['target']}"] = place
                if mount["type"] != "bind":
                    found[mount["source"].replace("/", "_")] = place
    return found


class Move(Enum):
    NONE = auto()
    RECORD = auto()
    REFUSE = auto()


def move(before: str | None, place: str, is_rollback: bool) -> Move:
    """`before` is the recorded place of the volume."""
    if before == place:
        return Move.NONE
    return Move.RECORD if before is None or is_rollback else Move.REFUSE


def shared_mounts(service: Service) -> list[Json]:
    return [mount for mount in service.compose["mounts"] if mount["type"] == "shared"]


def folders(service: Service, shared_folder: str, is_first_use: bool) -> list[str]:
    """The folders to create before the service starts."""
    paths = [shared_path(shared_folder, mount) for mount in shared_mounts(service)]
    paths += [mount["source"] for mount in service.compose["mounts"] if mount.get("create")]
    # The marker is made once. A machine that replaces the node lacks it, as it lacks the data.
    if is_first_use:
        paths.append(data_marker(service.stack))
    return paths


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
