"""What dns-failover answers on vps1. tests/tests/onboarding/dns_failover.sh has the real BIND and HAProxy."""

import unittest
from dataclasses import replace

import import_paths  # noqa: F401
from windlass_dns import plan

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
    "", "failover.example.org", 15, "vps1", "", [], list(ADDRESSES.values()), [SHOP], True, RECORDS, [], [], [], []
)


def answer(owner: str, up: str, stranded: list[plan.DatabaseSite], names: plan.Names = NAMES, reports: str = "||") -> str:
    """`reports` has the readiness of vps1, vps2 and vps3, separated by `|`."""
    readiness = {f"vps{number}": plan.parse_readiness(text) for number, text in enumerate(reports.split("|"), 1)}
    zones = plan.zones(names, {ADDRESSES[it] for it in up.split()}, stranded, readiness)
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

    def test_the_policy_exempts_other_names_of_an_edge(self) -> None:
        policy = plan.zones(NAMES, set(), [], {})[plan.POLICY_ZONE]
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
