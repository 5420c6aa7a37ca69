"""Keeps Docker's log files beyond their rotation and their container, as hard links in STACK/SERVICE/.

A link copies nothing, and stands between no container and its log, so a flood blocks nothing and a crash loses nothing.
"""

import http.client
import json
import os
import shutil
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from urllib.parse import quote, unquote

from windlass_lib import docker, locks
from windlass_lib.docker import Json

from ..definitions import has_own_logging, node, secret_names, stack_names, version_of
from ..errors import StepError
from ..masks_plan import Masks
from ..one_off import containers as one_off
from ..swarm import events
from ..swarm.spec import SERVICE, STACK
from . import files, known_secrets, quota_plan, search_plan
from .quota_plan import Gap, KnownSecret, LogFile, Loss
from .search_plan import SECOND, Origin

DOCKER = Path("/var/lib/docker")
# Links cannot leave their file system.
ROOT = DOCKER / "windlass-logs"
LOCK = "/run/windlass-stacks.logs"
GAPS = "gaps"
# Seconds between two searches for rotated files: usually, and while a container floods. Then for new containers.
IDLE, BUSY, RELIST = 2, 0.2, 15


@dataclass(frozen=True)
class Container:
    id: str
    stack: str
    service: str
    state: str

    @property
    def is_running(self) -> bool:
        return self.state == "running"

    @property
    def has_started(self) -> bool:
        return self.state != "created"

    @property
    def log(self) -> Path:
        return DOCKER / "containers" / self.id / f"{self.id}-json.log"

    @property
    def folder(self) -> Path:
        return ROOT / self.stack / self.service

    def is_archived(self) -> bool:
        return self.log.exists() and not has_own_logging(self.stack, self.service)

    def origin(self) -> Origin:
        details = docker.call("GET", f"/containers/{self.id}/json")
        version = version_of(details["Config"]["Image"])
        return Origin(self.service, node().name, version, search_plan.parse_time(details["Created"]))


def containers() -> list[Container]:
    """Those of stacks and of detached runs on this node, also if they have ended."""
    found = []
    for listed in json.load(docker.request("GET", "/containers/json", {"all": 1})):
        labels = listed["Labels"]
        if STACK in labels and SERVICE in labels:
            found.append(Container(listed["Id"], labels[STACK], labels[SERVICE], listed["State"]))
        elif one_off.DETACHED in labels:
            found.append(Container(listed["Id"], labels[one_off.STACK], one_off.SERVICE, listed["State"]))
    return found


def origin_of(file: LogFile) -> Origin:
    _container, _inode, created, version = Path(file.path).stem.split("_", 3)
    return Origin(file.service, node().name, unquote(version), int(created))


def container_of(file: LogFile) -> str:
    return Path(file.path).name.partition("_")[0]


def masks(stack: str, current: Mapping[str, str]) -> Masks:
    """For all that the stack's containers may have logged. `current` has the names of its secrets, by value."""
    former = {value: secret.name for value, secret in known_secrets.read(ROOT / stack).items()}
    return Masks({**former, **current}, known_secrets.of_node())


def remember_secrets(stack: str, shared: Mapping[str, str] | None = None) -> None:
    """Notes the stack's current secrets, and those that the nodes have told each other."""
    ROOT.mkdir(mode=0o700, exist_ok=True)
    with locks.on_file(LOCK):
        known_secrets.write(ROOT / stack, _with_secrets(stack, shared or {}))


def _with_secrets(stack: str, shared: Mapping[str, str]) -> dict[str, KnownSecret]:
    return quota_plan.with_secrets(known_secrets.read(ROOT / stack), secret_names(stack), shared, time.time_ns())


def unshared_secrets(stack: str) -> dict[str, str]:
    """The names of the current secrets that the other nodes may lack, by value."""
    return {
        value: secret.name for value, secret in _with_secrets(stack, {}).items() if not secret.retired and not secret.is_shared
    }


def _prune_secrets(stack: str, oldest: int) -> None:
    known = _with_secrets(stack, {})
    if any(0 < secret.retired < oldest for secret in known.values()):
        first_created = min((origin_of(file).created for file in stored(stack)), default=None)
        known = quota_plan.needed_secrets(known, oldest, first_created)
    # A full disk must not end the pruning.
    with suppress(OSError):
        known_secrets.write(ROOT / stack, known)


def _link(container: Container) -> bool:
    """Returns whether Docker had begun a new file."""
    present = [path for path in container.log.parent.glob(f"{container.log.name}*") if path.suffix != ".gz"]
    new = [path for path in present if path.stat().st_nlink == 1]
    if not new or not container.is_archived():
        return False
    origin = container.origin()
    container.folder.mkdir(parents=True, exist_ok=True)
    if len(new) == len(present) > 1:
        _note_overrun(container, new)
    temporary = container.folder / "new"
    for path in new:
        # Docker may rotate meanwhile, so the name follows the file that was linked.
        temporary.unlink(missing_ok=True)
        os.link(path, temporary)
        name = f"{container.id[:12]}_{temporary.stat().st_ino}_{origin.created}_{quote(origin.version[:60], safe='')}.log"
        temporary.replace(container.folder / name)
    temporary.unlink(missing_ok=True)
    return True


