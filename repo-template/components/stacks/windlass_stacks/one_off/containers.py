"""Finds and removes one-off containers. They are no Swarm tasks, and lack those labels, so no release touches them."""

import shutil
import time
from contextlib import suppress
from pathlib import Path

from windlass_lib import docker
from windlass_lib.docker import Json

STACK, DETACHED = "windlass.run.stack", "windlass.run.detached"
# Their name in the logs.
SERVICE = "run"
# Each container's configs and secrets, in memory.
FILES = Path("/run/windlass-stacks.runs")
# Seconds after which a container that was never started is abandoned.
STARTING = 600


def name_of(stack: str, run_id: str) -> str:
    return f"{stack}_run_{run_id}"


def ending(details: Json) -> str | None:
    """The last line for the log of a detached run, once it has ended."""
    state = details["State"]
    if DETACHED not in details["Config"]["Labels"] or state["Status"] != "exited":
        return None
    cause = ", killed for lack of memory" if state["OOMKilled"] else ""
    return f"--- run {details['Config']['Labels'][DETACHED]} ended with status {state['ExitCode']}{cause} ---"


def remove(name: str) -> None:
    docker.remove_unused(f"/containers/{name}?force=1&v=1")
    shutil.rmtree(FILES / name, ignore_errors=True)


def remove_abandoned() -> None:
    """What a run left whose own process was killed."""
    for folder in FILES.glob("*"):
        with suppress(FileNotFoundError):
            details = docker.inspect(f"/containers/{folder.name}/json")
            if time.time() - folder.stat().st_mtime > STARTING and (not details or details["State"]["Status"] == "created"):
                remove(folder.name)
