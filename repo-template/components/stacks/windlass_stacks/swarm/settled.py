"""Tells dns-failover whether Swarm has finished with a node that was away.

Swarm gives up the tasks of a node that is silent for 15 seconds. Their containers run on, and are stopped without a
drain when the node reaches a leader again, which can be a minute after its return.
"""

import socketserver
from contextlib import suppress
from pathlib import Path

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json

from ..definitions import node

SOCKET = Path("/run/windlass-stacks.settled")


def is_settled(member: Json, given_up: list[Json]) -> bool:
    return member["Status"]["State"] == "ready" and all(task["Status"]["State"] != "running" for task in given_up)


def _ask_swarm() -> bool:
    with suppress(DockerError):
        for member in docker.find("nodes", label=f"windlass.node={node().name}"):
            if is_settled(member, docker.find("tasks", node=member["ID"], **{"desired-state": "shutdown"})):
                return True
    return False


class _Handler(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        with suppress(OSError):
            self.request.sendall(b"yes" if _ask_swarm() else b"no")


def serve() -> None:
    SOCKET.unlink(missing_ok=True)
    with socketserver.UnixStreamServer(str(SOCKET), _Handler) as server:
        # The name server's user has no access to Docker.
        SOCKET.chmod(0o666)
        while True:
            server.handle_request()
