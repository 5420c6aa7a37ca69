"""Records this node's crashes from Docker's events. Swarm keeps only a few tasks, and never sees a child process die."""

import http.client
import json
import time
from contextlib import suppress
from dataclasses import asdict
from datetime import datetime
from pathlib import Path

from windlass_lib import docker
from windlass_lib.docker import Json

from ..errors import StepError
from ..handover.plan import NAME
from ..swarm import records, verdicts
from ..swarm.spec import STACK
from . import crash_plan
from .crash_plan import Crash, Kind

STATE = Path("/run/windlass-stacks.crashes")
# Records: when a Swarm service was last found healthy, and a node's last containers that ran out of memory.
VERIFIED, OUT_OF_MEMORY = "verified", "memory"
FILTERS = {"type": ["container"], "label": [STACK], "event": ["die", "kill", "oom", "health_status"]}
RECONNECT = 2


def _known() -> dict[str, list[Crash]]:
    """By Swarm service."""
    try:
        stored = json.loads(STATE.read_text())
        return {name: [Crash(**entry | {"kind": Kind(entry["kind"])}) for entry in found] for name, found in stored.items()}
    except (FileNotFoundError, ValueError, TypeError):
        return {}


def follow() -> None:
    """Sleeps while no container ends."""
    containers = crash_plan.Containers()
    while True:
        query = {"filters": json.dumps(FILTERS), "since": int(time.time()) - 2 * RECONNECT}
        # Docker may be stopped, or end in the middle of an event.
        with suppress(StepError, OSError, ValueError, http.client.HTTPException):
            for event in map(json.loads, docker.request("GET", "/events", query, timeout=None)):
                container, labels = event["Actor"]["ID"], event["Actor"]["Attributes"]
                if kind := containers.judge(container, event["Action"], labels.get("signal", "")):
                    _record(kind, event["timeNano"] / 1e9, container, labels)
        time.sleep(RECONNECT)


def _record(kind: Kind, moment: float, container: str, labels: dict[str, str]) -> None:
    details = docker.inspect(f"/containers/{container}/json")
    uptime = moment - datetime.fromisoformat(details["State"]["StartedAt"]).timestamp() if details else 0
    crash = Crash(kind, moment, container, labels.get("com.docker.swarm.task.id", ""), uptime)
    known = crash_plan.with_crash(_known(), labels.get(NAME) or labels.get("com.docker.swarm.service.name", ""), crash)
    temporary = STATE.with_suffix(".new")
    temporary.write_text(json.dumps(known, default=asdict))
    temporary.replace(STATE)
    if kind is Kind.MEMORY:
        # The roll or timer that waits for this container may run on another node.
        with suppress(StepError):
            node_id = labels.get("com.docker.swarm.node.id", "")
            if container not in (earlier := (records.get(OUT_OF_MEMORY, node_id) or "").split()):
                records.put(OUT_OF_MEMORY, node_id, " ".join([*earlier[-20:], container]))


def ran_out_of_memory(task: Json) -> bool:
    if not (container := verdicts.container_id(task)):
        return False
    details = docker.inspect(f"/containers/{container}/json")
    return bool(details and details["State"]["OOMKilled"]) or container in (records.get(OUT_OF_MEMORY, task["NodeID"]) or "")


def settle(name: str, stack: str, moment: float | None = None) -> None:
    """On all nodes, the service's crashes until that moment, by default now, no longer count."""
    records.put(VERIFIED, name, str(moment or time.time()), stack)


def verified(name: str) -> float:
    return float(records.get(VERIFIED, name) or 0)


def since(name: str, moment: float) -> list[Crash]:
    return [crash for crash in _known().get(name, []) if crash.time > moment]


def unsettled(name: str, container: str) -> list[Crash]:
    """The crashes since the service's last release or restart, and those within its present container."""
    known, moment = _known().get(name, []), 0.0
    # Without quorum, all that are remembered count.
    with suppress(StepError):
        moment = verified(name) if known else 0
    return crash_plan.unsettled(known, time.time(), moment, [container])


def ongoing(name: str) -> list[Crash]:
    """Queries Docker only after a recent crash."""
    known, now = _known().get(name), time.time()
    if not known or now - known[-1].time > crash_plan.REMEMBERED:
        return []
    running = [container["Id"] for container in docker.find("containers/json", label=STACK)]
    # Without quorum, a crash cannot be told from one that a release has fixed.
    with suppress(StepError):
        return crash_plan.ongoing(known, now, verified(name), running)
    return []
