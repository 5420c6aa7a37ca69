"""Names what closes for the running containers, and the connections that they would lose.

Standard input has the rules, whose first table filters IPv4, and lines "closes COMPONENT PORT".
"""

import subprocess
import sys
from collections.abc import Iterator
from ipaddress import ip_address, ip_network
from itertools import pairwise
from typing import NamedTuple


class Destination(NamedTuple):
    address: str
    port: int
    protocol: str


def is_dropped(rules: list[str], to: Destination, local: set[str]) -> bool:
    for rule in rules[: rules.index("COMMIT")]:
        option = dict(pairwise(rule.split()))
        ranges = [ports.split(":") for ports in option.get("--dport", option.get("--dports", "0:65535")).split(",")]
        if (
            option.get("-A") == "WINDLASS-EGRESS"
            and option.get("-m") not in ("rpfilter", "conntrack")
            and ("--dst-type" not in option or to.address in local)
            and ip_address(to.address) in ip_network(option.get("-d", "0.0.0.0/0"), strict=False)
            and option.get("-p", to.protocol) == to.protocol
            and any(int(ends[0]) <= to.port <= int(ends[-1]) for ends in ranges)
        ):
            return option["-j"] == "DROP"
    return False


def outgoing(sockets: list[list[str]], source: str) -> Iterator[Destination]:
    """From the words of `ss -Htuna`, which also lists connections that the container ended in the last minute."""
    listening = {(words[0], _endpoint(words[4])[1]) for words in sockets if words[5].endswith("*")}
    for protocol, state, _, _, near, far, *_ in sockets:
        (own_address, own_port), (address, port) = _endpoint(near), _endpoint(far)
        if own_address == source != address and (protocol, own_port) not in listening and state != "SYN-SENT":
            yield Destination(address, int(port), protocol)


def _endpoint(text: str) -> tuple[str, str]:
    address, _, port = text.rpartition(":")
    return address.strip("[]").removeprefix("::ffff:"), port


def _words(*command: str) -> list[list[str]]:
    """Empty for a container that has just ended."""
    output = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, check=False).stdout
    return [line.split() for line in output.splitlines() if line]


def _connections() -> Iterator[tuple[str, Destination]]:
    """Those of the swarm's containers that leave their overlay networks."""
    listing = "{{range $id, $c := .Containers}}{{println $id $c.IPv4Address}}{{end}}"
    for container, address in _words("docker", "network", "inspect", "--format", listing, "docker_gwbridge"):
        for pid, name in _words("docker", "container", "inspect", "--format", "{{.State.Pid}} {{.Name}}", container):
            sockets = _words("nsenter", f"--net=/proc/{pid}/ns/net", "ss", "-Htuna")
            for destination in outgoing(sockets, address.partition("/")[0]):
                yield name.lstrip("/").partition(".")[0], destination


def main() -> None:
    given = sys.stdin.read().splitlines()
    if not _words("docker", "ps", "--quiet"):
        return
    closing: dict[str, list[str]] = {}
    for _, component, port in (line.split() for line in given if line.startswith("closes ")):
        closing.setdefault(component, []).append(port.removesuffix("/tcp"))
    for component, ports in sorted(closing.items()):
        print(f"closes to containers: {component} ({', '.join(ports)})")
    local = {words[3].partition("/")[0] for words in _words("ip", "-4", "-o", "address")}
    for name, to in sorted(set(_connections())):
        if is_dropped(given, to, local):
            print(
                f"ends access to port {to.port}/{to.protocol} of {to.address}: {name} uses it (to keep it, add"
                f" {{ to: {to.address}, port: {to.port}/{to.protocol} }} to components.container-firewall.vars.allow)"
            )


if __name__ == "__main__":
    main()
