"""The steps of the task `move` that copy data out of containers. Each may be interrupted and repeated.

Swarm cannot start a stopped container again. So the containers are held until all copies are on disk, and from then on
the former release has the new volumes too.
"""

import http.client
import posixpath
import shutil
import subprocess
from dataclasses import replace
from pathlib import Path

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json
from windlass_lib.process import require

from .. import lock
from ..definitions import node
from ..errors import StepError
from ..move import folders as move_folders, guard as move_guard
from ..move.copy import RSYNC, tell
from ..move.plan import Location, Move, State
from ..roll import pauses, updates
from ..storage import consent
from ..storage.plan import name_of
from ..swarm import records, services
from ..swarm.spec import HELD, KIND, STACK, is_stopped
from . import guard as keep_guard, layer, plan as keep_plan, saved
from .evidence_plan import JOURNALS
from .guard import Keeping
from .plan import Copy, Keep, Source


def waiting() -> list[Keep]:
    return [keep for keep in keep_guard.known().keeps if keep.state is not State.USED]


def refusal_keys() -> list[str]:
    return [key for keep in waiting() for key in keep.refusals]


def _in_state(state: State) -> list[Keep]:
    return [keep for keep in waiting() if keep.state is state]


def _advance(before: State, after: State, pending: list[Copy]) -> None:
    keeps = [replace(keep, state=after) if keep.state is before else keep for keep in keep_guard.known().keeps]
    keep_guard.save(Keeping(keeps, pending))


def _services(keeps: list[Keep]) -> list[Json]:
    """Published services come first, because requests under way may still need the others."""
    users = {keep.user for keep in keeps}
    found = [existing for existing in docker.find("services", label=STACK) if name_of(existing["Spec"]) in users]
    found = [existing for existing in found if not is_stopped(existing["Spec"])]
    return sorted(found, key=lambda existing: existing["Spec"]["Labels"][KIND] != "published")


def _sources(keeps: list[Keep]) -> list[Source]:
    """All data of their services that the owner has not given up."""
    found = []
    for spec in (existing["Spec"] for existing in _services(keeps)):
        if "" in keep_guard.containers(spec).values():
            raise StepError(f"a node of {spec['Name']} is down, and may have data")
        volumes = [path for keep in keeps if keep.user == name_of(spec) for path in keep.volumes]
        for source in keep_guard.sources(spec, volumes, is_strict=True):
            is_disposable = consent.is_given(keep_plan.refusal_of(source, spec, is_spread=False))
            if not is_disposable or any(keep.covers(source) for keep in keeps):
                found.append(source)
    return found


def _copies(keeps: list[Keep]) -> list[Copy]:
    return keep_plan.copies(keeps, _sources(keeps), move_guard.lasting_specs(), node().sharing)


def admit() -> list[str]:
    """Returns the nodes that have something to copy."""
    keeps = _in_state(State.WANTED)
    if keeps and not keep_guard.held():
        if records.swarm()["Cluster"]["Spec"]["Orchestration"].get("TaskHistoryRetentionLimit") in (0, 1):
            raise StepError("Swarm would delete the stopped containers. Run `docker swarm update --task-history-limit 3` first")
        sources, deployed = _sources(keeps), move_guard.lasting_specs()
        if not all(keep_plan.is_possible(keep, sources, deployed, node().sharing) for keep in keeps):
            raise StepError("no container with the data can reach its new volume. Roll out new roles first, or retry the roll")
        tell(f"The copy will stop {', '.join(sorted({'_'.join(keep.user) for keep in keeps}))}.")
    names = {name for existing in _services(keeps) for name in keep_guard.containers(existing["Spec"]).values()}
    return sorted(names | {entry.node for entry in keep_guard.known().pending})


def _by_target(copies: list[Copy]) -> dict[Move, list[Copy]]:
    """This node's copies. A folder comes after the files that go into it, because it sets the owner."""
    groups: dict[Location, list[Copy]] = {}
    for entry in sorted(copies, key=lambda entry: not entry.is_file):
        if entry.node == node().name:
            groups.setdefault(entry.target, []).append(entry)
    return {
        Move(Location(node().name, ", ".join(entry.path for entry in group)), target, ((group[0].stack, ""),)): group
        for target, group in groups.items()
    }


