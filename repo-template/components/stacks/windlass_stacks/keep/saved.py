"""Saves the data of this node's ended containers, before Swarm deletes them.

Swarm keeps the last few containers of a service after a crash, a power cut or an update, so `follow` is in time for those. It
deletes them at once when their service is removed or scaled to zero, so `services.save_data` comes before that. It also
deletes all of them when Docker stops in order, so `stop_and_save` comes before that.
"""

import http.client
import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import asdict, replace
from datetime import datetime
from pathlib import Path

from windlass_lib import docker, locks
from windlass_lib.docker import DockerError, Json
from windlass_lib.leftovers.task import erase
from windlass_lib.process import require

from ..definitions import load, stack_names
from ..diagnosis import first_release
from ..errors import StepError
from ..storage import consent
from ..storage.plan import is_within
from ..swarm import events
from ..swarm.spec import KIND, SERVICE, STACK
from . import layer, links, plan as keep_plan, saved_plan
from .saved_plan import Data, Stage

# Links cannot leave their file system. Each copy is a folder STACK/NAME, with its description and its files.
ROOT = Path("/var/lib/docker/windlass-saved")
DESCRIPTION, FILES = "description.json", "files"
# An empty file for each ended container that needs no further saving.
EXAMINED = ".examined"
LOCK = "/run/windlass-stacks.saving"
SWARM_SERVICE = "com.docker.swarm.service.id"
# Seconds after which a failure is tried again, and after which `follow` looks without an event.
RETRY, RELIST = 10, 600
STOPS_AT_ONCE = 32


def folder_of(data: Data) -> Path:
    return ROOT / data.stack / data.name


def copies(stack: str = "*") -> list[Data]:
    found = []
    for path in sorted(ROOT.glob(f"{stack}/*/{DESCRIPTION}")):
        with suppress(FileNotFoundError):
            found.append(saved_plan.parse(json.loads(path.read_text())))
    return found


def describe(data: Data) -> None:
    """A copy exists from the moment at which it has its description."""
    temporary = folder_of(data) / "new"
    temporary.write_text(json.dumps(asdict(data)))
    require("sync", "--file-system", temporary)
    temporary.replace(folder_of(data) / DESCRIPTION)


def delete(data: Data) -> None:
    (folder_of(data) / DESCRIPTION).unlink(missing_ok=True)
    erase(folder_of(data))
    with suppress(OSError):
        folder_of(data).parent.rmdir()


def search(container: Json) -> list[Data]:
    """`container` is Docker's description. `node` stays empty, because a node that is being removed has lost its name."""
    labels = container["Config"]["Labels"]
    mounts = [mount["Target"] for mount in container["HostConfig"].get("Mounts") or []]
    origin = labels[STACK], labels[SERVICE], "", container["Id"], labels[SWARM_SERVICE]
    return [Data(*origin, finding, layer.public_folder(container, finding), mounts) for finding in layer.findings(container)]


def _containers() -> list[Json]:
    listed = json.load(docker.request("GET", "/containers/json", {"all": 1}))
    return [container for container in listed if {STACK, SERVICE, SWARM_SERVICE} <= (container["Labels"] or {}).keys()]


def live(swarm_service: str = "") -> Iterator[Data]:
    """What the running containers have, also those of jobs, and also if it is disposable."""
    for listed in _containers():
        is_chosen = listed["State"] in ("running", "paused") and swarm_service in ("", listed["Labels"][SWARM_SERVICE])
        if is_chosen and (container := docker.inspect(f"/containers/{listed['Id']}/json")):
            yield from search(container)


def _has_ended(container: Json | None) -> bool:
    """Docker changes the status before it deletes any file."""
    return bool(container and container["State"]["Status"] == "exited")


def _save(container: Json) -> None:
    began, ended = (datetime.fromisoformat(container["State"][key]) for key in ("StartedAt", "FinishedAt"))
    made = []
    for number, data in enumerate(search(container), 1):
        data = replace(data, name=f"{data.service}-{data.container[:12]}-{number}", stage=Stage.NEW)
        data = replace(data, ended=f"{ended:%Y-%m-%d %H:%M} UTC", lifetime=(ended - began).total_seconds())
        if not (folder_of(data) / DESCRIPTION).exists():
            made.append(data)
    try:
        for data in made:
            erase(folder_of(data))
            folder_of(data).mkdir(parents=True)
            links.link(layer.layers_of(container), data.finding, folder_of(data) / FILES)
        if made and _has_ended(docker.inspect(f"/containers/{container['Id']}/json")):
            while made:
                describe(made[-1])
                made.pop()
    finally:
        # These lack files.
        for data in made:
            delete(data)


