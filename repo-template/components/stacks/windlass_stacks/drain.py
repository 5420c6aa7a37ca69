"""Takes an instance out of service without failing a request.

A refused connection makes every edge retry on the next node, whatever the method. Stopping the container is not enough:
Swarm disconnects it before it can finish its requests.
"""

import re
import subprocess
import time
from collections.abc import Callable, Iterable

from . import docker
from .definitions import node
from .docker import Json
from .errors import StepError
from .health import PROBE_SOURCE

CHAIN = "WINDLASS-DRAIN"
# Docker's proxy takes connections to the loopback address; others are rewritten to the container's.
HOOKS = {"INPUT": [], "DOCKER-USER": ["-m", "conntrack", "--ctstate", "DNAT"], "OUTPUT": ["-m", "conntrack", "--ctstate", "DNAT"]}
# Milliseconds of silence after a response from which a connection counts as idle.
IDLE = 2000


def close(ports: Iterable[int]) -> None:
    _change(lambda closed: closed | {*ports})


def reopen(ports: Iterable[int] | None = None) -> None:
    """By default all."""
    _change(lambda closed: set() if ports is None else closed - {*ports})


def _change(wanted: Callable[[set[int]], set[int]]) -> None:
    for program, exempt in (("iptables", [f"-A {CHAIN} -s {PROBE_SOURCE} -j RETURN"]), ("ip6tables", [])):
        listed = subprocess.run([program, "-w", "-S"], capture_output=True, text=True, check=False).stdout.splitlines()
        hooked = {line.split()[1] for line in listed if line.endswith(f"-j {CHAIN}")}
        chains = {line.split()[1] for line in listed if line.startswith(("-N", "-P"))}
        closed = {int(found[1]) for line in listed if (found := re.match(rf"-A {CHAIN} .*--ctorigdstport (\d+)", line))}
        ports = wanted(closed)
        if not chains or ports == closed:
            continue
        rejects = [
            f"-A {CHAIN} -p tcp -m conntrack --ctorigdstport {port} -j REJECT --reject-with tcp-reset" for port in sorted(ports)
        ]
        hooks = [
            " ".join(["-I", chain, "-p tcp --syn", *match, "-j", CHAIN])
            for chain, match in HOOKS.items()
            if chain in chains - hooked
        ]
        rules = "\n".join(["*filter", f":{CHAIN} - [0:0]", *exempt, *rejects, *hooks, "COMMIT\n"])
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
        # An edge reuses an idle connection until its health check has failed.
        edges_know = time.monotonic() - began >= node()["vars"]["notice"]
        clear = clear + 1 if not connections or (edges_know and not any(map(is_busy, connections))) else 0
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


def is_busy(connection: str) -> bool:
    """Of a line of `ss`: data is queued, the client spoke last, or the server spoke just now."""
    since = {name: int(value) for name, value in re.findall(r"\b(lastsnd|lastrcv):(\d+)", connection)}
    sent, received = since.get("lastsnd", 0), since.get("lastrcv", 0)
    return connection.split()[:2] != ["0", "0"] or received < sent or sent < IDLE
