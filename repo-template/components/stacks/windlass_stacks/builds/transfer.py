"""Copies an image from another node, compressed, and without the layers that this node has. Docker verifies their digests."""

import gzip
import json
import tarfile
import time
from io import BufferedIOBase, BufferedRWPair
from pathlib import Path

from windlass_lib import docker

from . import peers as build_peers, plan as build_plan
from .plan import MIB
from .work import ON_DISK, Report, quietly, require_disk, run, workspace

# Seconds between two lines of progress.
PACE = 30


def layers(images: list[str]) -> dict[str, list[str]]:
    """Of those images that this node has."""
    found = {image: docker.inspect(f"/images/{image}/json") for image in images}
    return {image: facts["RootFS"].get("Layers") or [] for image, facts in found.items() if facts}


def fetch(image: str, source: str, wanted_layers: list[str], report: Report) -> None:
    with workspace(ON_DISK / "fetch", report) as work:
        if layers([image]):
            return
        archive, shown = work / "image.tar.gz", time.monotonic()
        message = {"verb": "send", "image": image, "skip": _reusable(wanted_layers)}
        with build_peers.request(source, message, report) as (_, stream), archive.open("wb") as file:
            while chunk := stream.read(1 << 16):
                require_disk()
                file.write(chunk)
                report("")
                if time.monotonic() - shown > PACE:
                    shown = time.monotonic()
                    report(f"{file.tell() // MIB} MiB so far")
        run(["docker", "load", "--input", str(archive)], quietly(report))
        report(f"received {archive.stat().st_size / MIB:.1f} MiB")


def _reusable(wanted_layers: list[str]) -> int:
    # containerd's image store loads only whole archives.
    if "io.containerd" in str(docker.call("GET", "/info").get("DriverStatus")):
        return 0
    return build_plan.present_layers(wanted_layers, layers([local["Id"] for local in docker.find("images/json")]).values())


def send(image: str, skip: int, stream: BufferedRWPair, report: Report) -> None:
    with workspace(ON_DISK / "send", report) as work:
        run(["docker", "save", "--output", str(work / "image.tar"), image], quietly(report))
        build_peers.write(stream, {"result": {}})
        repack(work / "image.tar", skip, stream)


def repack(saved: Path, skip: int, output: BufferedIOBase) -> None:
    with (
        tarfile.open(saved) as whole,
        gzip.GzipFile("", "wb", compresslevel=1, fileobj=output) as compressed,
        tarfile.open(fileobj=compressed, mode="w|") as part,
    ):
        listing = whole.extractfile("manifest.json")
        assert listing
        manifest = json.load(listing)[0]
        for name in dict.fromkeys(["manifest.json", manifest["Config"], *(manifest["Layers"] or [])[skip:]]):
            # A repeated layer is a link, perhaps to a skipped layer.
            member, content = tarfile.TarInfo(name), whole.extractfile(name)
            assert content
            member.size = content.seek(0, 2)
            content.seek(0)
            part.addfile(member, content)
