"""The processes of this node's containers."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path


def read(container_id: str, name: str) -> Iterator[tuple[int, str]]:
    """The id of each process, with its file of that name in /proc."""
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if container_id in (folder / "cgroup").read_text():
                yield int(folder.name), (folder / name).read_text(errors="replace")


def disk_bytes(container_id: str) -> int:
    lines = [line for _, text in read(container_id, "io") for line in text.splitlines()]
    return sum(int(line.split()[1]) for line in lines if line.startswith(("read_bytes:", "write_bytes:")))