def _note_overrun(container: Container, unlinked: list[Path]) -> None:
    """Docker has deleted the last linked file, and perhaps later ones."""
    earlier = [path.stat().st_mtime_ns for path in container.folder.glob(f"{container.id[:12]}_*")]
    if earlier:
        resumed = min(files.first_time(str(path)) or path.stat().st_mtime_ns for path in unlinked)
        _add_gaps(container.folder, [Gap(min(max(earlier), resumed), resumed, Loss.FLOOD)])


def gaps(folder: Path) -> list[Gap]:
    try:
        return [Gap(**entry) for entry in json.loads((folder / GAPS).read_text())]
    except (FileNotFoundError, ValueError):
        return []


def _oldest() -> int:
    return time.time_ns() - node().vars.log_age * SECOND


def _add_gaps(folder: Path, new: list[Gap]) -> None:
    known = gaps(folder)
    if not (wanted := quota_plan.with_gaps(known, new, _oldest())):
        (folder / GAPS).unlink(missing_ok=True)
    elif wanted != known:
        (folder / GAPS).write_text(json.dumps(wanted, default=asdict))


def stored(stack: str, service: str = "", only_released: bool = False) -> Iterator[LogFile]:
    """`only_released`: the files that Docker has deleted, which alone take additional space."""
    for path in (ROOT / stack).glob(f"{service or '*'}/*.log"):
        with suppress(FileNotFoundError):
            facts = path.stat()
            if facts.st_nlink == 1 or not only_released:
                yield LogFile(str(path), path.parent.name, facts.st_blocks * 512, facts.st_mtime_ns)


def prune() -> None:
    """Deletes what is too old, or exceeds its stack's share."""
    with locks.on_file(LOCK):
        _prune()


def _prune() -> None:
    by_stack = {folder.name: list(stored(folder.name, only_released=True)) for folder in ROOT.iterdir()}
    disk, used = shutil.disk_usage(ROOT), sum(file.size for found in by_stack.values() for file in found)
    share = quota_plan.share(node().vars.log_space, disk.total, disk.free, used, len({*stack_names(), *by_stack}))
    oldest = _oldest()
    for stack, found in by_stack.items():
        expired = {file for file in found if file.modified < oldest or not file.size}
        excess = quota_plan.excess([file for file in found if file not in expired], share)
        lost = [(file.service, Gap(files.first_time(file.path) or file.modified, file.modified, Loss.QUOTA)) for file in excess]
        for file in (*expired, *excess):
            os.unlink(file.path)
        _prune_secrets(stack, oldest)
        for folder in (ROOT / stack).iterdir():
            _add_gaps(folder, [gap for service, gap in lost if service == folder.name])
            with suppress(OSError):
                folder.rmdir()
        with suppress(OSError):
            (ROOT / stack).rmdir()


def collect(found: list[Container]) -> bool:
    """Links the containers' new files. Returns whether there were any."""
    has_linked = False
    ROOT.mkdir(mode=0o700, exist_ok=True)
    with locks.on_file(LOCK):
        for container in found:
            # The container or a rotated file may have just been removed.
            with suppress(FileNotFoundError, StepError):
                has_linked |= _link(container)
    return has_linked


def _finish_runs(found: list[Container]) -> None:
    """Adds the exit status to the log of each detached run that has ended, and removes its container."""
    for container in (container for container in found if container.service == one_off.SERVICE and not container.is_running):
        with locks.on_file(LOCK):
            details: Json = docker.inspect(f"/containers/{container.id}/json") or {}
            if ending := details and one_off.ending(details):
                _link(container)
                with container.log.open("a") as log:
                    print(json.dumps({"log": ending, "time": details["State"]["FinishedAt"]}), file=log)
                one_off.remove(details["Name"].lstrip("/"))


def catch_up() -> list[Container]:
    found = containers()
    collect(found)
    _finish_runs(found)
    return found


def follow() -> None:
    running: list[Container] = []
    listed = pruned = -float("inf")
    pause, prune_seconds, last_error = float(IDLE), 0.0, ""
    while True:
        try:
            if events.wait(pause) or time.monotonic() - listed > RELIST:
                listed = time.monotonic()
                node.cache_clear()
                running = [container for container in catch_up() if container.is_running]
            else:
                pause = BUSY if collect(running) else min(1.5 * pause, IDLE)
            if time.monotonic() - pruned > quota_plan.prune_interval(prune_seconds, is_flooded=pause < IDLE):
                pruned, began = time.monotonic(), time.thread_time()
                prune()
                prune_seconds = time.thread_time() - began
                one_off.remove_abandoned()
            last_error = ""
        except (StepError, OSError, ValueError, http.client.HTTPException) as error:
            if repr(error) != last_error:
                print(f"cannot keep the logs: {(last_error := repr(error))}", flush=True)
