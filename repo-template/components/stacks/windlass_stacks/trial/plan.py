"""Decides which containers are kept and tried, and writes the configuration of a trial's proxy. No I/O."""

from dataclasses import dataclass, field

from windlass_lib.docker import Json

from ..definitions import Service, Stack
from ..handover.plan import published_ports
from ..port_plan import BYPASS_SOURCE
from ..rendered import Edge, Site
from ..swarm.spec import container_of

# Each of a port's two backends has the servers `new` and `old`.
BACKENDS = ("pages", "scripts")
SCRIPT_ENDINGS = ".js .mjs .css .map .wasm .json .woff .woff2 .ttf .svg .png .jpg .jpeg .gif .webp .avif .ico"
# Bytes. The edge collects a shorter body before it sends the request.
UPLOAD = 16384
# Requests a second up to which each has its own connections: only then does HAProxy report an answer that is lost, which
# otherwise counts as hanging. At a higher rate, closed connections would fill the kernel's tables.
CLOSING_RATE = 300


@dataclass(frozen=True)
class Policy:
    """`traffic` of a site."""

    # In percent.
    tolerance: int
    ignore: list[str]


@dataclass(frozen=True)
class Order:
    """What a roll says in $WINDLASS_TRIAL. That roll also ends the trials."""

    # The failures that a new container may have until the worker grants more.
    budget: int
    # The sites whose visitors may fail the roll.
    sites: dict[str, Policy] = field(default_factory=dict)
    # The nodes that may start their containers before their turns.
    later: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Relay:
    """The proxy's port for one published port, and those of the two containers."""

    listen: int
    new: int
    old: int


def can_keep(service: Service, stack: Stack, old: Json, new: Json) -> bool:
    """Whether the old container stays until the roll has ended."""
    # It would go on answering half of that service's calls, and hide the new one's failures.
    is_called = any(other.kind == "published" and service.name in other.needs for other in stack.services)
    # The guards of storage expect one set of mounts, and a port may be on its way to another service.
    has_same_mounts = container_of(old).get("Mounts", []) == container_of(new).get("Mounts", [])
    return service.kind == "published" and not is_called and has_same_mounts and published_ports(old) == published_ports(new)


def tried_sites(service: Service, stack: Stack, sites: list[Site], order: Order) -> dict[str, Policy]:
    """Both versions of a proxy lead to the same application, so comparing them would excuse its failures."""
    if not service.is_main and any(other.is_main and other.kind == "internal" for other in stack.services):
        return {}
    return {site.name: order.sites[site.name] for site in sites if site.name in order.sites}


def may_migrate_itself(service: Service, stack: Stack) -> bool:
    """Whether its first new container must start alone. A database needs storage or a password."""
    has_job = any(other.kind == "job" and not other.is_late for other in stack.active)
    return not has_job and (bool(service.secrets) or any(other.has_data for other in stack.services))


def filters_input(iptables_input: list[str], nft_chains: str) -> bool:
    """Whether another firewall may drop what other nodes send to the proxy's port. Docker's ports pass by it."""
    is_ours = ("-P INPUT ACCEPT", "-j WINDLASS-", "-j f2b-")
    tables = [table for table in nft_chains.split("table ") if "hook input" in table]
    is_foreign = any(
        not table.startswith(("ip filter", "ip6 filter", "ip nat", "ip6 nat", "ip mangle", "ip6 mangle")) for table in tables
    )
    return is_foreign or any(not any(word in line for word in is_ours) for line in iptables_input)


@dataclass(frozen=True)
class Setup:
    edge: Edge
    # The paths of the admin socket and of budget.lua.
    socket: str
    script: str
    has_ipv6: bool
    # By published port.
    relays: dict[int, Relay]
    sites: list[Site]
    tried: dict[str, Policy]


def configuration(setup: Setup) -> str:
    lines = _common(setup)
    for port, relay in sorted(setup.relays.items()):
        lines += _frontend(port, relay, setup)
        for backend, lost in zip(BACKENDS, ("", " 404"), strict=True):
            lines += [f"backend {backend}-{port}", f"    retry-on conn-failure empty-response{lost}"]
            lines.append("    use-server %[var(txn.side)] if TRUE")
            lines += [f"    server {side} 127.0.0.1:{at}" for side, at in (("new", relay.new), ("old", relay.old))]
    return "\n".join([*lines, ""])


