"""Decides which rules lead a published port to a twin, whose host ports Docker has chosen. No I/O."""

import json
from collections.abc import Sequence
from dataclasses import dataclass

from windlass_lib.docker import Json

from .handover.plan import PORTS

CHAIN = "WINDLASS-PORTS"
# Connections from this address reach the port's own listener, which may be a new container that has no traffic yet.
BYPASS_SOURCE = "127.0.0.3"
HOOK = f"-p tcp --syn -m addrtype --dst-type LOCAL -j {CHAIN}"


@dataclass(frozen=True)
class Family:
    program: str
    loopback: str


IPV4, IPV6 = Family("iptables", "127.0.0.0/8"), Family("ip6tables", "::1/128")


@dataclass(frozen=True)
class Relayed:
    """A published port that leads to the proxy of a trial."""

    published: int
    listen: int
    # Only connections to the loopback address do.
    is_local: bool


def host_ports(container: Json, family: Family = IPV4) -> dict[int, int]:
    """For each published TCP port, the port on which Docker listens. Docker 20 may choose another for IPv6."""
    bound = [port for port in container["Ports"] if port["Type"] == "tcp" and "PublicPort" in port]
    by_target = {port["PrivatePort"]: port["PublicPort"] for port in bound if (":" in port["IP"]) == (family is IPV6)}
    if PORTS not in container["Labels"]:
        return {port: port for port in by_target.values()}
    return {published: by_target[target] for published, target in json.loads(container["Labels"][PORTS]) if target in by_target}


def nat_rules(listed: list[str], routes: dict[int, int], family: Family, relays: Sequence[Relayed] = ()) -> list[str]:
    """Treats each published port as Docker treats its host port. `listed` has the lines of `iptables -t nat -S`."""
    lines = [f"-A {CHAIN} -s {BYPASS_SOURCE} -j RETURN"] if family is IPV4 else []
    for relay in relays:
        source = f"-d {family.loopback} " if relay.is_local else ""
        lines.append(f"-A {CHAIN} {source}-p tcp --dport {relay.published} -j DNAT --to-destination :{relay.listen}")
    has_proxy = "-A OUTPUT -m addrtype --dst-type LOCAL -j DOCKER" not in listed
    for published, host in sorted(routes.items()):
        to_proxy = f"-p tcp --dport {published} -j DNAT --to-destination :{host}"
        if has_proxy:
            lines.append(f"-A {CHAIN} -d {family.loopback} {to_proxy}")
        # Unlike Docker's proxy, its rule lets the container see the client's address.
        for line in listed:
            if line.startswith("-A DOCKER ") and f" -m tcp --dport {host} " in line:
                lines.append(line.replace("DOCKER", CHAIN, 1).replace(f"--dport {host} ", f"--dport {published} "))
        lines.append(f"-A {CHAIN} {to_proxy}")
    return _table("nat", listed, lines, ["PREROUTING", "OUTPUT"])


def mangle_rules(listed: list[str], hidden: set[int]) -> list[str]:
    """No firewall knows the ports that Docker chose, so they are closed here."""
    return _table(
        "mangle", listed, [f"-A {CHAIN} ! -i lo -p tcp --dport {port} -j DROP" for port in sorted(hidden)], ["PREROUTING"]
    )


def _table(name: str, listed: list[str], lines: list[str], hooks: list[str]) -> list[str]:
    hooked = {line.split()[1] for line in listed if line.endswith(f"-j {CHAIN}")}
    return [f"*{name}", f":{CHAIN} - [0:0]", *lines, *(f"-I {hook} {HOOK}" for hook in hooks if hook not in hooked), "COMMIT"]