def save_ended(swarm_service: str = "") -> None:
    """Needs no quorum. A container that cannot be saved does not keep the others from it."""
    ROOT.mkdir(mode=0o700, exist_ok=True)
    (examined := ROOT / EXAMINED).mkdir(exist_ok=True)
    failures = []
    with locks.on_file(LOCK):
        present = {listed["Id"]: listed for listed in _containers()}
        for mark in (mark for mark in examined.iterdir() if mark.name not in present):
            mark.unlink()
        for name, listed in present.items():
            is_chosen = listed["State"] == "exited" and swarm_service in ("", listed["Labels"][SWARM_SERVICE])
            if not is_chosen or (examined / name).exists():
                continue
            try:
                if (container := docker.inspect(f"/containers/{name}/json")) and _has_ended(container):
                    _save(container)
                    (examined / name).touch()
            except OSError as error:
                # The error's text may have a visitor's file name.
                labels = listed["Labels"]
                failures.append(f"{labels[STACK]}: the data of {labels[SERVICE]} cannot be saved: {error.strerror}")
    if failures:
        raise StepError(failures[0], failures[1:])


def is_accepted(data: Data) -> bool:
    return consent.use(data.refusal())


def _is_job(data: Data) -> bool:
    existing = docker.inspect(f"/services/{data.swarm_service}")
    return bool(existing and existing["Spec"]["Labels"].get(KIND) in ("job", "scheduled"))


def _has_scratch_mount(data: Data) -> bool:
    """The release that has ended the container declares the folder disposable, with a tmpfs or an unnamed volume."""
    defined = load(data.stack).services if data.stack in stack_names() else []
    mounts = [mount for service in defined if service.name == data.service for mount in service.compose.mounts]
    covering = [mount for mount in mounts if is_within(data.finding.path, mount.target)]
    return bool(covering) and not max(covering, key=lambda mount: len(mount.target)).source


def is_disposable(data: Data) -> bool:
    once = replace(data.refusal(), key=keep_plan.key_of(data.stack, data.service, data.finding.path, is_lasting=False))
    return is_accepted(data) or consent.is_given(once) or _has_scratch_mount(data) or _is_job(data)


def sort_out() -> None:
    """Deletes the new copies that nobody wants. Later consent deletes none, because it is about other containers."""
    for data in (data for data in copies() if data.stage is Stage.NEW):
        # Without quorum these queries hang, so they precede the lock.
        is_failed_start = data.lifetime < saved_plan.SHORT_LIFE and first_release.is_pending(data.stack)
        is_unwanted = is_failed_start or is_disposable(data)
        with locks.on_file(LOCK):
            if data not in copies(data.stack):
                continue
            if is_unwanted:
                delete(data)
            else:
                describe(replace(data, stage=Stage.WAITING))
            for surplus in saved_plan.surplus([other for other in copies(data.stack) if other.stage is Stage.WAITING]):
                delete(surplus)


def answer(swarm_service: str) -> Json:
    """Saves the service's ended containers, for this node or another, and tells whether running ones have data."""
    save_ended(swarm_service)
    # Consent may end with the service, and so does the knowledge that it was a job.
    sort_out()
    has_copies = any(data.swarm_service == swarm_service for data in copies())
    return {"has_live_data": not all(map(is_disposable, live(swarm_service))), "has_copies": has_copies}


def forget(container: str, path: str) -> None:
    """The task `move` has copied that path."""
    with suppress(StepError):
        save_ended()
    with locks.on_file(LOCK):
        for data in copies():
            if data.container == container and is_within(data.finding.path, path):
                delete(data)


def _stop(container: str) -> None:
    # It may be gone already, which must not keep the others from being saved.
    with suppress(DockerError):
        docker.request("POST", f"/containers/{container}/stop", timeout=None).read()


def stop_and_save() -> str:
    """Before Docker stops, or the node loses its services. Needs neither quorum nor definitions. Returns a line for the owner."""
    with ThreadPoolExecutor(STOPS_AT_ONCE) as pool:
        list(pool.map(_stop, {data.container for data in live()}))
    save_ended()
    return f"data from outside volumes is saved in {ROOT}" if copies() else ""


def follow() -> None:
    """Sleeps while no container starts or ends."""
    pause, last_error = RETRY, ""
    while True:
        events.wait(pause)
        try:
            try:
                save_ended()
            finally:
                sort_out()
            pause, last_error = RELIST, ""
        except (StepError, OSError, ValueError, http.client.HTTPException) as error:
            pause = RETRY
            if repr(error) != last_error and not isinstance(error, DockerError):
                print(f"cannot save the data of ended containers: {(last_error := repr(error))}", flush=True)