def _common(setup: Setup) -> list[str]:
    page = f'content-type "text/html; charset=utf-8" file {setup.edge.error_page} hdr Retry-After 30 hdr Cache-Control no-store'
    return [
        "global",
        "    user haproxy",
        "    group haproxy",
        "    chroot /var/lib/haproxy",
        # Each request takes the lock of Lua, so more threads would gain nothing.
        "    nbthread 1",
        f"    maxconn {setup.edge.connections}",
        # Connections may still be on their way when the port is led elsewhere.
        "    grace 2s",
        f"    stats socket {setup.socket} mode 600 level admin",
        f"    tune.bufsize {setup.edge.buffer_size}",
        "    tune.http.maxhdr 1000",
        ".if version_atleast(3.2)",
        "    tune.lua.bool-sample-conversion normal",
        ".endif",
        f"    lua-load {setup.script}",
        # Only the log runs after a request that has had no answer. Nobody reads it.
        "ring nowhere",
        "    format raw",
        "defaults",
        "    mode http",
        "    log ring@nowhere local0",
        "    log-format %[lua.finish]",
        "    option idle-close-on-response",
        "    default-server pool-purge-delay 100ms",
        # The edge decides how long a request may take.
        "    option abortonclose",
        *(f"    timeout {what} 24d" for what in ("client", "server")),
        "    timeout connect 5s",
        "    timeout http-request 10s",
        "    retries 1",
        "    option redispatch 1",
        f"    source {BYPASS_SOURCE}",
        *(f"    http-error status {status} {page}" for status in (502, 503)),
    ]


def _frontend(port: int, relay: Relay, setup: Setup) -> list[str]:
    requests = [
        "set-var(txn.path) path",
        "set-var(txn.path) req.hdr(x-forwarded-prefix),concat(,txn.path)",
        *_site_rules([site for site in setup.sites if site.port == port], setup.tried),
        "set-var(txn.is_probe) int(1) if { req.fhdr(user-agent) -m sub windlass }",
        # Whatever comes through the edge has that header.
        "set-var(txn.is_check) int(1) if { req.fhdr(user-agent) -m str haproxy-check } !{ req.hdr(x-forwarded-for) -m found }",
        f"set-var(txn.is_upload) int(1) if {{ req.hdr_val(content-length) gt {UPLOAD} }} || chunked",
        "set-var(txn.is_script) int(1) if METH_GET { path_end -i " + SCRIPT_ENDINGS + " } !probe",
        # As at the edge, only a GET without a body is repeated. A probe must meet the container that it asks for.
        "disable-l7-retry if !METH_GET || chunked || probe || sized || upgrade",
        f"set-var(txn.closes) int(1) if {{ fe_req_rate lt {CLOSING_RATE} }} !upgrade",
        "set-header Connection close if closes",
        "lua.choose",
    ]
    answers = ["set-var(txn.status) status", "set-var(txn.server) srv_name", "set-var(txn.finished) lua.finish"]
    answers.append("set-header Connection close if closes")
    return [
        f"frontend port-{port}",
        f"    bind 0.0.0.0:{relay.listen}",
        *([f"    bind [::]:{relay.listen} v6only"] if setup.has_ipv6 else []),
        "    acl chunked req.hdr(transfer-encoding) -m found",
        "    acl sized req.hdr_val(content-length) gt 0",
        "    acl upgrade req.hdr(upgrade) -m found",
        "    acl closes var(txn.closes) -m found",
        "    acl probe var(txn.is_probe) -m found",
        *(f"    http-request {rule}" for rule in requests),
        "    http-response set-var(txn.is_answered) int(1)",
        *(f"    http-after-response {rule}" for rule in answers),
        f"    use_backend scripts-{port} if {{ var(txn.is_script) -m found }}",
        f"    default_backend pages-{port}",
    ]


def _site_rules(sites: list[Site], tried: dict[str, Policy]) -> list[str]:
    """They leave `txn.site` only to the requests that count. The last rule that matches decides."""
    rules = [f"set-var(txn.site) str({sites[0].name})"]
    for site in (
        sorted(sites, key=lambda site: (bool(site.paths), not any("*" in host for host in site.hosts))) if sites[1:] else []
    ):
        for host in site.hosts:
            match = f"-m end {host[1:]}" if host.startswith("*") else f"-m str {host}"
            rules.append(f"set-var(txn.site) str({site.name}) if {{ req.hdr(host),host_only,lower {match} }}{_below(site.paths)}")
    for site in sites:
        is_site = f"if {{ var(txn.site) -m str {site.name} }}"
        if policy := tried.get(site.name):
            # In thousandths. A route then stays in debt well below its tolerance, and the worker decides.
            rules.append(f"set-var(txn.credit) int({5 * policy.tolerance}) {is_site}")
        if not policy or policy.ignore:
            rules.append(f"unset-var(txn.site) {is_site}{_below(policy.ignore if policy else [])}")
    return rules


def _below(paths: list[str]) -> str:
    return " { var(txn.path),concat(/) -i -m beg " + " ".join(f"{path}/" for path in paths) + " }" if paths else ""
