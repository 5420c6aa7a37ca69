"""Decides which services may still use a former address of another. No I/O."""

from .definitions import Service, Stack
from .handover_plan import both_names, twin_name

# Swarm services with the addresses of their containers.
Addresses = set[tuple[str, str]]


def neighbours(service: Service, stacks: list[Stack]) -> list[Service]:
    """The lasting services that share a network with it."""
    networks = {network["name"] for network in service.compose["networks"]}
    return [
        peer
        for stack in stacks
        for peer in stack.services
        if peer != service
        and peer.kind in ("published", "internal")
        and networks & {network["name"] for network in peer.compose["networks"]}
    ]


def settled(current: Addresses, known: Addresses) -> Addresses:
    """A container that starts beside the old one may still fail, so its address counts only once it is alone."""
    names = {name for name, _ in current}
    doubled = {either for name in names if twin_name(name) in names for either in both_names(name)}
    return {entry for entry in current if entry in known or entry[0] not in doubled}


def renumbered_peers(service: Service, renumbered: set[str], stacks: list[Stack]) -> list[Service]:
    """`renumbered` has the names of the Swarm services that got a new address."""
    peers = neighbours(service, stacks)
    return [peer for peer in peers if any(renumbered & both_names(peer.swarm_name(name)) for name in peer.nodes)]


def may_need_restart(service: Service, peers: list[Service]) -> bool:
    """Only for what it depends on. Dependencies have no cycles, so no two services restart each other."""
    return service.kind == "published" and any(peer.stack == service.stack and peer.name in service.needs for peer in peers)
