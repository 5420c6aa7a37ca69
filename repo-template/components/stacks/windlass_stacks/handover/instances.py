"""Stops this node's instance of a published service and starts the next, while the other nodes serve."""

import time
from collections.abc import Callable

from windlass_lib import docker
from windlass_lib.docker import Json

from ..definitions import Service, node
from ..status import health
from ..swarm import services
from ..swarm.spec import SERVICE, STACK, is_stopped
from . import drain, standby

# Seconds. The change may be the repair of the other instances, so it does not wait for them without end.
PEER_PATIENCE = 45


def with_standby(service: Service) -> list[Json]:
    """Its containers on this node. Docker lists them without quorum too."""
    found = docker.find("containers/json", label=f"{STACK}={service.stack}")
    return [container for container in found if container["Labels"].get(SERVICE) == service.name]


def containers(service: Service) -> list[Json]:
    """Those that serve on this node."""
    found = with_standby(service)
    return [container for container in found if not standby.has(container)] or found


def _peers(service: Service) -> dict[str, Json]:
    ready = services.ready_nodes().values()
    found = {name: services.deployed(service.swarm_name(name)) for name in service.nodes if name != node().name and name in ready}
    return {name: existing for name, existing in found.items() if existing and not is_stopped(existing["Spec"])}


def _healthy_peers(service: Service, peers: dict[str, Json]) -> int:
    return sum(bool(services.running(existing)) and not health.problem(service, name) for name, existing in peers.items())


def healthy_peers(service: Service) -> int:
    return _healthy_peers(service, _peers(service))


def await_peer(service: Service) -> int:
    """Waits while this is the only healthy instance of several. Returns how many others are healthy."""
    peers = _peers(service)
    healthy = _healthy_peers(service, peers)
    if healthy or not peers or not containers(service) or health.problem(service):
        return healthy
    deadline = time.monotonic() + PEER_PATIENCE
    while not (healthy := _healthy_peers(service, peers)):
        if time.monotonic() > deadline:
            print(f"{service} has no other healthy instance, and is down while this one restarts", flush=True)
            return 0
        time.sleep(1)
    time.sleep(node().vars.notice)
    return healthy


def replace(service: Service, name: str, is_new: bool, apply: Callable[[], None]) -> None:
    """After a failure the port stays closed, so that no visitor reaches the broken instance before the rollback."""
    others = await_peer(service)
    drain.drain(containers(service), service.tcp_ports)
    apply()
    verify(service, name, is_new)
    if others == 1 and not is_new:
        # The only other instance may be next: the edges must see this one first.
        time.sleep(node().vars.notice)


def verify(service: Service, name: str, is_new: bool) -> None:
    probe = (lambda: health.problem(service, while_drained=True)) if health.sites_of(service) else None
    services.await_healthy(service, name, is_new, probe)
    drain.reopen(service.tcp_ports)
