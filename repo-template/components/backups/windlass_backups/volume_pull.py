"""A node's side of the pull of a volume or folder: finds its databases, and the containers that write to them."""

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

from windlass_lib import docker

from . import swarm, volumes
from .datasets import Dataset
from .files import capture, live_files, stream
from .servers import dumps, frozen
from .system import Json, settings

BEAT_SECONDS = 10
# Of a one-off run, which has no label of a service.
RUN_STACK = "windlass.run.stack"


def _is_writer(container: Json, dataset: Dataset, root: Path) -> bool:
    labels = container["Labels"] or {}
    if (labels.get(swarm.STACK), labels.get(swarm.SERVICE)) in dataset.users:
        return True
    sources = {source for mount in container["Mounts"] if mount["RW"] for source in (mount.get("Name"), mount["Source"])}
    return RUN_STACK in labels and bool(sources & {dataset.source, str(root)})


@contextmanager
def _paused(dataset: Dataset, root: Path) -> Iterator[bool]:
    with frozen.turn():
        running: list[Json] = []
        # A stopped Docker has no containers that write.
        with suppress(docker.DockerError):
            running = docker.find("containers/json", status="running") if dataset.users else []
        if writers := [container["Id"] for container in running if _is_writer(container, dataset, root)]:
            with frozen.paused(*writers):
                yield True
        else:
            yield False


class _Beat:
    """The store ends a pull that sends nothing, and ignores spaces before the first entry."""

    def __init__(self) -> None:
        self._last = time.monotonic()

    def __call__(self) -> None:
        if time.monotonic() - self._last > BEAT_SECONDS:
            self._last = time.monotonic()
            sys.stdout.buffer.write(b" ")
            sys.stdout.buffer.flush()


def items(dataset: Dataset, root: Path) -> Iterator[stream.Item]:
    omit, beat = dumps.covered(dataset), _Beat()
    scratch = Path("/var/tmp") if dataset.is_shared else volumes.beside(root, "").parent
    source = capture.Source(root, omit, scratch, settings()["reserve"], partial(_paused, dataset, root), beat)
    return capture.items(source, live_files.prefixes(dataset, root, omit, beat))
