"""Runs a trial's proxy: an HAProxy of its own, in front of a service's two containers on this node.

It stands at the instance, so it sees the requests of all edges, whose balancing and reloads it leaves alone.
"""

import json
import socket
import time
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from windlass_lib import docker
from windlass_lib.process import attempt

from .. import port_plan, progress
from ..definitions import Service, node, sites
from ..handover.standby import SWARM_NAME
from ..rendered import Site, parse
from . import plan as trial_plan
from .plan import Policy, Relay, Setup

# windlass-trial finds the sockets here. After a reboot there is no trial.
FOLDER = Path("/run/windlass-trials")
SCRIPT = Path(__file__).with_name("budget.lua")
# Seconds in which the proxy must answer.
START = 10


@dataclass(frozen=True)
class Proxy:
    name: str
    # Swarm services.
    new: str
    old: str
    # Each published port with the proxy's.
    ports: list[tuple[int, int]]
    # The names of the sites whose requests spend its budget.
    sites: list[str]
    # Another firewall closes the proxy's ports, so only this node's edge uses it.
    is_local: bool

    @property
    def unit(self) -> str:
        """An earlier proxy of the service may still carry a WebSocket."""
        return f"windlass-trial-{self.ports[0][1]}"


def name_of(service: Service) -> str:
    return f"{service.stack}_{service.name}"


def sites_of(service: Service) -> list[Site]:
    """Those on the ports that a proxy can take over."""
    own = [site for site in sites() if site.port in service.tcp_ports]
    return [site for site in own if node().edge and all(other.is_plain for other in own if other.port == site.port)]


def running() -> list[Proxy]:
    return [found for path in FOLDER.glob("*.json") if (found := find(path.stem))]


def find(name: str) -> Proxy | None:
    try:
        return parse(Proxy, json.loads((FOLDER / f"{name}.json").read_text()))
    except FileNotFoundError:
        return None


def _host_ports(swarm_name: str) -> dict[int, int]:
    found = docker.find("containers/json", label=f"{SWARM_NAME}={swarm_name}")
    return port_plan.host_ports(found[0]) if found else {}


def _free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("", 0))
        return int(probe.getsockname()[1])


def start(service: Service, new: str, old: str, tried: dict[str, Policy]) -> Proxy | None:
    """The proxy leads to the old container until it is granted a budget. Without one, the roll judges the release alone."""
    name, served, edge = name_of(service), sites_of(service), node().edge
    of_new, of_old = _host_ports(new), _host_ports(old)
    shared = {site.port for site in served} & of_new.keys() & of_old.keys()
    if not edge or not shared:
        return None
    relays = {port: Relay(_free_port(), of_new[port], of_old[port]) for port in sorted(shared)}
    listening = [(port, relay.listen) for port, relay in relays.items()]
    proxy = Proxy(name, new, old, listening, sorted(tried), _is_input_filtered())
    FOLDER.mkdir(mode=0o700, exist_ok=True)
    has_ipv6 = Path("/proc/net/if_inet6").exists()
    setup = Setup(edge, str(FOLDER / f"{name}.sock"), str(SCRIPT), has_ipv6, relays, served, tried)
    (path := FOLDER / f"{name}.cfg").write_text(trial_plan.configuration(setup))
    restarts = ("--property=Restart=on-failure", "--property=RestartSec=100ms")
    attempt("systemd-run", "--quiet", "--collect", f"--unit={proxy.unit}", *restarts, "haproxy", "-db", "-f", path)
    deadline = time.monotonic() + START
    while not _tell(name, "trial report"):
        if time.monotonic() > deadline:
            progress.step(f"warning: {service} is not tried beside the old container; see `journalctl -u {proxy.unit}`")
            stop(proxy)
            return None
        time.sleep(0.01)
    (FOLDER / f"{name}.head").write_text(" ".join(["trial", name, *proxy.sites]) + ("\npartial\n" if proxy.is_local else "\n"))
    temporary = FOLDER / f"{name}.new"
    temporary.write_text(json.dumps(asdict(proxy)))
    temporary.replace(FOLDER / f"{name}.json")
    return proxy


def _is_input_filtered() -> bool:
    chains = attempt("sh", "-c", "nft list chains").stdout
    return trial_plan.filters_input(attempt("iptables", "-w", "-S", "INPUT").stdout.splitlines(), chains)


def _tell(name: str, line: str) -> str:
    """The reply, which is empty if the proxy gives none."""
    with suppress(OSError), socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(2)
        connection.connect(str(FOLDER / f"{name}.sock"))
        connection.sendall(f"{line}\n".encode())
        with connection.makefile() as reply:
            return reply.read()
    return ""


def grant(proxy: Proxy, budget: int | None) -> None:
    """None is no limit."""
    _tell(proxy.name, f"trial grant {'all' if budget is None else budget}")


def follow_containers(proxy: Proxy) -> bool:
    """A twin has another port after each crash. Returns whether either container runs."""
    sides = {"new": _host_ports(proxy.new), "old": _host_ports(proxy.old)}
    commands = [
        f"set server {backend}-{port}/{side} addr 127.0.0.1 port {found[port]}"
        for port, _ in proxy.ports
        for side, found in sides.items()
        for backend in trial_plan.BACKENDS
        if port in found
    ]
    _tell(proxy.name, ";".join(commands))
    return any(sides.values())


def forget(proxy: Proxy) -> None:
    """The next steering of the ports leaves it out."""
    (FOLDER / f"{proxy.name}.json").unlink(missing_ok=True)


def stop(proxy: Proxy) -> None:
    """It finishes its requests, which may take as long as a WebSocket of the new container lasts."""
    forget(proxy)
    attempt("systemctl", "kill", "--signal=USR1", proxy.unit)
    for ending in ("sock", "cfg", "head"):
        (FOLDER / f"{proxy.name}.{ending}").unlink(missing_ok=True)
