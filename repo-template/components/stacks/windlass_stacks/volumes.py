"""Makes sure that a service finds its data, and that no two services write to it by accident."""

import os

from . import docker, images, jobs, records, services
from .definitions import SYSTEM_PATH, Service, Stack, node
from .docker import Json
from .errors import RetryLater, StepError
from .spec import KIND, NODE, data_marker, on_node, shared_path

SHARED = "the shared folder"
NO_PROGRAM = "/dev/null/never"


def _locations(stack: Stack) -> dict[str, str]:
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


def guard(stack: Stack, is_rollback: bool) -> None:
    """Docker would start a moved service on a new, empty volume."""
    for volume, place in _locations(stack).items():
        key = f"{stack.name} {volume}"
        before = records.get("volume", key)
        if before not in (None, place) and not is_rollback:
            raise StepError(
                f"{stack.name}: the data of {volume} is on {before}, and would be missing on {place}. "
                f"Run `windlass run stacks stop {stack.name}`, copy the data, then run `windlass run stacks moved {stack.name}`"
            )
        if before != place:
            records.put("volume", key, place, stack.name)


def accept_move(stack: Stack) -> None:
    for record in (*records.newest_first("volume"), *records.newest_first("data")):
        if record["Spec"]["Labels"][records.STACK] == stack.name:
            records.forget(record)
    for service in stack.services:
        if service.local_data and service.nodes[0] in services.ready_nodes().values():
            make_folders(service, images.resolve(service))


def make_folders(service: Service, image: str) -> None:
    """Swarm, unlike Compose, refuses a folder that does not exist."""
    mounts = service.compose["mounts"]
    shared = [shared_path(mount) for mount in mounts if mount["type"] == "shared"]
    folders = shared + [mount["source"] for mount in mounts if mount.get("create")]
    # The marker is made once. A machine that replaces the node lacks it, as it lacks the data.
    claim = f"{service.stack} {service.nodes[0]}"
    is_first_use = bool(service.local_data) and not records.get("data", claim)
    if is_first_use:
        folders.append(data_marker(service.stack))
    if service.may_run_here:
        if shared and not os.path.ismount(node()["shared_folder"]):
            raise RetryLater(f"{service.stack}: {node()['shared_folder']} is not mounted")
        for folder in folders:
            if not os.path.exists(folder):
                os.makedirs(folder)
    elif folders:
        _make_folders_on(service.nodes[0], folders, image)
    if is_first_use:
        records.put("data", claim, service.nodes[0], service.stack)


def _make_folders_on(node_name: str, folders: list[str], image: str) -> None:
    """Before that node's turn. Docker creates mount points, so a container that never starts leaves the folders behind."""
    mounts = [
        {"Type": "bind", "Source": "/", "Target": "/host"},
        *({"Type": "tmpfs", "Target": f"/host{path}"} for path in folders),
    ]
    task = {
        "ContainerSpec": {"Image": image, "Command": [NO_PROGRAM], "Mounts": mounts},
        "RestartPolicy": {"Condition": "none"},
        "Placement": {"Constraints": on_node(node_name)},
    }
    name = "windlass-folders"
    services.apply({"Name": name, "TaskTemplate": task, "Mode": {"Replicated": {"Replicas": 1}}}, services.deployed(name))
    ended = jobs.await_end(name)
    docker.remove_unused(f"/services/{name}")
    if NO_PROGRAM not in ended["Status"].get("Err", ""):
        raise RetryLater(f"{', '.join(folders)} cannot be created on {node_name}: the task {services.describe(ended)}")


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
