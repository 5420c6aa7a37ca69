"""Helps programs that resolve a name only once: each new container has another address, after a crash too.

Swarm's stable addresses need IPVS, which some kernels lack. So nginx is reloaded, and another program is restarted if
its site stays down.
"""

import os
import signal
import time
from contextlib import suppress

from windlass_lib import docker

from .. import lock
from ..definitions import FOLDER, Service, load_all, node
from ..errors import StepError
from ..status import health
from ..storage import guard
from ..swarm import events, processes, services
from ..swarm.spec import STACK
from . import address_plan, instances
from .address_plan import Addresses
from .sockets import Sockets

POLL = 2
# During a handover: the old container stops two seconds after its address is withdrawn.
QUICK_POLL = 0.25
# The longest wait for a reload. nginx keeps its workers if it cannot read its configuration.
RELOAD = 5
# Seconds in which a program can find the new address itself.
GRACE = 15
# After each change. Docker may list an address a moment after its DNS has it.
READINGS = 2


class Monitor:
    """Reads the addresses only after a change, because Docker logs an error for each node of each network that it lists.

    Docker has no events for another node's containers, so the names of neighbours are resolved instead.
    """

    def __init__(self) -> None:
        self._definitions: frozenset[int] | None = None
        self._networks: set[str] = set()
        # Each name with a local container that may use it.
        self._names: list[tuple[Sockets, str]] = []
        self._resolved: list[set[str]] = []
        self._readings_due = 0
        self._listed: Addresses = set()

    def read(self, has_event: bool) -> Addresses:
        definitions = _definition_times()
        if has_event or definitions != self._definitions:
            # After an error, the next call tries again.
            self._definitions = None
            self._find_names()
            self._definitions, self._readings_due = definitions, READINGS
        resolved = [sockets.resolve(name) for sockets, name in self._names]
        if resolved != self._resolved:
            self._resolved, self._readings_due = resolved, READINGS
        if self._readings_due:
            self._listed = current(self._networks) if self._networks else set()
            self._readings_due -= 1
        return self._listed

    def _find_names(self) -> None:
        stacks = load_all()
        self._networks, self._names = set(), []
        watched: list[Service] = []
        for service in (service for stack in stacks for service in stack.services if service.kind in ("published", "internal")):
            peers = address_plan.neighbours(service, stacks)
            for container in instances.containers(service)[:1] if peers else []:
                self._networks |= address_plan.networks_of([service]) & address_plan.networks_of(peers)
                names = [name for peer in peers if peer not in watched for name in address_plan.watched_names(peer, service)]
                self._names += [(Sockets(container), name) for name in names]
                watched += peers


def follow() -> None:
    monitor = Monitor()
    known: Addresses | None = None
    # By container: its service, and when it is probed.
    suspects: dict[str, tuple[Service, float]] = {}
    last_error = ""
    while True:
        is_handing_over = False
        try:
            listed = monitor.read(events.wait(0))
            settled = address_plan.settled(listed, known or set())
            is_handing_over = settled != listed
            if renumbered := {name for name, _ in settled - (known or set())}:
                found = _react(renumbered)
                # The first reading shows no change. A needless reload is harmless, but a restart is not.
                suspects |= found if known is not None else {}
            known = settled
            for container, (service, due) in list(suspects.items()):
                if time.monotonic() > due and not lock.is_held():
                    del suspects[container]
                    _restart_if_down(service, container)
        except (StepError, OSError) as error:
            if str(error) != last_error:
                print(last_error := str(error), flush=True)
        time.sleep(QUICK_POLL if is_handing_over else POLL)


def _definition_times() -> frozenset[int]:
    return frozenset(path.stat().st_ctime_ns for pattern in ("*/stack.json", "*/services") for path in FOLDER.glob(pattern))


def current(networks: set[str]) -> Addresses:
    """Swarm services with their addresses in these networks, as this node's DNS has them. Reading them causes no traffic."""
    members = {
        net["NetworkID"]: member
        for member in docker.find("containers/json", label=STACK)
        for name, net in member["NetworkSettings"]["Networks"].items()
        if name in networks
    }
    found: Addresses = set()
    withdrawn: set[str] = set()
    for network in filter(None, members):
        entries = (docker.inspect(f"/networks/{network}?verbose=true") or {}).get("Services") or {}
        listed = {(name, task["EndpointIP"]) for name, entry in entries.items() for task in entry["Tasks"] or []}
        found |= listed
        # Docker lists a withdrawn address until its container has ended, which is too late for a reload.
        for name in address_plan.doubled(listed):
            withdrawn |= address_plan.withdrawn(name, found, Sockets(members[network]).resolve(name))
    return {(name, address) for name, address in found if name not in withdrawn}


def _react(renumbered: set[str]) -> dict[str, tuple[Service, float]]:
    """Reloads nginx, and returns the containers that may need a restart."""
    node.cache_clear()
    stacks, suspects = load_all(), {}
    for service in (service for stack in stacks for service in stack.services):
        peers = address_plan.renumbered_peers(service, renumbered, stacks)
        for container in instances.with_standby(service) if peers else []:
            if _reload_nginx(container["Id"]):
                print(f"reloaded nginx in {service}: {peers[0].name} has a new address", flush=True)
            elif address_plan.may_need_restart(service, peers) and container["Created"] < time.time() - 2 * POLL:
                suspects[container["Id"]] = (service, time.monotonic() + GRACE)
    return suspects


def has_proxies(candidates: list[Service]) -> bool:
    return any(_masters(container["Id"]) for service in candidates for container in instances.with_standby(service))


def reload_proxies(candidates: list[Service]) -> None:
    """Returns once the former workers accept no more connections."""
    for container in (container["Id"] for service in candidates for container in instances.with_standby(service)):
        if (former := _workers(container)) and _reload_nginx(container):
            deadline = time.monotonic() + RELOAD
            while former & _workers(container) and time.monotonic() < deadline:
                time.sleep(0.1)


def _masters(container: str) -> list[int]:
    return [pid for pid, title in processes.read(container, "cmdline") if title.startswith("nginx: master")]


def _workers(container: str) -> set[int]:
    return {pid for pid, title in processes.read(container, "cmdline") if title.rstrip("\0 ") == "nginx: worker process"}


def _reload_nginx(container: str) -> bool:
    masters = _masters(container)
    for pid in masters:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGHUP)
    return bool(masters)


def _restart_if_down(service: Service, container: str) -> None:
    # The first requests may fail on connections to the former address.
    if not all(health.problem(service) for _ in range(3)):
        return
    with lock.exclusive():
        existing = services.deployed(service.swarm_name(node().name))
        running = [task["Status"]["ContainerStatus"]["ContainerID"] for task in services.running(existing)] if existing else []
        if existing and container in running and not guard.unsaved(service, existing["Spec"]):
            print(f"restarting {service}: it has been down since a dependency got a new address", flush=True)
            services.apply(existing["Spec"], existing)
