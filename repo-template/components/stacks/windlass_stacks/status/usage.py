"""The task `top`: what the containers of all nodes use."""

import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from windlass_lib import docker
from windlass_lib.docker import Json

from ..builds import peers as build_peers
from ..definitions import load, node
from ..errors import StepError
from ..handover import memory
from ..handover.plan import NAME
from ..one_off import containers as one_off
from ..rendered import parse
from ..swarm.spec import SERVICE, STACK
from . import crashes, usage_plan
from .crash_plan import Kind
from .usage_plan import ContainerUsage, NodeUsage

# Docker takes two seconds to measure a container.
AT_ONCE = 32


def _swarm_name(container: Json) -> str:
    return str(container["Labels"].get(NAME) or container["Labels"].get("com.docker.swarm.service.name", ""))


def _measure_container(container: Json) -> ContainerUsage | None:
    labels, is_running = container["Labels"], container["State"] == "running"
    if not (details := docker.inspect(f"/containers/{container['Id']}/json")):
        return None
    stats = (is_running and docker.inspect(f"/containers/{container['Id']}/stats?stream=false")) or {}
    recent = crashes.unsettled(_swarm_name(container), container["Id"])
    kills = sum(crash.kind is Kind.MEMORY for crash in recent)
    return ContainerUsage(
        stack=labels.get(STACK) or labels[one_off.STACK],
        service=labels.get(SERVICE) or f"{one_off.SERVICE} {details['Name'].rpartition('_')[2]}",
        is_running=is_running,
        cpu=usage_plan.cpu_of(stats),
        cpu_limit=details["HostConfig"]["NanoCpus"] / 1e9,
        memory=usage_plan.memory_of(stats),
        memory_limit=details["HostConfig"]["Memory"],
        restarts=len(recent) - kills,
        memory_kills=kills,
    )


def measure(stack: str) -> NodeUsage:
    """For this node or another. Without a name, all stacks."""
    found = json.load(docker.request("GET", "/containers/json", {"all": 1}))
    owners = [(container, container["Labels"].get(STACK) or container["Labels"].get(one_off.STACK)) for container in found]
    wanted = [container for container, owner in owners if owner and stack in ("", owner)]
    running = [container for container in wanted if container["State"] == "running"]
    # A service that keeps crashing is between two containers most of the time.
    ended = {_swarm_name(container): container for container in reversed(wanted) if crashes.ongoing(_swarm_name(container))}
    crashing = [container for name, container in ended.items() if name not in map(_swarm_name, running)]
    with ThreadPoolExecutor(AT_ONCE) as pool:
        containers = list(filter(None, pool.map(_measure_container, [*running, *crashing])))
    listing = Path("/proc/meminfo").read_text()
    total, available = (memory.listed_bytes(listing, key) for key in ("MemTotal", "MemAvailable"))
    return NodeUsage(node().name, os.cpu_count() or 1, os.getloadavg()[0], total, available, containers)


def _query(name: str, stack: str) -> NodeUsage | None:
    try:
        if name == node().name:
            return measure(stack)
        reply = build_peers.ask(name, {"verb": "usage", "stack": stack}, lambda _text: None)
        return parse(NodeUsage, reply)
    except StepError as error:
        print(f"warning: the containers of {name} are missing: {error}\n", end="", file=sys.stderr)
        return None


def show(stack: str) -> int:
    if stack:
        load(stack)
    with ThreadPoolExecutor(len(node().members)) as pool:
        nodes = list(pool.map(lambda name: _query(name, stack), node().members))
    print(usage_plan.report(list(filter(None, nodes))))
    return 0 if all(nodes) else 1
