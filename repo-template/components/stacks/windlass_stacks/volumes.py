"""Makes sure that a service finds its data, and that no two services write to it by accident."""

import os

from . import docker, jobs, records, services
from .definitions import Service, Stack, node
from .docker import Json
from .errors import RetryLater, StepError
from .spec import on_node, shared_path

SHARED = "the shared folder"


def _locations(stack: Stack) -> dict[str, str]:
    found: dict[str, str] = {}
    for service in stack.services:
        for mount in service.compose["mounts"]:
            is_local = (mount["type"] == "volume" and mount["source"] and not mount["options"]) or mount.get("create")
            if mount["type"] == "shared":
                found[mount["source"].replace("/", "_")] = SHARED
            elif is_local and len(service.nodes) == 1:
                found[mount["source"]] = service.nodes[0]
    return found


def guard(stack: Stack, is_rollback: bool) -> None:
    """Docker would start a moved service on a new, empty volume."""
    for volume, place in _locations(stack).items():
        key = f"{stack.name} {volume}"
        before = records.get("volume", key)
        if before not in (None, place) and not is_rollback:
            raise StepError(
                f"{stack.name}: the data of {volume} is on {before}, and would be empty on {place}. "
                f"Copy it, then type `windlass run stacks moved {stack.name}`"
            )
        records.put("volume", key, place, stack.name)


def forget(stack: str) -> int:
    found = [record for record in records.newest_first("volume") if record["Spec"]["Labels"][records.STACK] == stack]
    for record in found:
        records.forget(record)
    return len(found)


def make_folders(service: Service) -> None:
    """Swarm, unlike Compose, refuses a folder that does not exist."""
    for mount in service.compose["mounts"] if service.may_run_here else []:
        if mount["type"] == "shared":
            if not os.path.ismount(node()["shared_folder"]):
                raise RetryLater(f"{service.stack}: {node()['shared_folder']} is not mounted")
            os.makedirs(shared_path(mount), exist_ok=True)
        elif mount.get("create") and not os.path.exists(mount["source"]):
            os.makedirs(mount["source"])


def make_folders_there(service: Service, image: str) -> None:
    """The same on the node that the service is pinned to, before that node's turn.

    Docker creates mount points, so a container that is mounted into and never starts leaves the folders behind.
    """
    folders = [mount["source"] for mount in service.compose["mounts"] if mount.get("create")]
    if service.may_run_here or not folders:
        return
    mounts = [
        {"Type": "bind", "Source": "/", "Target": "/host"},
        *({"Type": "tmpfs", "Target": f"/host{path}"} for path in folders),
    ]
    task = {
        "ContainerSpec": {"Image": image, "Command": ["/dev/null/never"], "Mounts": mounts},
        "RestartPolicy": {"Condition": "none"},
        "Placement": {"Constraints": on_node(service.nodes[0])},
    }
    name = "windlass-folders"
    services.apply({"Name": name, "TaskTemplate": task, "Mode": {"Replicated": {"Replicas": 1}}}, services.deployed(name))
    jobs.await_end(name)
    docker.remove_unused(f"/services/{name}")


def writable(spec: Json) -> set[str]:
    mounts = spec["TaskTemplate"]["ContainerSpec"].get("Mounts", [])
    return {mount["Source"] for mount in mounts if mount.get("Source") and not mount.get("ReadOnly")}
