"""Makes sure that a service finds its data."""

import os

from . import docker, images, jobs, records, services, verdicts, volume_plan
from .definitions import Service, Stack, node
from .errors import RetryLater, StepError
from .spec import on_node
from .volume_plan import Move

NO_PROGRAM = "/dev/null/never"


def guard(stack: Stack, is_rollback: bool) -> None:
    """Docker would start a moved service on a new, empty volume."""
    for volume, place in volume_plan.locations(stack).items():
        key = f"{stack.name} {volume}"
        before = records.get("volume", key)
        match volume_plan.move(before, place, is_rollback):
            case Move.REFUSE:
                raise StepError(
                    f"{stack.name}: the data of {volume} is on {before}, and would be missing on {place}. "
                    f"Run `windlass run stacks stop {stack.name}`, copy the data, "
                    f"then run `windlass run stacks moved {stack.name}`"
                )
            case Move.RECORD:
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
    claim = f"{service.stack} {service.nodes[0]}"
    is_first_use = bool(service.local_data) and not records.get("data", claim)
    folders = volume_plan.folders(service, node()["shared_folder"], is_first_use)
    if service.may_run_here:
        if volume_plan.shared_mounts(service) and not os.path.ismount(node()["shared_folder"]):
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
        raise RetryLater(f"{', '.join(folders)} cannot be created on {node_name}: the task {verdicts.describe(ended)}")
