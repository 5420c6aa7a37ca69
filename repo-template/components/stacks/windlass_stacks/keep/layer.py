"""Reads the layers of this node's containers. A container controls these files, so no link among them is followed."""

import os
import posixpath
import stat
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict, dataclass
from datetime import datetime
from itertools import islice

from windlass_lib import docker
from windlass_lib.docker import Json

from ..storage.plan import is_within
from . import evidence_plan
from .evidence_plan import Evidence, Finding

# Seconds of processor time for one container. The search reaches the deepest folders last.
PATIENCE = 3
# So many files of one folder are tested for a database, the likely names first, and so many of the image's for code.
SAMPLE = 500
MOST_FINDINGS = 50


@dataclass(frozen=True)
class Listing:
    path: str
    descriptor: int
    files: list[str]
    # The walk enters those that are left in this list.
    folders: list[str]

    def status(self, name: str) -> os.stat_result | None:
        with suppress(OSError):
            return os.lstat(name, dir_fd=self.descriptor)
        return None


@contextmanager
def _opened(root: str, path: str) -> Iterator[int]:
    with ExitStack() as opened:
        descriptor = os.open(root, os.O_DIRECTORY)
        opened.callback(os.close, descriptor)
        for name in filter(None, path.split("/")):
            descriptor = os.open(name, os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=descriptor)
            opened.callback(os.close, descriptor)
        yield descriptor


def _walk(root: str, start: str, is_skipped: Callable[[str], bool] = lambda _path: False) -> Iterator[Listing]:
    pending = deque([start])
    while pending:
        if is_skipped(path := pending.popleft()):
            continue
        with suppress(OSError), _opened(root, path) as descriptor:
            entries = list(os.scandir(descriptor))
            files = [entry.name for entry in entries if entry.is_file(follow_symlinks=False)]
            folders = [entry.name for entry in entries if entry.is_dir(follow_symlinks=False)]
            yield Listing(path, descriptor, files, folders)
            pending += (posixpath.join(path, name) for name in folders)


def _has_sqlite_header(listing: Listing, name: str) -> bool:
    with suppress(OSError), ExitStack() as opened:
        # It may have become a device since it was listed.
        handle = os.open(name, os.O_PATH | os.O_NOFOLLOW, dir_fd=listing.descriptor)
        opened.callback(os.close, handle)
        if stat.S_ISREG(os.fstat(handle).st_mode):
            with open(f"/proc/self/fd/{handle}", "rb", buffering=0) as file:
                return file.read(len(evidence_plan.SQLITE_HEADER)) == evidence_plan.SQLITE_HEADER
    return False


def _is_written(listing: Listing, name: str, since: float) -> bool:
    """Opening an image's file for writing, or `chown`, also brings it into the layer, but with its old time."""
    status = listing.status(name)
    return bool(status and status.st_size and status.st_mtime >= since)


def _is_written_database(listing: Listing, name: str, since: float) -> bool:
    status = listing.status(name)
    if not status or not status.st_size or status.st_size % evidence_plan.SMALLEST_PAGE:
        return False
    if evidence_plan.SCRATCH_DATABASE.search(name):
        return False
    is_database = name.endswith(evidence_plan.DATABASE_ENDINGS) or _has_sqlite_header(listing, name)
    return is_database and any(_is_written(listing, name + ending, since) for ending in ("", *evidence_plan.JOURNALS))


def _sample(listing: Listing) -> list[str]:
    return sorted(listing.files, key=lambda name: ".sqlite" not in name and not name.endswith("db"))[:SAMPLE]


def search(layers: list[str], since: float, working_folder: str) -> list[Finding]:
    """The data in the first of the layers, which is the writable one."""
    found: set[Finding] = set()
    # Rails makes a folder for nearly every upload, so the search ends two levels below a folder that is known to have some.
    known: tuple[str, ...] = ()
    deadline = time.thread_time() + PATIENCE

    def has_ended() -> bool:
        return len(found) >= MOST_FINDINGS or time.thread_time() > deadline

    def is_skipped(path: str) -> bool:
        return path.rpartition("/")[0].startswith(known) or has_ended() or bool(evidence_plan.SCRATCH_FOLDER.search(path))

    for listing in _walk(layers[0], "/", is_skipped):
        names = {*listing.files, *listing.folders}
        if names & evidence_plan.SCRATCH_MARKS:
            listing.folders.clear()
            continue
        if evidence_plan.is_server_folder(names):
            found.add(Finding(listing.path, Evidence.DATABASE))
            listing.folders.clear()
            continue
        uploads = evidence_plan.upload_folder(listing.path)
        candidates = filter(evidence_plan.is_upload, listing.files) if uploads and f"{uploads}/" not in known else ()
        if any(_is_written(listing, name, since) for name in candidates):
            found.add(Finding(uploads, Evidence.UPLOADS))
            known += (f"{uploads}/",)
        for name in _sample(listing):
            if _is_written_database(listing, name, since) and not has_ended():
                shipped = (file for layer in layers[1:] for below in _walk(layer, listing.path) for file in below.files)
                found.add(evidence_plan.of_database(posixpath.join(listing.path, name), working_folder, islice(shipped, SAMPLE)))
    return [finding for finding in evidence_plan.outermost(found) if finding.path.isprintable()]


def has_database(volume: str) -> bool:
    """Databases are near the top, so the search of a large volume may end early."""
    deadline = time.monotonic() + 10 * PATIENCE
    for listing in _walk(volume, "/", lambda _path: time.monotonic() > deadline):
        if evidence_plan.is_server_folder({*listing.files, *listing.folders}):
            return True
        if any(name.endswith(evidence_plan.DATABASE_ENDINGS) or _has_sqlite_header(listing, name) for name in _sample(listing)):
            return True
    return False


def layers_of(container: Json) -> list[str]:
    """The writable layer and then the image's; none with another storage driver than overlay2."""
    folders = (container.get("GraphDriver") or {}).get("Data") or {}
    return [folders["UpperDir"], *folders.get("LowerDir", "").split(":")] if "UpperDir" in folders else []


def findings(container: Json) -> list[Finding]:
    """`container` is Docker's description."""
    created = datetime.fromisoformat(container["Created"]).timestamp()
    layers = layers_of(container)
    return search(layers, created, container["Config"]["WorkingDir"] or "/") if layers else []


def public_folder(container: Json, finding: Finding) -> str:
    def is_shipped(path: str) -> bool:
        in_image = any(os.path.lexists(layer + path) for layer in layers_of(container)[1:])
        return in_image or is_within(container["Config"]["WorkingDir"], path)

    return evidence_plan.public_folder(finding, is_shipped)


def answer(container_id: str) -> Json:
    """The container's findings, for this node or another."""
    container = docker.call("GET", f"/containers/{container_id}/json")
    return {"findings": [asdict(finding) for finding in findings(container)], "is_searched": bool(layers_of(container))}


def sizes(container_id: str, path: str, is_file: bool) -> Iterator[int]:
    """The bytes of each file that a copy of the path would have, at most."""
    container = docker.call("GET", f"/containers/{container_id}/json")
    folder, prefix = posixpath.split(path) if is_file else (path, "")
    roots = [(layer, folder) for layer in layers_of(container)]
    roots += [(mount["Source"], "/") for mount in container["Mounts"] if is_within(mount["Destination"], path)]
    for listing in (listing for root, start in roots for listing in _walk(root, start)):
        yield from (status.st_size for name in listing.files if name.startswith(prefix) and (status := listing.status(name)))
        if is_file:
            listing.folders.clear()
