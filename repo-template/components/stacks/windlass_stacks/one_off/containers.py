"""Finds and removes one-off containers. They are no Swarm tasks, and lack those labels, so no release touches them."""

import json
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json

STACK, DETACHED = "windlass.run.stack", "windlass.run.detached"
# Their name in the logs.
SERVICE = "run"
# Each container's configs and secrets, in memory.
FILES = Path("/run/windlass-stacks.runs")
# Seconds after which a container that was never started is abandoned.
STARTING = 600
# Seconds between SIGTERM and SIGKILL when a run is ended.
GRACE = 10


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


def answer(stack: str, is_ending: bool) -> Json:
    """The ids of the stack's runs on this node that have not ended."""
    filters = {"label": [f"{STACK}={stack}"], "status": ["created", "running", "paused"]}
    found = json.load(docker.request("GET", "/containers/json", {"all": 1, "filters": json.dumps(filters)}))
    states = {container["Names"][0].removeprefix("/"): container["State"] for container in found}
    if is_ending:
        with ThreadPoolExecutor() as pool:
            list(pool.map(_end, states, states.values()))
    return {"runs": sorted(name.rpartition("_")[2] for name in states)}


def _end(name: str, state: str) -> None:
    # Stopping would not keep a new container from starting.
    if state == "created":
        return remove(name)
    try:
        docker.call("POST", f"/containers/{name}/stop", {"t": GRACE})
    except DockerError as error:
        if error.code != 404:
            raise


def remove_abandoned() -> None:
    """What a run left whose own process was killed."""
    for folder in FILES.glob("*"):
        with suppress(FileNotFoundError):
            details = docker.inspect(f"/containers/{folder.name}/json")
            if time.time() - folder.stat().st_mtime > STARTING and (not details or details["State"]["Status"] == "created"):
                remove(folder.name)
