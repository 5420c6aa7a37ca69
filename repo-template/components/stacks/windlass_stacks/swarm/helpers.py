"""Short-lived Swarm services, which act on a node before its turn."""

from datetime import UTC, datetime, timedelta

from windlass_lib import docker
from windlass_lib.docker import Json
from windlass_lib.image_name import ImageName

from ..errors import RetryLater
from . import jobs, records, services, verdicts
from .spec import on_node

LABEL = "windlass.helper"
NO_PROGRAM = "/dev/null/never"


def run(node_name: str, container: Json, networks: list[Json] | None = None) -> Json:
    """Returns the task once it has ended. One that is still pulling its image stays, for the next attempt to await."""
    template = {
        "ContainerSpec": container | {"Healthcheck": {"Test": ["NONE"]}},
        "Networks": networks or [],
        "RestartPolicy": {"Condition": "none"},
        "Placement": {"Constraints": on_node(node_name)},
    }
    name = f"windlass-helper-{records.digest([records.swarm()['NodeID'], template])}"
    existing = services.deployed(name)
    if not existing or not jobs.is_running(existing):
        mode = {"Replicated": {"Replicas": 1}}
        services.apply({"Name": name, "Labels": {LABEL: node_name}, "TaskTemplate": template, "Mode": mode}, existing)
    task = jobs.await_end(name)
    if task["Status"]["State"] == "preparing":
        raise RetryLater(f"{node_name} is still pulling {container['Image']}")
    docker.remove_unused(f"/services/{name}")
    return task


def provide(node_name: str, image: str, folders: list[str]) -> None:
    """Docker pulls the image and creates mount points, so a container that never starts leaves both behind."""
    mounts = [{"Type": "tmpfs", "Target": f"/host{path}"} for path in folders]
    if mounts:
        mounts.insert(0, {"Type": "bind", "Source": "/", "Target": "/host"})
    task = run(node_name, {"Image": image, "Command": [NO_PROGRAM], "User": "0:0", "Mounts": mounts})
    if NO_PROGRAM not in task["Status"].get("Err", ""):
        wanted = ", ".join([ImageName.parse(image).tagged, *folders])
        raise RetryLater(f"{wanted} cannot be provided on {node_name}: the task {verdicts.describe(task)}")


def remove_abandoned() -> None:
    for helper in docker.find("services", label=LABEL):
        # Another node may be waiting for a recent one.
        if datetime.now(UTC) - datetime.fromisoformat(helper["UpdatedAt"]) > timedelta(days=1):
            docker.remove_unused(f"/services/{helper['ID']}")
