"""Tells `windlass failover enable` which of this node's volumes several nodes could share."""

import json
from enum import StrEnum, auto

from windlass_lib import docker

from ..definitions import Service, Stack
from ..rendered import Mount
from ..swarm import spec
from . import evidence_plan, layer

Use = tuple[Service, Mount]


class Content(StrEnum):
    UPLOADS = auto()
    DATABASE = auto()
    UNKNOWN = auto()


def content_of(uses: list[Use], has_database_files: bool) -> Content:
    """A service that starts first has two containers on the volume in every release already."""
    if has_database_files or any(service.server.engine for service, _ in uses):
        return Content.DATABASE
    is_shareable = any(
        (service.starts_first and not mount.read_only) or evidence_plan.is_only_for_uploads(mount.target)
        for service, mount in uses
    )
    return Content.UPLOADS if is_shareable else Content.UNKNOWN


def show(stacks: list[Stack]) -> None:
    uses: dict[str, list[Use]] = {}
    for service in (service for stack in stacks for service in stack.services if service.may_run_here):
        for mount in (mount for mount in service.local_data if mount.type == "volume"):
            uses.setdefault(mount.source, []).append((service, mount))
    # During a roll that will be refused, the files already have a volume as shared.
    deployed = docker.find("containers/json", label=spec.STACK)
    contents = {mount.get("Name", ""): Content.UNKNOWN for container in deployed for mount in container.get("Mounts", [])}
    for name, of_volume in uses.items():
        volume = docker.inspect(f"/volumes/{name}")
        contents[name] = content_of(of_volume, bool(volume and layer.has_database(volume["Mountpoint"])))
    print(json.dumps(contents))
