"""Judges a new container while the old one serves, and keeps other containers away from it until then."""

import time

from windlass_lib.docker import Json

from .. import port_plan
from ..definitions import Service, node
from ..status import health
from ..swarm import events, services, verdicts
from . import memory, plan as handover_plan
from .memory import NoRoom
from .sockets import Sockets

# Seconds for which a container with a health check must also open the old ports: a check may only look for a process.
PORTS_AWAITED = 30


class Startup:
    def __init__(self, service: Service, old: Json, new: Json, has_neighbours: bool) -> None:
        self._service, self._new, self._has_neighbours = service, new, has_neighbours
        self._has_site = bool(health.sites_of(service))
        compared = [] if self._has_site else services.containers(old)
        self._old_ports = {port for container in compared for port in Sockets(container).listening()}
        self._began = time.monotonic()
        self._containers: list[Json] = []
        self._sockets: dict[str, Sockets] = {}

    def await_healthy(self) -> None:
        probe = self._site_problem if self._has_site else self._port_problem
        services.await_tasks(self._service, self._new, False, services.Watch(probe, self._has_site, self._observe))

    def becomes_healthy(self) -> bool:
        """For an early start. It keeps no log, because this node does not know the release's secrets yet."""
        deadline = self._began + node().vars.deadline
        while time.monotonic() < deadline and not any(map(verdicts.has_ended, tasks := services.tasks(self._new))):
            self._observe(tasks)
            if any(map(verdicts.is_up, tasks)) and not (self._site_problem() if self._has_site else self._port_problem()):
                for sockets in self._sockets.values():
                    sockets.admit_containers()
                return True
            events.wait(services.poll_interval(self._began))
        return False

    def release(self) -> None:
        for container in self._containers:
            memory.set_expendable(container, False)
            self._sockets[container["Id"]].admit_containers()

    def _observe(self, tasks: list[Json]) -> None:
        if any(
            task["Status"]["State"] == "pending" and "insufficient resources" in task["Status"].get("Err", "") for task in tasks
        ):
            raise NoRoom(self._service, "no node can reserve its memory and processors twice")
        self._containers = services.containers(self._new)
        for container in self._containers:
            if container["Id"] not in self._sockets:
                self._sockets[container["Id"]] = sockets = Sockets(container)
                # With a health check, Swarm itself withholds the address.
                if self._has_neighbours and not _has_health_check(container):
                    sockets.refuse_containers()
                memory.set_expendable(container, True)

    def _site_problem(self) -> str | None:
        if not self._containers:
            return "has no container"
        return health.problem(self._service, host_ports=port_plan.host_ports(self._containers[0]))

    def _port_problem(self) -> str | None:
        targets = {port.target for port in self._service.compose.ports}
        for container in self._containers if self._old_ports else []:
            is_checked = _has_health_check(container)
            if is_checked and time.monotonic() - self._began > min(PORTS_AWAITED, node().vars.deadline / 2):
                continue
            if awaited := handover_plan.awaited_ports(self._old_ports, self._sockets[container["Id"]].accepting(), targets):
                advice = "" if is_checked else " (if intended, give it a `healthcheck` or `order: stop-first`)"
                return f"accepts no connection on port {min(awaited)}, unlike before{advice}"
        return None


def _has_health_check(container: Json) -> bool:
    return "health" in container["Status"]
