"""Which of a service's two Swarm services gets no traffic on this node. Writing it is the moment of the switch."""

import os
from pathlib import Path

from windlass_lib.docker import Json

from .plan import NAME

FOLDER = Path("/var/lib/windlass-stacks/standby")
SWARM_NAME = "com.docker.swarm.service.name"


def get(name: str) -> str:
    try:
        return (FOLDER / name).read_text()
    except FileNotFoundError:
        return ""


def put(name: str, swarm_name: str) -> None:
    FOLDER.mkdir(parents=True, exist_ok=True)
    temporary = FOLDER / f".{name}"
    temporary.write_text(swarm_name)
    _sync(temporary)
    temporary.replace(FOLDER / name)
    # After a power cut, the former value would keep traffic from the only service that is left.
    _sync(FOLDER)


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def drop(name: str) -> None:
    (FOLDER / name).unlink(missing_ok=True)


def has(container: Json) -> bool:
    swarm_name = container["Labels"].get(SWARM_NAME)
    return bool(swarm_name and get(container["Labels"].get(NAME, swarm_name)) == swarm_name)
