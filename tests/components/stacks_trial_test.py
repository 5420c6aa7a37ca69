"""Which containers are kept, tried and started early. trial_proxy.py runs the proxy itself."""

import os
import tempfile
import time
import unittest
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

from stacks_fixture import Tables, built, service, shop, volume
from windlass_stacks import port_plan
from windlass_stacks.handover import plan as handover_plan
from windlass_stacks.handover.plan import Usage
from windlass_stacks.port_plan import IPV4, Relayed
from windlass_stacks.rendered import Site
from windlass_stacks.trial import order as trial_order, plan as trial_plan, spares
from windlass_stacks.trial.plan import Order, Policy

MIB = 1 << 20
WEB = replace(service("web", "published"), secrets={}, writer="")
WORKER, JOB = service("mail"), service("migrate", "job")
POLICY = Policy(20, ["/hooks"])


class Choices(Tables):
    def test_which_old_container_stays(self) -> None:
        with_volume = service("web", "published", mounts=[volume("uploads")])
        with_port = service("web", "published", ports=[{"protocol": "tcp", "published": 9001, "target": 80}])
        twin = handover_plan.successor(built(with_port), "shop_web_vps1")
        front, waiting = replace(service("front", "published"), needs=["web"]), replace(WORKER, needs=["web"])
        rows = [
            ("published", with_port, shop(with_port, waiting), twin, built(with_port), True),
            ("internal", WORKER, shop(WORKER), built(WORKER), built(WORKER), False),
            ("its storage changes", with_volume, shop(with_volume), built(WEB), built(with_volume), False),
            ("it loses a port", WEB, shop(WEB), twin, built(WEB), False),
            ("another published service calls it", WEB, shop(WEB, front), built(WEB), built(WEB), False),
        ]
        self.check(trial_plan.can_keep, rows)

    def test_which_sites_spend_a_budget(self) -> None:
        sites = [Site(9001, "http", "", "/", [], {}, name=name) for name in ("shop", "accepted")]
        proxy = replace(WEB, is_main=False)
        rows = [
            ("an application", WEB, shop(WEB, WORKER), {"shop": POLICY}),
            ("a second application", proxy, shop(proxy, service("api", "published")), {"shop": POLICY}),
            ("a proxy in front of it", proxy, shop(proxy, WORKER), {}),
        ]
        self.check(lambda of, stack: trial_plan.tried_sites(of, stack, sites, Order(5, {"shop": POLICY, "blog": POLICY})), rows)

    def test_which_container_starts_alone(self) -> None:
        with_password, with_database = replace(WEB, secrets={"url": "x"}), replace(WEB, writer="one")
        rows = [
            ("no database", WEB, shop(WEB), False),
            ("the cluster's database", with_database, shop(with_database), True),
            ("perhaps an outside one", with_password, shop(with_password), True),
            ("a job has migrated", with_database, shop(JOB, with_database), False),
            ("a job that runs afterwards", with_database, shop(with_database, replace(JOB, is_late=True)), True),
        ]
        self.check(trial_plan.may_migrate_itself, rows)

    def test_spares_give_way_when_memory_is_short(self) -> None:
        rows = [("ample", 864, True), ("short", 863, False)]
        self.check(lambda available: handover_plan.can_afford([Usage([100 * MIB], available * MIB, True)] * 2), rows)

    def test_only_a_turn_has_an_order(self) -> None:
        def current(variables: dict[str, str]) -> Order | None:
            with patch.dict(os.environ, variables, clear=True):
                return trial_order.current()

        given = {"WINDLASS_TRIAL": '{"budget":5,"sites":{"shop":{"tolerance":20,"ignore":["/hooks"]}},"later":["vps2"]}'}
        rows = [
            ("a turn", given, Order(5, {"shop": POLICY}, ["vps2"])),
            ("a task", {}, None),
            ("a rollback", given | {"WINDLASS_ROLLBACK": "1"}, None),
        ]
        self.check(current, rows)

    def test_a_spare_expires_without_a_worker_and_with_a_reboot(self) -> None:
        def has_expired(age: int, uptime: int) -> bool:
            with tempfile.TemporaryDirectory() as folder, patch.object(spares, "FOLDER", Path(folder)):
                spares.keep("shop_web")
                os.utime(Path(folder, "shop_web"), (0, time.time() - age))
                with patch.object(time, "clock_gettime", return_value=uptime):
                    return spares.expired() == ["shop_web"]

        self.check(has_expired, [("in a roll", 500, 9000, False), ("forgotten", 700, 9000, True), ("rebooted", 90, 60, True)])


class Ports(Tables):
    def test_another_firewall_is_noticed(self) -> None:
        ours = ["-P INPUT ACCEPT", "-A INPUT -p tcp --syn -j WINDLASS-DRAIN", "-A INPUT -p tcp --dport 22 -j f2b-sshd"]
        chain = "table {} {{\n chain input {{\n type filter hook input priority filter; policy accept;\n }}\n}}\n".format
        rows = [
            ("none", ours, chain("ip filter") + chain("ip nat") + "table inet other {\n}\n", False),
            ("a policy", ["-P INPUT DROP"], "", True),
            ("ufw", [*ours, "-A INPUT -j ufw-before-input"], "", True),
            ("nftables", ours, chain("ip filter") + chain("inet filter"), True),
        ]
        self.check(trial_plan.filters_input, rows)

    def test_the_proxy_precedes_the_twin(self) -> None:
        def first_rule(is_local: bool) -> str:
            rules = port_plan.nat_rules([], {9001: 32768}, IPV4, [Relayed(9001, 40000, is_local)])
            return next(rule for rule in rules if "--dport 9001 " in rule).removeprefix(f"-A {port_plan.CHAIN} ")

        rule = "-p tcp --dport 9001 -j DNAT --to-destination :40000"
        self.check(first_rule, [("every edge", False, rule), ("this node's", True, f"-d 127.0.0.0/8 {rule}")])


if __name__ == "__main__":
    unittest.main()
