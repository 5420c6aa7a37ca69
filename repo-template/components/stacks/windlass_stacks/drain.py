"""Takes an instance out of service without failing a request.

A refused connection makes every edge retry on the next node, whatever the method. Stopping the container is not enough:
Swarm disconnects it before it can finish its requests.
"""

import subprocess
import time
from collections.abc import Callable, Iterable

from . import docker, drain_plan
from .definitions import node
from .docker import Json
from .errors import StepError
from .health import PROBE_SOURCE


def close(ports: Iterable[int]) -> None:
    _change(lambda closed: closed | {*ports})


def reopen(ports: Iterable[int] | None = None) -> None:
    """By default all."""
    _change(lambda closed: set() if ports is None else closed - {*ports})


def _change(wanted: Callable[[set[int]], set[int]]) -> None:
    for program, exempt_source in (("iptables", PROBE_SOURCE), ("ip6tables", None)):
        listed = subprocess.run([program, "-w", "-S"], capture_output=True, text=True, check=False).stdout.splitlines()
        rules = drain_plan.rules(listed, wanted(drain_plan.closed_ports(listed)), exempt_source)
        if not rules:
            continue
        loaded = subprocess.run(
            [f"{program}-restore", "-w", "--noflush"], input=rules, capture_output=True, text=True, check=False
        )
        if loaded.returncode:
            raise StepError(f"{program} refuses the rules that drain a port: {loaded.stderr.strip()}")


def drain(containers: list[Json], also: Iterable[int] = ()) -> None:
    """Refuses new connections to the containers' ports, and `also` to those; waits for the requests under way."""
    close({*also, *(port["PublicPort"] for container in containers for port in _ports(container))})
    began = time.monotonic()
    listeners = [_listener(container) for container in containers if _ports(container)]
    clear = 0
    while clear < 2 and time.monotonic() - began < node()["vars"]["drain"]:
        connections = [connection for listener in listeners for connection in _connections(listener)]
        edges_know = time.monotonic() - began >= node()["vars"]["notice"]
        clear = clear + 1 if drain_plan.is_clear(connections, edges_know) else 0
        time.sleep(0.1)


def _ports(container: Json) -> list[Json]:
    return [port for port in container["Ports"] if port["Type"] == "tcp" and "PublicPort" in port]


def _listener(container: Json) -> list[str]:
    """The command that lists connections to its published ports. Those of other containers, over the overlay, are left out."""
    details = docker.call("GET", f"/containers/{container['Id']}/json")
    ports = " or ".join(f"sport = :{port['PrivatePort']}" for port in _ports(container))
    overlays = "".join(
        f" and not src {net['IPAddress']}" for net in details["NetworkSettings"]["Networks"].values() if net["IPAddress"]
    )
    return [
        "nsenter",
        f"--net=/proc/{details['State']['Pid']}/ns/net",
        "ss",
        "-HOtni",
        "state",
        "established",
        f"( {ports} ){overlays}",
    ]


def _connections(listener: list[str]) -> list[str]:
    return subprocess.run(listener, capture_output=True, text=True, check=False).stdout.splitlines()
