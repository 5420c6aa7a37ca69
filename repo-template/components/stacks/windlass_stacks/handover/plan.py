"""Decides whether a new container starts beside the old one, and under which name. No I/O.

Swarm's own `start-first` cannot share a host port, waits for no site's health path, and drains nothing. So a service
alternates between two Swarm services: one under its usual name, and its twin.
"""

import copy
import hashlib
import json
from dataclasses import dataclass
from enum import Enum, auto

from windlass_lib.docker import Json

from ..definitions import Service
from ..rendered import Resources
from ..swarm.spec import SERVICE, STACK, container_of

# Labels of a twin's containers: the usual name, and pairs of a published port and its target.
NAME, PORTS = "windlass.name", "windlass.ports"
# Swarm allows 63 characters.
COMMON_LENGTH = 56
# Bytes that stay available to the node's other programs.
SPARE_MEMORY = 64 << 20


def twin_name(name: str) -> str:
    """A fixed suffix could be the name of another service or node."""
    return f"{name[:COMMON_LENGTH]}-{hashlib.sha256(name.encode()).hexdigest()[:6]}"


def both_names(name: str) -> set[str]:
    return {name, twin_name(name)}


def active_first(name: str, deployed: list[Json], standby: str) -> list[Json]:
    """Only the node that switches knows `standby`. To the others, the older service is active until it is removed."""
    pair = [existing for existing in deployed if existing["Spec"]["Name"] in both_names(name)]
    return sorted(pair, key=lambda existing: (existing["Spec"]["Name"] == standby, existing["CreatedAt"]))


def successor(wanted: Json, active_name: str) -> Json:
    """The specification under the name that is free. Docker chooses a twin's host ports."""
    name = wanted["Name"]
    if active_name != name:
        return wanted
    twin: Json = copy.deepcopy(wanted) | {"Name": twin_name(name)}
    ports = [(port.pop("PublishedPort"), port["TargetPort"]) for port in twin["EndpointSpec"]["Ports"]]
    container_of(twin)["Labels"] |= {NAME: name, PORTS: json.dumps(ports)}
    for network in twin["TaskTemplate"]["Networks"]:
        network["Aliases"] = sorted({*network["Aliases"], name})
    return twin


def published_ports(spec: Json) -> set[int]:
    bound = {port["PublishedPort"] for port in spec.get("EndpointSpec", {}).get("Ports", []) if "PublishedPort" in port}
    return bound | {published for published, _ in json.loads(container_of(spec).get("Labels", {}).get(PORTS, "[]"))}


def added_ports(service: Service, old: Json) -> set[int]:
    """The published ports that the deployed specification lacks."""
    return service.tcp_ports - published_ports(old)


def can_run_twice(service: Service, is_planned_for_here: bool) -> bool:
    if not service.starts_first or service.engine:
        return False
    if service.kind == "published":
        return is_planned_for_here
    # Swarm replaces replicas on several nodes one at a time, while the others serve.
    return len(service.nodes) == 1 or (service.compose.replicas == 1 and not service.compose.is_global)


def may_stop_later(service: Service, is_released: bool, has_closed_ports: bool) -> bool:
    """Whether the roll goes on while the drained container stops: during later turns, or during the soak."""
    if has_closed_ports:
        return False
    if len(service.nodes) > 1:
        return service.kind == "published"
    # A failed release's image can only be removed afterwards, and a restore or move expects no writer in a volume.
    return is_released and not service.local_data


def removed(of: list[Service], containers: list[Json], deployed: list[Json]) -> list[Json]:
    """The containers of these services that outlive their Swarm service."""
    names, ids = {(service.stack, service.name) for service in of}, {existing["ID"] for existing in deployed}
    own = [container for container in containers if (container["Labels"][STACK], container["Labels"].get(SERVICE)) in names]
    return [container for container in own if container["Labels"].get("com.docker.swarm.service.id") not in ids]


@dataclass(frozen=True)
class Usage:
    """Of a service's containers on one node, in bytes."""

    used: list[int]
    available: int
    is_listening: bool


def needed_memory(service: Service, used: list[int]) -> int:
    """`used` has the bytes of each old container, which are the best guess for a new one."""
    each = max(*used, service.compose.reservations.memory or 0)
    each = min(each, service.compose.limits.memory or each)
    count = service.compose.replicas if service.kind == "internal" else 1
    return int(each * count + SPARE_MEMORY)


def has_ample_room(service: Service, usage: Usage | None) -> bool:
    """Whether a second container can start while others are still stopping. Swarm may count their reservations."""
    if not usage or not usage.used or service.compose.reservations != Resources():
        return False
    return 2 * needed_memory(service, usage.used) <= usage.available


def can_afford(spares: list[Usage]) -> bool:
    """Whether these containers may stay although another starts, whose needs are unknown."""
    return all(4 * sum(size for spare in spares for size in spare.used) + SPARE_MEMORY <= usage.available for usage in spares)


@dataclass(frozen=True)
class Shortage:
    """The circumstances in which there is no room for a second container."""

    is_rollback: bool
    is_serving: bool
    healthy_peers: int


class Remedy(Enum):
    STOP_FIRST = auto()
    REFUSE = auto()


def remedy(shortage: Shortage) -> Remedy:
    causes_outage = shortage.is_serving and not shortage.healthy_peers
    return Remedy.REFUSE if causes_outage and not shortage.is_rollback else Remedy.STOP_FIRST


def awaited_ports(old: set[int], new: set[int], targets: set[int]) -> set[int]:
    """From the ports on which the containers listen. Only published targets must stay: a release may change any other."""
    return (old & targets) - new if new else old
