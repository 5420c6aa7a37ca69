"""The task `recover`: puts saved data into the volume that its service has now. The saved copy stays."""

import json
import os
import sys
import time
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from windlass_lib import docker
from windlass_lib.leftovers.task import disk_use, erase
from windlass_lib.process import require

from .. import lock
from ..definitions import Service, load, load_all, node
from ..errors import StepError
from ..move import folders as move_folders, guard as move_guard, plan as move_plan
from ..move.copy import RSYNC, amount, tell
from ..move.plan import Location
from ..roll import manual, stopping, updates
from ..storage.plan import is_within, name_of
from ..swarm import services, spec
from . import alerts, guard as keep_guard, recover_plan, saved, saved_plan
from .evidence_plan import JOURNALS
from .recover_plan import Verb
from .saved_plan import Data, Stage

# Seconds for the last container on a volume to end.
PATIENCE = 60


def plan(stack_name: str, chosen: str) -> None:
    defined = {service.name: service for service in load(stack_name).services}
    updates.require_unpaused(stack_name)
    if keep_guard.held():
        raise StepError(f"a move was interrupted. Repeat `windlass run stacks move {stack_name}` first")
    found = [data for data in alerts.on_all_nodes(stack_name) if data.stage is not Stage.LIVE and data.service in defined]
    if chosen and all(data.name != chosen for data in found):
        raise StepError(f"there is no copy {chosen}; there are: {', '.join(data.name for data in found) or 'none'}")
    deployed = move_guard.lasting_specs()
    due, blocked = recover_plan.recoveries(found, deployed, node().sharing, chosen)
    advice = list(dict.fromkeys(recover_plan.sentence_of_blocked(data, defined[data.service], deployed) for data in blocked))
    if not due or any(data.name == chosen for data in blocked):
        raise StepError(advice[0] if advice else f"no saved data of {stack_name} is waiting", advice[1:])
    names = {name_of(existing) for existing in deployed if any(move_plan.uses(existing, entry.target) for entry in due)}
    users = [service for stack in load_all() for service in stack.active if (service.stack, service.name) in names]
    stopping.require_saved(stopping.running(users))
    for line in (*map(recover_plan.sentence, due), *(f"{text}." for text in advice)):
        tell(line)
    print(json.dumps(recover_plan.steps(due, users, node().name)))


def step() -> None:
    """Its input is empty, but must be read."""
    sys.stdin.read()
    order = json.loads(os.environ["WINDLASS_STEP"])
    users = [load(stack).select(name)[0] for stack, name in order.get("users", [])]
    match verb := Verb(order["verb"]):
        case Verb.MEASURE:
            _require_room(saved_plan.parse(order["data"]), Location(**order["target"]))
        case Verb.STOP:
            _stop(users)
        case Verb.START:
            existing = services.deployed(users[0].swarm_name(node().name))
            if not existing or spec.is_stopped(existing["Spec"]):
                manual.restart(users[0].stack, users[0].name)
        case _:
            data = saved_plan.parse(order["data"])
            with lock.exclusive():
                if verb is not Verb.PASS_OVER:
                    _put(data, Location(**order["target"]), order["inside"], verb)
                saved.describe(replace(data, stage=Stage.RECOVERED))


def _files(data: Data) -> Path:
    return saved.folder_of(data) / saved.FILES


def _require_room(data: Data, target: Location) -> None:
    disk = os.statvfs(move_folders.folder_of(target))
    free, needed = disk.f_bavail * disk.f_frsize, disk_use(_files(data)) + move_folders.RESERVE
    if needed > free:
        raise StepError(f"{target} has {amount(free)} free, and the copy needs {amount(needed)}. See `windlass clean`")


def _stop(users: list[Service]) -> None:
    with lock.exclusive():
        stopping.require_saved(found := stopping.running(users))
        for _, existing in found:
            tell(f"stopping {existing['Spec']['Name']}")
            stopping.stop(existing)


def _await_unused(target: Location, volume: Path) -> None:
    """Swarm does not report the end of a global service's containers, and knows nothing of `windlass app run`."""
    deadline = time.monotonic() + PATIENCE
    while True:
        mounts = [mount for container in docker.find("containers/json") for mount in container["Mounts"] if mount["RW"]]
        if not any(mount.get("Name") == target.path or is_within(mount["Source"], str(volume)) for mount in mounts):
            return
        if time.monotonic() > deadline:
            raise StepError(f"a container on {node().name} still uses {target}")
        time.sleep(0.5)


def _put(data: Data, target: Location, inside: str, verb: Verb) -> None:
    volume = move_folders.folder_of(target)
    _await_unused(target, volume)
    folder = volume if data.finding.is_file else volume / inside
    # A container can have put a link there, which would lead root out of the volume.
    if folder.resolve() != folder:
        raise StepError(f"{inside} in {target} is a symbolic link")
    tell(f"copying {data.name} to {target}")
    folder.mkdir(parents=True, exist_ok=True)
    if verb is Verb.ADD:
        require(*RSYNC, "--ignore-existing", "--fsync", f"{_files(data)}/", f"{folder}/")
    else:
        _replace_database(data, volume, folder)


def _replace_database(data: Data, volume: Path, folder: Path) -> None:
    """The long part, which is the copy, changes nothing in the volume."""
    staging = volume.with_name(f"{volume.name}.windlass-move")
    erase(staging)
    require(*RSYNC, "--fsync", f"{_files(data)}/", f"{staging}/")
    former = list(folder.iterdir())
    if data.finding.is_file:
        # A journal of the present database would damage the saved one.
        name = Path(data.finding.path).name
        former = [path for path in former if path.name in [name + ending for ending in ("", "-shm", *JOURNALS)]]
        owner = (staging / name).lstat()
    else:
        owner = staging.lstat()
        folder.chmod(owner.st_mode)
    if former:
        kept = volume.with_name(f"{volume.name}.before-{datetime.now(UTC):%Y%m%d-%H%M%S}")
        (inner := kept / folder.relative_to(volume)).mkdir(parents=True, exist_ok=True)
        for path in former:
            path.rename(inner / path.name)
        tell(f"The former database is in {kept} on {node().name}.")
    for path in list(staging.iterdir()):
        path.rename(folder / path.name)
    staging.rmdir()
    # Whoever writes to a database creates its journal beside it.
    if not data.finding.is_file or folder.stat().st_uid == 0:
        os.chown(folder, owner.st_uid, owner.st_gid)
    require("sync", "--file-system", folder)
