"""Reads whole lines through Docker's API. The command `docker logs` does not tell where it has cut a line."""

import struct
from collections.abc import Iterator, Mapping

from windlass_lib import docker
from windlass_lib.docker import Json

from . import lines_plan
from .lines_plan import Line, Part


def of_task(task: Json, tail: int, stdout: bool = True) -> Iterator[Line]:
    """On whichever node the task ran."""
    has_terminal = bool(task["Spec"]["ContainerSpec"].get("TTY"))
    return lines_plan.joined(_parts(f"/tasks/{task['ID']}", {"stdout": int(stdout), "tail": tail}, has_terminal, timeout=10))


def of_container(container_id: str, since: int, tail: int, follow: bool) -> Iterator[Line]:
    """`since` is in seconds since 1970. A `tail` of 0 means all lines."""
    path = f"/containers/{container_id}"
    has_terminal = docker.call("GET", f"{path}/json")["Config"]["Tty"]
    query = {"stdout": 1, "since": since, "tail": tail or "all", "follow": int(follow)}
    return lines_plan.joined(_parts(path, query, has_terminal, timeout=None))


def _parts(path: str, query: Mapping[str, object], has_terminal: bool, timeout: float | None) -> Iterator[Part]:
    with docker.request("GET", f"{path}/logs", {**query, "stderr": 1, "timestamps": 1}, timeout=timeout) as response:
        if has_terminal:
            yield from (lines_plan.part_of_message("terminal", message) for message in response)
        while len(header := response.read(8)) == 8:
            stream, size = struct.unpack(">B3xI", header)
            yield lines_plan.part_of_message(str(stream), response.read(size))
