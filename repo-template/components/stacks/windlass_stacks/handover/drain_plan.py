"""Decides which firewall rules drain a port, and when its requests have ended. No I/O."""

import re

CHAIN = "WINDLASS-DRAIN"
# Docker's proxy takes connections to the loopback address; others are rewritten to the container's.
HOOKS = {"INPUT": [], "DOCKER-USER": ["-m", "conntrack", "--ctstate", "DNAT"], "OUTPUT": ["-m", "conntrack", "--ctstate", "DNAT"]}
# Milliseconds of silence after a response from which a connection counts as idle.
IDLE = 2000


def closed_ports(listed: list[str]) -> set[int]:
    """From the lines of `iptables -S`."""
    return {int(found[1]) for line in listed if (found := re.match(rf"-A {CHAIN} .*--ctorigdstport (\d+)", line))}


def rules(listed: list[str], ports: set[int], exempt_source: str | None) -> str | None:
    """The input of `iptables-restore` that leaves exactly these ports closed, or None if there is nothing to change."""
    chains = {line.split()[1] for line in listed if line.startswith(("-N", "-P"))}
    if not chains or ports == closed_ports(listed):
        return None
    lines = ["*filter", f":{CHAIN} - [0:0]"]
    if exempt_source:
        lines.append(f"-A {CHAIN} -s {exempt_source} -j RETURN")
    for port in sorted(ports):
        lines.append(f"-A {CHAIN} -p tcp -m conntrack --ctorigdstport {port} -j REJECT --reject-with tcp-reset")
    hooked = {line.split()[1] for line in listed if line.endswith(f"-j {CHAIN}")}
    for chain, match in HOOKS.items():
        if chain in chains and chain not in hooked:
            lines.append(" ".join(["-I", chain, "-p tcp --syn", *match, "-j", CHAIN]))
    return "\n".join([*lines, "COMMIT\n"])


def is_clear(connections: list[str], edges_know: bool) -> bool:
    """An edge reuses an idle connection until its health check has failed."""
    if not connections:
        return True
    return edges_know and not any(map(is_busy, connections))


def is_busy(connection: str) -> bool:
    """Of a line of `ss`: data is queued, the client spoke last, or the server spoke just now."""
    since = {name: int(value) for name, value in re.findall(r"\b(lastsnd|lastrcv):(\d+)", connection)}
    sent, received = since.get("lastsnd", 0), since.get("lastrcv", 0)
    # A new connection's first request can arrive within the same tick as its handshake.
    is_unanswered = "bytes_received:" in connection and "bytes_sent:" not in connection
    return connection.split()[:2] != ["0", "0"] or received < sent or sent < IDLE or is_unanswered
