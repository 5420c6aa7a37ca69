"""Lets all nodes download a new image at once. Nothing waits for it: each node pulls what it still lacks in its turn."""

from contextlib import suppress

from . import docker, helpers, images, jobs, records, services
from .definitions import Stack, node
from .docker import DockerError
from .spec import container_of, on_node

LABEL = "windlass.prefetch"


def start(stacks: list[Stack], node_names: list[str]) -> None:
    new = [service for stack in stacks for service in stack.services if not images.was_deployed(service, releases=None)]
    wanted = {(name, service.compose["image"]) for service in new for name in service.nodes if name in node_names}
    for node_name, image in sorted(wanted):
        if not images.is_built(image):
            with suppress(DockerError):
                _start(node_name, image)


def _start(node_name: str, image: str) -> None:
    # Docker pulls the image before it refuses this mount, so no container is made.
    mount = {"Type": "bind", "Source": "/nonexistent/windlass-only-pulls", "Target": "/never"}
    template = {
        "ContainerSpec": {"Image": image, "Command": [helpers.NO_PROGRAM], "Mounts": [mount]},
        "RestartPolicy": {"Condition": "none"},
        "Placement": {"Constraints": on_node(node_name)},
    }
    name = f"windlass-pull-{records.digest([node_name, image])}"
    spec = {"Name": name, "Labels": {helpers.LABEL: node_name, LABEL: node_name}, "TaskTemplate": template}
    existing = services.deployed(name)
    # In a new cluster every node prepares, and an update would cancel the download.
    if not existing or not jobs.is_running(existing):
        services.apply(spec | {"Mode": {"Replicated": {"Replicas": 1}}}, existing)


def finish() -> None:
    """After this node has pinned its images. Also removes those of a release that failed before its turn."""
    for helper in docker.find("services", label=f"{LABEL}={node()['name']}"):
        docker.remove_unused(f"/services/{helper['ID']}")
        images.remove_unpinned(container_of(helper["Spec"])["Image"])
