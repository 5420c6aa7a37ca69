"""Decides which addresses a name server hands out, and writes them as records. No I/O."""

import re
from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass
from ipaddress import ip_address

# So many probes in a row must contradict an address's state to change it.
PROBES_TO_CHANGE = 3
# After a pause of so many seconds, the other nodes have given this one up.
FROZEN = 15
POLICY_ZONE = "policy.invalid"
# The TXT record in which a name server publishes its own node's readiness.
READINESS = "_ready"
MESH = "mesh"
SHARED = "shared"
SWARM = "swarm"

# Whether each of a node's checks passes: MESH, SHARED, SWARM and each database engine. An unknown one is missing.
Readiness = Mapping[str, bool]


@dataclass(frozen=True)
class Address:
    node: str
    public: str
    probed: str

    @property
    def kind(self) -> str:
        return "AAAA" if ":" in self.public else "A"


@dataclass(frozen=True)
class DatabaseSite:
    name: str
    hosts: list[str]
    engine: str
    proxy: str


@dataclass(frozen=True)
class Site:
    """A name in the failover zone, with the nodes that run its instances and the checks that these need."""

    name: str
    hosts: list[str]
    nodes: list[str]
    needs: list[str]


@dataclass(frozen=True)
class RecordSet:
    """A or AAAA records in one of the repository's zones. Only a site's host in an unsigned zone may follow the edges."""

    name: str
    addresses: list[str]
    may_follow: bool


@dataclass(frozen=True)
class Names:
    """The content of names.json, whose digest is `release`."""

    release: str
    domain: str
    ttl: int
    node: str
    listen: str
    servers: list[str]
    edges: list[Address]
    database_sites: list[DatabaseSite]
    has_zones: bool
    records: list[RecordSet]
    # The other edges' addresses in the mesh.
    mesh_peers: dict[str, str]
    # The other edges that have a name server, and so publish their readiness.
    reporters: list[str]
    # The database engines that this node has a proxy for, and that a site needs.
    engines: list[str]
    sites: list[Site]
    # The other edges whose proxy answers a challenge, each with the name that it gives.
    provers: dict[str, str]
    # Empty unless this node has one that a site needs.
    shared_folder: str


@dataclass(frozen=True)
class Health:
    is_up: bool
    contradictions: int = 0


def after_probe(before: Health | None, has_answered: bool) -> Health:
    """An address's new state. The first probe counts at once, so that a restart does not publish a dead edge again."""
    if before is None or before.is_up == has_answered or before.contradictions + 1 >= PROBES_TO_CHANGE:
        return Health(has_answered)
    return Health(before.is_up, before.contradictions + 1)


def after_round(before: Mapping[str, Health], results: Readiness, pause: float) -> dict[str, Health]:
    """The new states of this node's checks. After a freeze, each must pass anew."""
    known = dict.fromkeys(before, Health(False)) if pause > FROZEN else before
    return {check: after_probe(known.get(check), passes) for check, passes in results.items()}


def swarm_without_asking(checks: Mapping[str, Health], is_connected: bool) -> bool | None:
    """The result of the check SWARM. After a break only Swarm can tell, until the check passes again."""
    if not is_connected:
        return False
    return True if checks.get(SWARM) == Health(True) else None


def usable(names: Names, up: Set[Address], foreign: Set[Address]) -> list[Address]:
    """The addresses to hand out. If no edge is up, all but the foreign ones: a doubtful answer is better than none."""
    candidates = [it for it in names.edges if it not in foreign]
    alive = {address.node for address in up}
    # If no other node answers over IPv6 (or IPv4), the fault may be this node's own.
    proven = {address.kind for address in up if address.node != names.node}
    unproven = {it for it in names.edges if it.node in alive and it.node != names.node and it.kind not in proven}
    return [it for it in candidates if it in up or it in unproven] or candidates


def unreachable_majority(names: Names, up: Set[Address]) -> list[Address]:
    """The addresses of the unreachable edges if those are more than half; otherwise empty.

    A minority cannot tell whether it is cut off or the others are dead. So it sends away only the visitors of stranded
    sites, whose database does not answer here.
    """
    nodes = {address.node for address in names.edges}
    absent = nodes - {address.node for address in up}
    return [it for it in names.edges if it.node in absent] if 2 * len(absent) > len(nodes) else []


def ready_nodes(checks: Sequence[str], nodes: Set[str], reports: Mapping[str, Readiness]) -> Set[str]:
    """Omits the nodes that fail a check, if another passes it. Otherwise the fault may be shared, and all stay."""
    for check in checks:
        results = {node: reports.get(node, {}).get(check) for node in nodes}
        if any(results.values()):
            nodes = {node for node, result in results.items() if result is not False}
    return nodes


