"""Finds the volumes and data folders that no stack uses, and what moves have left beside their targets."""

import json
import os
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json
from windlass_lib.leftovers import task
from windlass_lib.leftovers.task import Leftover

from ..definitions import load_all, node
from ..errors import StepError
from ..keep import saved, saved_plan
from ..move import guard, plan as move_plan
from ..move.plan import Location
from ..storage.plan import is_within
from ..storage.volume_plan import DATA_FOLDERS
from ..swarm import records
from ..swarm.spec import NODE, swarm_mount
from . import plan
from .plan import NO_SWARM, RecordedMove, SwarmStorage

# The names of what moves and restores put beside a folder.
BESIDE = re.compile(r".*\.(before-[0-9]{8}-[0-9]{6}|windlass-move)|\.windlass-.*")


def _locations(template: Json, node_name: str) -> list[Location]:
    mounts = template.get("ContainerSpec", {}).get("Mounts", [])
    return [found for mount in mounts if (found := move_plan.location(mount, node_name))]


def _swarm() -> SwarmStorage | None:
    try:
        moves, services = records.newest_first(guard.RECORD), docker.find("services")
        members = {member["ID"]: member for member in docker.find("nodes") if member["Status"]["State"] == "ready"}
        tasks = docker.find("tasks", **{"desired-state": "running"})
    except DockerError:
        return None
    running: list[tuple[Location, str]] = []
    for found in tasks:
        if found["Status"]["State"] == "running" and (member := members.get(found.get("NodeID"))):
            name = member["Description"]["Engine"].get("Labels", {}).get(NODE, "")
            running += [(location, member["CreatedAt"]) for location in _locations(found["Spec"], name)]
    specs = [service["Spec"] for service in services]
    return SwarmStorage(
        [RecordedMove(move_plan.parse(json.loads(it["Spec"]["Labels"][records.VALUE])), it["UpdatedAt"]) for it in moves],
        [location for spec in specs for location in _locations(spec["TaskTemplate"], move_plan.node_of(spec) or node().name)],
        running,
    )


def _defined() -> list[Location]:
    """What the release and the running containers use, here and in the shared folder."""
    here, found = node().name, []
    for service in (service for stack in load_all() for service in stack.services):
        mounts = [swarm_mount(mount, node().shared_folder) for mount in service.compose.mounts]
        found += _locations({"ContainerSpec": {"Mounts": mounts}}, here if service.may_run_here else "")
    for container in docker.find("containers/json"):
        found += [Location(here, mount["Name"]) for mount in container["Mounts"] if mount["Type"] == "volume"]
    return found


def _managed() -> dict[Location, Path]:
    """Any other folder may belong to another program."""
    here, shared = node().name, node().shared_folder
    found = {Location(here, str(path)): path for path in Path(DATA_FOLDERS).glob("*/*") if not BESIDE.fullmatch(path.name)}
    for volume in docker.call("GET", "/volumes")["Volumes"] or []:
        device = (volume.get("Options") or {}).get("device", "")
        if volume["Driver"] == "local" and not volume.get("Options"):
            found[Location(here, volume["Name"])] = Path(volume["Mountpoint"])
        elif shared and is_within(device, shared) and os.path.ismount(shared):
            found[Location("", device)] = Path(device)
    return {location: path for location, path in sorted(found.items()) if path.is_dir() and not path.is_symlink()}


def _remove(location: Location, path: Path) -> None:
    if not location.is_volume:
        task.erase(path)
        return
    # Docker keeps a volume for a stopped container, and would delete what lies beside its files.
    for entry in list(path.iterdir()):
        task.erase(entry)
    if list(path.parent.iterdir()) == [path]:
        docker.remove_unused(f"/volumes/{location.path}")


def _beside(location: Location, path: Path, swarm: SwarmStorage | None, is_defined: bool) -> Iterator[Leftover]:
    name = re.escape(path.name)
    # The component backups lists what its restores have replaced, but only beside storage that is still defined.
    replaced = rf"{name}\.before-[0-9]{{8}}-[0-9]{{6}}" + ("" if is_defined else rf"|\.windlass-replaced-\w+-{name}")
    for other in sorted(path.parent.iterdir()) if path.parent.is_dir() else []:
        if other.is_symlink() or not other.is_dir():
            continue
        if other.name == f"{path.name}.windlass-move":
            yield task.folder(other, plan.of_unfinished_copy(location, swarm))
        elif re.fullmatch(replaced, other.name):
            yield task.replaced_folder(other, path)


def saved_data() -> Iterator[Leftover]:
    for data in saved.copies():
        verdict, folder = NO_SWARM, saved.folder_of(data)
        with suppress(StepError):
            verdict = saved_plan.of_leftover(data, saved.is_accepted(data))
        yield Leftover(str(folder), verdict, partial(task.disk_use, folder), partial(saved.delete, data))


def find() -> Iterator[Leftover]:
    managed, defined, swarm = _managed(), _defined(), _swarm()
    named = [*defined, *(found.move.target for found in (swarm.moves if swarm else []))]
    folders = {it: Path(it.path) for it in named if not it.is_volume and it.node in ("", node().name)}
    for location, path in (folders | managed).items():
        yield from _beside(location, path, swarm, location in defined)
    for location, path in managed.items():
        if any(path.iterdir()) and (verdict := plan.of_storage(location, defined, swarm)):
            name = f"volume/{location.path}" if location.is_volume else location.path
            yield Leftover(name, verdict, partial(task.disk_use, path), partial(_remove, location, path))
