"""What dns-failover answers on vps1. tests/tests/onboarding/dns_failover.sh has the real BIND and HAProxy."""

import unittest
from dataclasses import replace

import import_paths  # noqa: F401
from windlass_dns import plan, proof_plan

# `a2` is the IPv4 address of vps2, and `b2` its IPv6 address.
ADDRESSES = {
    f"{family}{number}": plan.Address(f"vps{number}", f"{prefix}{number}", "")
    for number in (1, 2, 3)
    for family, prefix in (("a", "192.0.2."), ("b", "2001:db8::"))
}
ALL = " ".join(ADDRESSES)
PUBLIC = [it.public for it in ADDRESSES.values()]
SHOP = plan.DatabaseSite("shop", ["example.org"], "mariadb", "")
RECORDS = [
    plan.RecordSet("example.org", PUBLIC, True),
    plan.RecordSet("signed.example", PUBLIC, False),
    plan.RecordSet("pinned.example.org", PUBLIC[:1], True),
    plan.RecordSet("mail.example.org", ["198.51.100.1"], False),
]
NAMES = plan.Names(
    "", "failover.example.org", 15, "vps1", "", [], list(ADDRESSES.values()), [SHOP], True, RECORDS, {}, [], [], [], {}, ""
)


def readiness(reports: str) -> dict[str, plan.Readiness]:
    """`reports` has the readiness of vps1, vps2 and vps3, separated by `|`."""
    return {f"vps{number}": plan.parse_readiness(text) for number, text in enumerate(reports.split("|"), 1)}


def answer(
    owner: str, up: str, stranded: list[plan.DatabaseSite], names: plan.Names = NAMES, reports: str = "||", foreign: str = ""
) -> str:
    sets = [{ADDRESSES[it] for it in keys.split()} for keys in (up, foreign)]
    zones = plan.zones(names, *sets, stranded, readiness(reports))
    lines = [line for records in zones.values() for line in records]
    if not any(line.startswith(f"{owner} ") for line in lines) and "." not in owner:
        owner = "*"
    return " ".join(key for key, it in ADDRESSES.items() if f"{owner} {it.kind} {it.public}" in lines)


