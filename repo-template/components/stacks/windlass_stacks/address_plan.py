"""Decides which services may still use a former address of another. No I/O."""

from .definitions import Service, Stack


def renumbered_peers(service: Service, renumbered: set[str], stacks: list[Stack]) -> list[Service]:
    """`renumbered` has the names of the Swarm services that got a new address."""
    networks = {network["name"] for network in service.compose["networks"]}
    return [
        peer
        for stack in stacks
        for peer in stack.services
        if peer is not service
        and peer.kind in ("published", "internal")
        and renumbered & {peer.swarm_name(name) for name in peer.nodes}
        and networks & {network["name"] for network in peer.compose["networks"]}
    ]


def may_need_restart(service: Service, peers: list[Service]) -> bool:
    """Only for what it depends on. Dependencies have no cycles, so no two services restart each other."""
    return service.kind == "published" and any(peer.stack == service.stack and peer.name in service.needs for peer in peers)
