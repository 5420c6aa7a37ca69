"""Copies an image from another node, compressed, and without the layers that this node has. Docker verifies their digests."""

import gzip
import hashlib
import json
import shutil
import tarfile
import time
import zlib
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from io import BufferedIOBase, BufferedRWPair
from pathlib import Path
from typing import IO

from windlass_lib import docker, locks

from ..errors import StepError
from . import peers as build_peers, plan as build_plan
from .plan import MIB
from .work import ON_DISK, Report, quietly, require_disk, run, workspace

# Seconds between two lines of progress.
PACE = 10
GZIP_FORMAT = 16 + zlib.MAX_WBITS


def layers(images: list[str]) -> dict[str, list[str]]:
    """Of those images that this node has."""
    found = {image: docker.inspect(f"/images/{image}/json") for image in images}
    return {image: facts["RootFS"].get("Layers") or [] for image, facts in found.items() if facts}


def fetch(image: str, source: str, wanted_layers: list[str], report: Report) -> None:
    with workspace(ON_DISK / "fetch", report) as work:
        if layers([image]):
            return
        archive = work / "image.tar.gz"
        skip = _reusable(wanted_layers)
        with build_peers.request(source, {"verb": "send", "image": image, "skip": skip}, report) as (result, stream):
            # An older copy of the component announces no size.
            total = f"{result['size'] / MIB:.1f} MiB" if "size" in result else "an unknown size"
            report(f"receiving {len(wanted_layers) - skip} of {len(wanted_layers)} layers ({total})")
            _receive(stream, archive, total, report)
        run(["docker", "load", "--input", str(archive)], quietly(report))
        report(f"received {archive.stat().st_size / MIB:.1f} MiB compressed")


def _receive(stream: BufferedIOBase, archive: Path, total: str, report: Report) -> None:
    """Counts unpacked bytes, because the sender knows only their total in advance."""
    unpacker = zlib.decompressobj(GZIP_FORMAT)
    unpacked = 0
    shown = time.monotonic()
    with archive.open("wb") as file:
        while chunk := stream.read(1 << 15):
            require_disk()
            file.write(chunk)
            try:
                unpacked += len(unpacker.decompress(chunk))
            except zlib.error as error:
                raise StepError(f"the archive is damaged: {error}") from error
            report("")
            if time.monotonic() - shown > PACE:
                shown = time.monotonic()
                report(f"{unpacked / MIB:.1f} MiB of {total} so far")


def _reusable(wanted_layers: list[str]) -> int:
    # containerd's image store loads only whole archives.
    if "io.containerd" in str(docker.call("GET", "/info").get("DriverStatus")):
        return 0
    return build_plan.present_layers(wanted_layers, layers([local["Id"] for local in docker.find("images/json")]).values())


def send(image: str, skip: int, stream: BufferedRWPair, report: Report) -> None:
    with _saved(image, report) as saved:
        with tarfile.open(saved) as whole:
            size = sum(member.size for member, _ in _members(whole, skip))
        build_peers.write(stream, {"result": {"size": size}})
        repack(saved, skip, stream)


@contextmanager
def _saved(image: str, report: Report) -> Iterator[Path]:
    """The image's archive. Docker exports all layers, however few are needed, so concurrent senders share one export."""
    folder = ON_DISK / "saved"
    lock = folder.with_suffix(".lock")
    saved = folder / hashlib.sha256(image.encode()).hexdigest()

    def remove_unless_used() -> None:
        with suppress(BlockingIOError), locks.on_file(lock, locks.EXCLUSIVE | locks.AT_ONCE):
            shutil.rmtree(folder, ignore_errors=True)

    ON_DISK.mkdir(mode=0o700, exist_ok=True)
    # A sender may have been killed.
    remove_unless_used()
    try:
        with locks.on_file(lock, locks.SHARED):
            with workspace(ON_DISK / "send", report) as work:
                if not saved.exists():
                    run(["docker", "save", "--output", str(work / "image.tar"), image], quietly(report))
                    folder.mkdir(exist_ok=True)
                    (work / "image.tar").rename(saved)
            yield saved
    finally:
        remove_unless_used()


def _members(whole: tarfile.TarFile, skip: int) -> Iterator[tuple[tarfile.TarInfo, IO[bytes]]]:
    """The files that a node with the first `skip` layers needs."""
    listing = whole.extractfile("manifest.json")
    assert listing
    manifest = json.load(listing)[0]
    for name in dict.fromkeys(["manifest.json", manifest["Config"], *(manifest["Layers"] or [])[skip:]]):
        # A repeated layer is a link, perhaps to a skipped layer.
        member, content = tarfile.TarInfo(name), whole.extractfile(name)
        assert content
        member.size = content.seek(0, 2)
        content.seek(0)
        yield member, content


def repack(saved: Path, skip: int, output: BufferedIOBase) -> None:
    with (
        tarfile.open(saved) as whole,
        gzip.GzipFile("", "wb", compresslevel=1, fileobj=output) as compressed,
        tarfile.open(fileobj=compressed, mode="w|") as part,
    ):
        for member, content in _members(whole, skip):
            part.addfile(member, content)
