"""Finds a volume or folder on its node, and replaces its content."""

import os
import re
import time
from contextlib import ExitStack, nullcontext
from pathlib import Path

from . import stream, swarm
from .datasets import Dataset
from .errors import Failure, NotHere
from .system import run, settings, uninterrupted
from .units import counted, stamp

GLUSTER_VOLUME = Path("/var/lib/glusterd/vols/shared/info")


def locate(dataset: Dataset, create: bool = False) -> Path:
    path, shared = Path(dataset.source), settings()["shared_folder"]
    if shared and path.is_relative_to(shared) and not os.path.ismount(shared):
        raise NotHere(f"{shared} is not mounted")
    if not path.is_absolute():
        if create:
            run("docker", "volume", "create", dataset.source)
        path = Path(run("timeout", "60", "docker", "info", "--format={{.DockerRootDir}}"), "volumes", dataset.source, "_data")
        if not path.is_absolute():
            raise Failure("Docker does not respond")
    if path.exists() and not path.is_dir():
        raise Failure(f"{path} is not a folder; mount its folder instead, or add {dataset.name} to `exclude`")
    if create and not path.exists():
        # Regardless of the umask, so that the owner of the files can reach them.
        run("install", "--directory", path)
    return path.resolve()


def origin(dataset: Dataset) -> str:
    """Changes when the data was started anew, as on a replaced machine."""
    if dataset.is_shared:
        return "".join(re.findall(r"(?m)^volume-id=(.+)", GLUSTER_VOLUME.read_text()))
    # systemd derives a virtual machine's id from its UUID, which a reinstallation keeps.
    machine = Path("/etc/machine-id")
    return f"{machine.read_text().strip()} {int(machine.stat().st_mtime)}"


def beside(path: Path, purpose: str) -> Path:
    """On the same file system, so that files can be renamed."""
    return (path if os.path.ismount(path) else path.parent) / f"{stream.RESERVED}{purpose}-{path.name}"


def describe(dataset: Dataset, staged: Path) -> list[str]:
    path = locate(dataset)
    if not any(stream.manifest(staged)):
        raise Failure(f"{dataset.name} did not exist at that time")
    now = {entry["path"]: entry["mtime"] for entry, _ in stream.walk(path) if entry["type"] != "folder"}
    then = {entry["path"]: entry["mtime"] for entry in stream.manifest(staged) if entry["type"] != "folder"}
    lines = [f"{path}: {counted(len(now), 'file')} now, {len(then)} in the backup"]
    changed = {name for name in now.keys() & then.keys() if now[name] != then[name]}
    for what, names in (
        ("brought back", then.keys() - now.keys()),
        ("modified since", changed),
        ("removed", now.keys() - then.keys()),
    ):
        if names:
            lines.append(f"{len(names)} {what}: {', '.join(name[2:] for name in sorted(names)[:5])}" + ", ..." * (len(names) > 5))
    return lines + [f"{service} of the stack {stack} is stopped meanwhile" for stack, service in sorted({*dataset.users})]


def apply(dataset: Dataset, staged: Path) -> str:
    path = locate(dataset)
    kept = beside(path, f"replaced-{stamp(time.time())}")
    stream.unpack(staged)
    run("sync", "--file-system", staged)

    def swap() -> None:
        kept.mkdir()
        # The folder itself stays, because it may be mounted elsewhere.
        with swarm.stopped(lambda user: user in dataset.users) if dataset.users else nullcontext(), ExitStack() as undo:
            for source, target in ((path, kept), (staged / "files", path)):
                for name in os.listdir(source):
                    if not name.startswith(stream.RESERVED):
                        undo.callback((source / name).rename(target / name).rename, source / name)
            stream.set_attributes(path, next(stream.manifest(staged)))
            undo.pop_all()

    uninterrupted(swap)
    return f"The replaced files are in {kept}."
