"""Makes sure that a service finds its data, and can write to it."""

import os
from dataclasses import replace

from windlass_lib import docker
from windlass_lib.process import attempt

from ..definitions import Stack, node
from ..errors import RetryLater
from ..images import facts as image_facts
from ..roll.update_plan import Update
from ..swarm import helpers, records, verdicts
from ..swarm.spec import STACK, container_of
from . import refusals, volume_plan
from .refusals import Refusal
from .volume_plan import DATA_FOLDERS

# Takes OWNER, then pairs of a folder and its path on the node. It leaves alone what has files or other writers than root,
# and the administrator's own folders, which are neither new nor among the data folders.
HAND_OVER = f"""
PATH=/usr/bin:/bin owner=$1; shift
while [ $# -gt 0 ]; do
    case $2 in {DATA_FOLDERS}/*) age= ;; *) age='-mmin -5' ;; esac
    if [ -n "$(find "$1" -maxdepth 0 -type d -uid 0 ! -perm /022 $age)" ] && [ -z "$(find "$1" ! -type d -print -quit)" ]; then
        chmod 755 "$1"; chown "$owner" "$1"
    fi
    shift 2
done
"""


def moves(stack: Stack) -> list[Refusal]:
    """Docker would start a moved service on a new, empty volume."""
    deployed = [existing["Spec"] for existing in docker.find("services", label=f"{STACK}={stack.name}")]
    # Only a roll that reaches its end records the locations.
    unrecorded = {} if records.get("moved", stack.name) else volume_plan.deployed_locations(deployed)
    shared_folder, found = node().shared_folder, []
    destinations = {
        key: place for service in stack.services for key, place in volume_plan.mounted(service, shared_folder).items()
    }
    for volume, place in volume_plan.locations(stack).items():
        before = records.get("volume", f"{stack.name} {volume}") or unrecorded.get(volume)
        if before and before != place:
            refusal = refusals.of_move(stack.name, volume, before, place, destinations.get(volume))
            if not any(volume in volume_plan.mounted(service, shared_folder) for service in stack.active):
                refusal = replace(
                    refusal, remedy=f"Only a running service's data can move: run `windlass app start {stack.name}`"
                )
            found.append(refusal)
    return found


def record_locations(stack: Stack) -> None:
    for volume, place in volume_plan.locations(stack).items():
        records.put("volume", f"{stack.name} {volume}", place, stack.name)
    records.drop("moved", stack.name)


def forget_locations(stack: Stack) -> None:
    records.put("moved", stack.name, "yes", stack.name)
    for record in (*records.newest_first("volume"), *records.newest_first("data")):
        if record["Spec"]["Labels"][records.STACK] == stack.name:
            records.forget(record)


def make_folders(update: Update) -> None:
    """Swarm, unlike Compose, refuses a folder that does not exist."""
    service, image = update.service, container_of(update.wanted)["Image"]
    claim = f"{service.stack} {service.nodes[0]}"
    is_first_use = bool(service.local_data) and not records.get("data", claim)
    folders = volume_plan.folders(service, node().shared_folder, is_first_use)
    if update.node_name == node().name:
        if volume_plan.shared_mounts(service) and not os.path.ismount(node().shared_folder):
            raise RetryLater(f"{service.stack}: {node().shared_folder} is not mounted")
        for folder in folders:
            if not os.path.exists(folder):
                os.makedirs(folder)
    elif folders:
        helpers.provide(update.node_name, image, folders)
    if writable := volume_plan.writable_folders(service):
        _hand_over(update, writable)
    if is_first_use:
        records.put("data", claim, service.nodes[0], service.stack)


def _hand_over(update: Update, folders: list[str]) -> None:
    owner = (image_facts.recorded(update.wanted) or image_facts.Facts()).owner
    command = ["/usr/bin/dash", "-ec", HAND_OVER, "-", owner]
    if update.node_name == node().name:
        pairs = [word for folder in folders for word in (folder, folder)]
        problem = attempt(*command, *pairs).stderr.strip()
    else:
        # The image may have no shell, so it gets the node's programs. It can write only to the service's folders.
        programs = {"/usr/bin": "/usr/bin", "/usr/lib": "/lib"}
        if docker.architecture(update.node_name) == "x86_64":
            programs["/usr/lib64"] = "/lib64"
        mounts = [{"Type": "bind", "Source": source, "Target": target, "ReadOnly": True} for source, target in programs.items()]
        for number, folder in enumerate(folders):
            mounts.append({"Type": "bind", "Source": folder, "Target": f"/.folder{number}"})
            command += [f"/.folder{number}", folder]
        container = {"Image": container_of(update.wanted)["Image"], "Command": command, "User": "0:0", "Dir": "/"}
        task = helpers.run(update.node_name, container | {"Mounts": mounts})
        problem = "" if task["Status"]["State"] == "complete" else f"the task {verdicts.describe(task)}"
    # Some file systems have no owners. If the service cannot write, its own failure follows.
    if problem:
        print(f"{', '.join(folders)} cannot be given to the user {owner}: {problem}", flush=True)