class Answers(unittest.TestCase):
    def test_dead_addresses_are_omitted(self) -> None:
        for case, up, expected in [
            ("all are healthy", ALL, ALL),
            ("vps3 is dead", "a1 b1 a2 b2", "a1 b1 a2 b2"),
            ("the own proxy is dead", "a2 b2 a3 b3", "a2 b2 a3 b3"),
            ("vps3 has lost IPv6", "a1 b1 a2 b2 a3", "a1 b1 a2 b2 a3"),
            ("this node has lost its IPv6 route", "a1 b1 a2 a3", ALL),
            ("this node has no IPv6, and vps3 is dead", "a1 a2", "a1 a2 b2"),
            ("this node is alone", "a1 b1", "a1 b1"),
            ("no answer is empty", "", ALL),
        ]:
            with self.subTest(case):
                self.assertEqual(answer("*", up, []), expected)
                self.assertEqual(answer("32.3.2.0.192.rpz-ip", up, []), expected)

    def test_only_a_minority_sends_visitors_of_a_stranded_site_away(self) -> None:
        pair = replace(NAMES, edges=NAMES.edges[:4])
        for names, up, expected in [(NAMES, "a1 b1", "a2 b2 a3 b3"), (NAMES, "a1 b1 a2 b2", "a1 b1 a2 b2"), (pair, "a1", "a1")]:
            self.assertEqual(answer("shop", up, [SHOP], names), expected)
            self.assertEqual(answer("*", up, [SHOP], names), up)
        self.assertEqual(answer("128.1.zz.db8.2001.rpz-ip", "a1 b1", [SHOP]), "a2 b2 a3 b3")

    def test_unready_edges_are_omitted_unless_the_fault_is_shared(self) -> None:
        sites = [
            plan.Site("shop", ["example.org"], ["vps1", "vps2", "vps3"], ["mariadb"]),
            plan.Site("pinned", [], ["vps1"], []),
        ]
        names = replace(NAMES, sites=sites, edges=NAMES.edges[::2], records=[plan.RecordSet("example.org", PUBLIC[::2], True)])
        ok, cut, neither = "mesh=up mariadb=up", "mesh=down mariadb=up", "mesh=down mariadb=down"
        no_database = "mesh=up mariadb=down"
        # The nodes that are up, and then the answers for any site, shop and pinned.
        for case, reports, up, *expected in [
            ("all are ready", [ok, ok, ok], "123", "123", "123", "123"),
            ("vps1 is cut off", [neither, ok, ok], "123", "23", "23", "1"),
            ("vps3 is cut off", [ok, ok, neither], "123", "12", "12", "12"),
            ("vps3 is cut off with the only database", [no_database, no_database, cut], "123", "12", "3", "12"),
            ("the database proxy of vps2 is dead", [ok, no_database, ok], "123", "123", "13", "123"),
            ("the database is down", [no_database] * 3, "123", "123", "123", "123"),
            ("the whole mesh is down", [neither] * 3, "123", "123", "123", "123"),
            ("the only ready edge is dead", [neither, neither, ok], "12", "12", "12", "12"),
            ("no edge responds", [neither, "", ""], "", "123", "123", "123"),
            ("all run an earlier release", ["", "", ""], "123", "123", "123", "123"),
            ("an earlier release stays", [ok, "", neither], "123", "12", "12", "12"),
            ("an earlier release proves nothing", [neither, neither, ""], "123", "123", "123", "123"),
        ]:
            with self.subTest(case):
                alive = " ".join(f"a{number}" for number in up)
                owners = ["*", "shop", "pinned", "32.1.2.0.192.rpz-ip"]
                found = [answer(owner, alive, [], names, "|".join(reports)) for owner in owners]
                self.assertEqual([it.replace("a", "").replace(" ", "") for it in found], [*expected, expected[1]])

    def test_no_fallback_lists_an_address_that_gave_a_wrong_proof(self) -> None:
        for case, owner, up, foreign, expected in [
            ("no edge responds", "*", "", "a3", "a1 b1 a2 b2 b3"),
            ("the same for a bare domain", "32.3.2.0.192.rpz-ip", "", "a3", "a1 b1 a2 b2 b3"),
            ("this node has no IPv6", "*", "a1 a2 a3", "b3", "a1 a2 b2 a3"),
            ("a minority sends its visitors away", "shop", "a1 b1", "a3 b3", "a2 b2"),
            ("it has nowhere to send them", "shop", "a1 b1", "a2 b2 a3 b3", "a1 b1"),
        ]:
            with self.subTest(case):
                self.assertEqual(answer(owner, up, [SHOP], foreign=foreign), expected)

    def test_an_edge_without_shared_volumes_serves_only_the_sites_that_have_none(self) -> None:
        nodes = ["vps1", "vps2", "vps3"]
        sites = [plan.Site("album", [], nodes, ["shared"]), plan.Site("notes", [], nodes, [])]
        names = replace(NAMES, sites=sites, edges=NAMES.edges[::2])
        found = [answer(site.name, "a1 a2 a3", [], names, "shared=up|shared=down|shared=up") for site in sites]
        self.assertEqual(found, ["a1 a3", "a1 a2 a3"])

    def test_the_proxy_avoids_an_instance_only_for_a_better_one(self) -> None:
        for question, reports, expected in [
            ("vps1 vps1,vps2 postgresql,shared", "postgresql=up shared=down|postgresql=up shared=up|", "down"),
            ("vps2 vps1,vps2 postgresql,shared", "postgresql=up shared=down|postgresql=up shared=up|", "up"),
            ("vps1 vps1,vps2 postgresql", "postgresql=up shared=down|postgresql=up shared=up|", "up"),
            ("vps1 vps1,vps2 shared", "shared=down|shared=down|shared=up", "up"),
            ("vps1 vps1,vps2 shared", "shared=down||", "up"),
            ("vps2 vps1,vps2 shared", "shared=up||", "up"),
            ("nonsense", "shared=down|shared=up|", "up"),
        ]:
            with self.subTest(f"{question}: {reports}"):
                self.assertEqual(plan.agent_answer(question, readiness(reports)).split()[0], expected)

    def test_the_policy_exempts_other_names_of_an_edge(self) -> None:
        policy = plan.zones(NAMES, set(), set(), [], {})[plan.POLICY_ZONE]
        exempt = [line.split()[0] for line in policy if line.endswith("rpz-passthru.")]
        self.assertEqual(exempt, ["*.failover.example.org", "pinned.example.org", "signed.example"])

    def test_three_probes_in_a_row_change_a_state(self) -> None:
        for probes, expected in [("+--+--", "++++++"), ("+---+", "+++--"), ("-+++", "---+")]:
            health = None
            states = ""
            for probe in probes:
                health = plan.after_probe(health, probe == "+")
                states += "+" if health.is_up else "-"
            self.assertEqual(states, expected)

    def test_after_a_freeze_swarm_is_asked_again(self) -> None:
        steady = {plan.SWARM: plan.Health(True)}
        for pause, is_connected, expected in [(5, True, True), (20, True, None), (5, False, False)]:
            checks = plan.after_round(steady, {plan.SWARM: True}, pause)
            self.assertEqual(checks[plan.SWARM].is_up, pause == 5)
            self.assertIs(plan.swarm_without_asking(checks, is_connected), expected)


class Proofs(unittest.TestCase):
    def test_an_address_must_answer_as_its_edge_did_in_the_mesh(self) -> None:
        ours, earlier = f"vps1.example.org {'A' * 64}", proof_plan.EARLIER_RELEASE
        for case, body, expected, is_ours in [
            ("the edge", ours, ours, True),
            ("a web server", "<h1>Welcome</h1>", ours, False),
            ("the answer to another challenge", ours.replace("A", "B"), ours, False),
            ("an imitation of an earlier release", earlier, ours, False),
            ("an earlier release", earlier, earlier, True),
            ("a web server in place of an earlier release", "<h1>Welcome</h1>", earlier, False),
            ("an edge whose owner denies the request", "Forbidden", "", True),
            ("the edge, without a mesh", ours, None, True),
            ("an earlier release, without a mesh", earlier, None, True),
            ("a web server, without a mesh", "<h1>Welcome</h1>", None, False),
            ("another cluster, without a mesh", ours.replace("example", "another"), None, False),
        ]:
            with self.subTest(case):
                proof = proof_plan.proof_in(f"HTTP/1.1 200 OK\r\n\r\n{body}", "vps1.example.org")
                self.assertEqual(proof_plan.is_ours(proof, expected, is_silent_in_mesh=False), is_ours)

    def test_a_new_name_server_does_not_trust_the_address_of_an_edge_that_is_dead_in_the_mesh(self) -> None:
        for proof, is_ours in [(f"vps1.example.org {'A' * 64}", None), (proof_plan.EARLIER_RELEASE, None), ("", False)]:
            self.assertIs(proof_plan.is_ours(proof, None, is_silent_in_mesh=True), is_ours)