def measure() -> None:
    """Fails while the containers still run, if the copies would not fit."""
    earlier = 0
    for move, group in _by_target(_copies(_in_state(State.WANTED))).items():
        sizes = [size for entry in group for size in layer.sizes(entry.container, entry.path, entry.is_file)]
        earlier += sum(sizes) if group[0].adds_to else 0
        move_folders.make_room(move, len(sizes), sum(sizes), earlier)
        earlier += sum(sizes)
        if group[0].adds_to:
            tell(f"The files that {group[0].adds_to} lacks are then added to it.")
        elif group[0].is_spare:
            tell("The application will NOT see this copy: no volume on this node is free for it.")


def hold() -> None:
    with lock.exclusive():
        if not (keeps := _in_state(State.WANTED)):
            return
        for keep in keeps:
            updates.require_unpaused(keep.stack)
        for existing in _services(keeps):
            if HELD not in (spec := existing["Spec"])["Labels"]:
                tell(f"stopping {spec['Name']}")
                services.apply(keep_plan.held(spec, keep_guard.containers(spec)), existing)
            pauses.await_stop(existing)
        # Only now is it certain which containers have data.
        _advance(State.WANTED, State.FROZEN, _copies(keeps))


def extract(is_spare: bool) -> None:
    """The spare copies come second, because they add to the others."""
    with lock.exclusive():
        for move, group in _by_target([entry for entry in keep_guard.known().pending if entry.is_spare == is_spare]).items():
            tell(f"copying {move.source} to {move.target}")
            staging = move_folders.empty_staging(move)
            for entry in group:
                _extract(entry, staging)
            move_folders.place(move)
            if group[0].adds_to:
                volume = move_folders.folder_of(group[0].adds_to)
                require(*RSYNC, "--ignore-existing", "--fsync", f"{move.target.path}/", f"{volume}/")
            for entry in group:
                saved.forget(entry.container, entry.path)
            keeping = keep_guard.known()
            keep_guard.save(replace(keeping, pending=[entry for entry in keeping.pending if entry not in group]))


def _extract(entry: Copy, staging: Path) -> None:
    if docker.call("GET", f"/containers/{entry.container}/json")["State"]["Running"]:
        raise StepError(f"the container {entry.container[:12]} is still running")
    if not entry.is_file:
        return _unpack(entry.container, f"{entry.path}/.", staging)
    for ending in ("", *JOURNALS):
        try:
            _unpack(entry.container, entry.path + ending, staging)
        except DockerError as error:
            if not ending or error.code != 404:
                raise
    # Whoever writes to the database creates its journal beside it.
    status = (staging / posixpath.basename(entry.path)).lstat()
    shutil.chown(staging, status.st_uid, status.st_gid)
    staging.chmod(0o755 | status.st_mode & 0o022)


def _unpack(container: str, path: str, folder: Path) -> None:
    """Docker resolves the path inside the container, and includes the image's files and unnamed volumes."""
    command = ["tar", "--extract", "--numeric-owner", "--same-permissions", "--directory", str(folder)]
    try:
        with (
            docker.request("GET", f"/containers/{container}/archive", {"path": path}, timeout=300) as archive,
            subprocess.Popen(command, stdin=subprocess.PIPE) as tar,
        ):
            while tar.stdin and (chunk := archive.read(1 << 20)):
                tar.stdin.write(chunk)
    except (OSError, http.client.HTTPException) as error:
        raise StepError(f"{path} cannot be copied to {folder}: {error}") from error
    if tar.returncode:
        raise StepError(f"{path} cannot be copied to {folder}: tar exited with status {tar.returncode}")


def release() -> None:
    """Deletes the held containers, and leaves their services stopped as any other move does."""
    with lock.exclusive():
        if keep_guard.known().pending or _in_state(State.WANTED):
            raise StepError("a roll or a restart came between, so the copy is incomplete. Repeat this command")
        _advance(State.FROZEN, State.COPIED, [])
        keeps = [keep for keep in keep_guard.known().keeps if keep.is_settled]
        for existing in _services(_in_state(State.COPIED)):
            if HELD in existing["Spec"]["Labels"]:
                spec, finds_all = keep_plan.with_copies(keep_plan.released(existing["Spec"]), keeps, node().sharing)
                move_guard.stop(spec, existing, may_resume=finds_all)