def passing(checks: Sequence[str], addresses: list[Address], reports: Mapping[str, Readiness]) -> list[Address]:
    ready = ready_nodes(checks, {it.node for it in addresses}, reports)
    return [it for it in addresses if it.node in ready]


def agent_answer(question: str, reports: Mapping[str, Readiness]) -> str:
    """Whether HAProxy may use an instance. It asks with the instance's node, all the site's nodes, and the checks."""
    match question.split():
        case [node, nodes, checks] if node not in ready_nodes(checks.split(","), {*nodes.split(",")}, reports):
            return "down #its node is not ready"
    return "up"


def ready_for(site: Site, addresses: list[Address], reports: Mapping[str, Readiness]) -> list[Address]:
    """The addresses for a site. A node that is cut off stays if only it reaches the site's instances or its database."""
    connected = {it.node for it in passing([MESH], addresses, reports)}
    cut_off = {it.node for it in addresses} - connected
    if site.nodes and cut_off.issuperset(site.nodes):
        addresses = [it for it in addresses if it.node in site.nodes]
    return passing([*site.needs, MESH], addresses, reports)


def readiness_text(readiness: Readiness) -> str:
    return " ".join(f"{check}={'up' if passes else 'down'}" for check, passes in sorted(readiness.items()))


def parse_readiness(text: str) -> Readiness:
    return {check: state == "up" for check, state in re.findall(r"([a-z]+)=(up|down)", text)}


def zones(
    names: Names, up: Set[Address], foreign: Set[Address], stranded: Sequence[DatabaseSite], reports: Mapping[str, Readiness]
) -> Mapping[str, list[str]]:
    """The records of each zone, without SOA and NS. `foreign` addresses gave a wrong proof."""
    alive = usable(names, up, foreign)
    usual = passing([MESH], alive, reports)
    by_site = {site.name: ready_for(site, alive, reports) for site in names.sites}
    elsewhere = [it for it in unreachable_majority(names, up) if it not in foreign]
    by_site |= {site.name: elsewhere for site in stranded if elsewhere}
    # With a wildcard, a name server that has missed a roll answers for a new site too.
    answers = {"*": usual} | {name: addresses for name, addresses in by_site.items() if addresses != usual}
    records = [f"{owner} {it.kind} {it.public}" for owner, addresses in answers.items() for it in addresses]
    readiness = f'{READINESS} TXT "{readiness_text(reports.get(names.node, {}))}"'
    found = {names.domain: ['@ TXT "windlass"', f'_release TXT "{names.release}"', readiness, *records]}
    if names.has_zones:
        following = following_hosts(names)
        is_stranded = elsewhere and any(following.intersection(site.hosts) for site in stranded)
        shared = common([by_site[site.name] for site in names.sites if following.intersection(site.hosts)] or [usual])
        found[POLICY_ZONE] = policy(names, following, elsewhere if is_stranded else shared or alive)
    return found


def common(answers: Sequence[list[Address]]) -> list[Address]:
    """The addresses that are in every answer. One policy serves all following hosts."""
    return [it for it in answers[0] if all(it in answer for answer in answers)]


def following_hosts(names: Names) -> set[str]:
    """The hosts that cannot be aliases, such as a bare domain, and have exactly the edges' addresses."""
    addresses: dict[str, set[str]] = {}
    for records in names.records:
        if records.may_follow:
            addresses.setdefault(records.name, set()).update(records.addresses)
    edges = {it.public for it in names.edges}
    return {name for name, own in addresses.items() if own == edges}


def policy(names: Names, following: Set[str], answer: Sequence[Address]) -> list[str]:
    """A response policy (RPZ) that replaces the following hosts' addresses in answers, and leaves their zones untouched.

    A rule for a name would hide its MX and TXT records too. So the rules match the edges' addresses, and exempt other names.
    """
    if not following:
        return []
    edges = {it.public for it in names.edges}
    exempt = {it.name for it in names.records if edges.intersection(it.addresses)} - set(following)
    lines = [f"{name} CNAME rpz-passthru." for name in [f"*.{names.domain}", *sorted(exempt)]]
    return lines + [f"{trigger(edge)} {it.kind} {it.public}" for edge in sorted(edges) for it in answer]


def trigger(text: str) -> str:
    """The owner name of a policy rule that matches this address in an answer."""
    address = ip_address(text)
    parts = str(address).replace("::", ":zz:").strip(":").replace(":", ".").split(".")
    return ".".join([str(address.max_prefixlen), *reversed(parts), "rpz-ip"])


def zone_file(names: Names, serial: int, records: Sequence[str]) -> str:
    soa = f"@ SOA {names.servers[0]}. hostmaster.{names.domain.partition('.')[2]}. {serial} 3600 600 86400 {names.ttl}"
    return "\n".join([f"$TTL {names.ttl}", soa, *(f"@ 3600 NS {server}." for server in names.servers), *records, ""])
