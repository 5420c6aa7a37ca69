"""When a container starts beside the old one, and how traffic reaches it."""

import unittest
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from unittest.mock import Mock, patch

from stacks_fixture import NODE, Tables, built, service, shop, volume
from windlass_lib import docker
from windlass_stacks import port_plan
from windlass_stacks.builds import peers as build_peers
from windlass_stacks.definitions import Service
from windlass_stacks.errors import RetryLater
from windlass_stacks.handover import address_plan, addresses, handover, instances, memory, plan as handover_plan, retire, startup
from windlass_stacks.handover.plan import Remedy, Shortage, Usage, twin_name
from windlass_stacks.port_plan import IPV4, IPV6
from windlass_stacks.rendered import Server
from windlass_stacks.roll import plan as roll_plan, update_plan, updates
from windlass_stacks.swarm import events, jobs, services, spec

MIB = 1 << 20
PORT = {"protocol": "tcp", "published": 9001, "target": 8000}
WEB = service("web", "published", ports=[PORT], networks=[{"name": "shop_default", "aliases": ["web"]}])
USUAL, TWIN = "shop_web_vps1", twin_name("shop_web_vps1")


def willing(of: Service) -> Service:
    return replace(of, starts_first=True)


class Twins(Tables):
    def test_the_longest_names_stay_valid_and_distinct(self) -> None:
        names = {twin_name("a" * 62 + last) for last in "12"}
        self.assertEqual([len(name) for name in names], [63, 63])

    def test_a_twin_is_the_same_release_without_the_port(self) -> None:
        wanted = built(WEB)
        twin = handover_plan.successor(wanted, USUAL)
        self.assertNotIn("PublishedPort", twin["EndpointSpec"]["Ports"][0])
        self.assertEqual(twin["TaskTemplate"]["Networks"][0]["Aliases"], [USUAL, "web"])
        self.assertTrue(update_plan.is_current({"Spec": twin}, wanted))
        self.assertEqual(roll_plan.strays([shop(WEB)], [{"Spec": twin}]), [])
        self.assertEqual(update_plan.change(twin, wanted), update_plan.Change.RECREATE)
        self.assertEqual(handover_plan.successor(wanted, TWIN), built(WEB))

    def test_which_is_active(self) -> None:
        def order(oldest_first: list[str], standby: str) -> list[str]:
            deployed = [{"Spec": {"Name": name}, "CreatedAt": str(age)} for age, name in enumerate(oldest_first)]
            return [found["Spec"]["Name"] for found in handover_plan.active_first(USUAL, deployed[::-1], standby)]

        rows = [
            ("before the switch", [USUAL, TWIN], TWIN, [USUAL, TWIN]),
            ("after the switch", [USUAL, TWIN], USUAL, [TWIN, USUAL]),
            ("seen from another node", [TWIN, USUAL], "", [TWIN, USUAL]),
            ("made again after it was on standby", [USUAL], USUAL, [USUAL]),
            ("a node with a longer name", ["shop_web_vps10"], "", []),
        ]
        self.check(order, rows)

    def test_who_can_run_twice(self) -> None:
        rows = [
            ("an instance", willing(WEB), True, True),
            ("another node's instance", willing(WEB), False, False),
            ("stop-first", WEB, True, False),
            ("a database", replace(willing(WEB), server=Server("postgres")), True, False),
            ("one replica anywhere", willing(service("api")), False, True),
            ("replicas on one node", willing(service("api", nodes=["vps1"], replicas=2)), True, True),
            ("replicas on several nodes", willing(service("api", replicas=2)), True, False),
        ]
        self.check(handover_plan.can_run_twice, rows)

    def test_awaited_ports(self) -> None:
        rows = [
            ("a worker", set(), set(), set(), set()),
            ("still starting", {80}, set(), set(), {80}),
            ("another internal port", {80}, {81}, set(), set()),
            ("only its metrics are up", {80, 99}, {99}, {80}, {80}),
            ("a target that was never used", {80}, {80}, {80, 443}, set()),
        ]
        self.check(handover_plan.awaited_ports, rows)

    def test_a_passed_check_excuses_a_closed_port_only_after_a_while(self) -> None:
        def is_held_back(status: str, accepting: set[int], seconds: int) -> bool:
            clock = Mock(monotonic=Mock(side_effect=[0, seconds]))
            sockets = Mock(listening=lambda: {8000}, accepting=lambda: accepting)
            with (
                patch.multiple(startup, time=clock, Sockets=lambda _: sockets, node=lambda: NODE, memory=Mock()),
                patch.multiple(startup.health, sites_of=lambda _: []),
                patch.multiple(services, containers=lambda _: [{"Id": "a", "Status": status}]),
            ):
                judged = startup.Startup(service("api"), {}, {}, False)
                judged._observe([])
                return bool(judged._port_problem())

        rows = [
            ("its check has passed too early", "Up (healthy)", set(), 1, True),
            ("it is ready", "Up (healthy)", {8000}, 1, False),
            ("it has given up its port", "Up (healthy)", set(), 31, False),
            ("it has no check", "Up", set(), 31, True),
        ]
        self.check(is_held_back, rows)

    def test_proxies_ignore_a_container_on_trial(self) -> None:
        old, new = (USUAL, "10.0.0.2"), (TWIN, "10.0.0.3")
        self.check(address_plan.settled, [("both run", {old, new}, {old}, {old}), ("alone", {new}, {old}, {new})])

    def test_withdrawn_addresses(self) -> None:
        listed, old, new = {(USUAL, "10.0.0.2"), (TWIN, "10.0.0.3")}, {"10.0.0.2"}, {"10.0.0.3"}
        rows = [("both resolve", old | new, set()), ("the old one is stopping", new, {USUAL}), ("no reply", set(), set())]
        self.check(lambda reply: address_plan.withdrawn(USUAL, listed, reply), rows)


class Stopping(Tables):
    def test_which_container_stops_during_the_soak(self) -> None:
        alone = service("web", "published", ["vps1"])
        rows = [
            ("one node", alone, True, False, True),
            ("a failed release, or a rollback", alone, False, False, False),
            ("its ports were closed", WEB, True, True, False),
            ("it writes to a volume", service("web", "published", ["vps1"], mounts=[volume("a")]), True, False, False),
            ("a worker", service("mail", nodes=["vps1"]), True, False, True),
            ("a worker that Swarm places", service("mail"), True, False, False),
            ("several nodes", WEB, False, False, True),
        ]
        self.check(handover_plan.may_stop_later, rows)

    def test_which_container_starts_only_afterwards(self) -> None:
        def container(name: str, swarm_id: str) -> object:
            return {"Labels": {spec.STACK: "shop", spec.SERVICE: name, "com.docker.swarm.service.id": swarm_id}}

        def waits(of: Service, available: int) -> bool:
            running = [container("web", "new"), container("unknown", "removed"), container("web", "old")]
            found = {"services": [{"ID": "new"}], "containers/json": running}
            start, usage = Mock(side_effect=InterruptedError), Usage([100 * MIB], available * MIB, False)
            unguarded = dict.fromkeys(("require_unpaused", "database_guard", "move_guard", "records", "progress"), Mock())
            with (
                patch.multiple(handover, node=lambda: NODE, standby=Mock(), progress=Mock()),
                patch.multiple(retire, node=lambda: NODE, tidy=Mock(), await_stopped=Mock(), progress=Mock()),
                patch.multiple(updates, node=lambda: NODE, keep_guard=Mock(before_start=lambda update: update), **unguarded),
                patch.multiple(services, apply=start, running=Mock()),
                patch.multiple(memory, usage_of=lambda _: ("vps1", usage)),
                patch.multiple(jobs, run_once=start),
                patch.multiple(events, wait=lambda _: running.pop()),
                patch.multiple(roll_plan, strays=lambda *_: []),
                patch.multiple(docker, find=lambda kind, **_: found[kind]),
                self.assertRaises(InterruptedError),
            ):
                update = update_plan.Update(of, built(of), {"Spec": built(of)}, "vps1")
                updates.carry_out(update, [shop(service("web", "published", ["vps1"]), of)])
            return len(running) == 2

        mail = service("mail", nodes=["vps1"])
        rows = [
            ("ample memory", willing(mail), 328, False),
            ("little memory", willing(mail), 327, True),
            ("a reservation", willing(service("mail", nodes=["vps1"], reservations={"cpus": 1})), 999, True),
            ("it stops first", mail, 999, True),
            ("a job", service("migrate", "job", ["vps1"]), 999, True),
        ]
        self.check(waits, rows)


class Addresses(Tables):
    def test_a_reply_of_dns(self) -> None:
        question = address_plan.dns_query("a.web")
        self.assertEqual(question[12:], b"\1a\3web\0\0\1\0\1")
        records = b"".join(b"\xc0\x0c\0\1\0\1\0\0\2X\0\4" + bytes([10, 0, 0, last]) for last in (10, 3))
        rows = [("two", question + records, {"10.0.0.10", "10.0.0.3"}), ("none", question, set())]
        self.check(address_plan.answered, rows)

    def test_every_name_is_watched_by_which_a_neighbour_can_be_reached(self) -> None:
        networks = [{"name": "blog_default", "aliases": ["web", "private"]}, {"name": "both", "aliases": ["web", "blog"]}]
        user = service("front", networks=[{"name": "shop_default"}, {"name": "both"}])
        self.assertEqual(address_plan.watched_names(service("web", "published", networks=networks), user), ["blog", "web"])

    def test_docker_lists_them_only_after_a_change(self) -> None:
        api = service("api", networks=[{"name": "shop_default"}])
        loner = service("loner", networks=[{"name": "other"}])
        dns, current, monitor = {"shop_api": {"10.0.0.2"}}, Mock(), addresses.Monitor()

        def listings(has_event: bool) -> int:
            current.reset_mock()
            for is_first in [True, *[False] * 9]:
                monitor.read(has_event and is_first)
            return current.call_count

        with (
            patch.multiple(addresses, load_all=lambda: [shop(WEB, api, loner)], _definition_times=frozenset, current=current),
            patch.object(addresses, "Sockets", return_value=Mock(resolve=dns.get)),
            patch.object(instances, "containers", lambda of: [] if of is api else [{}]),
        ):
            self.assertEqual([listings(False), listings(False), listings(True)], [addresses.READINGS, 0, addresses.READINGS])
            dns["shop_api"] = {"10.0.0.3"}
            self.assertEqual(listings(False), addresses.READINGS, "a new container on another node")
        current.assert_called_with({"shop_default"})

    def test_each_thread_learns_of_an_event(self) -> None:
        with patch.object(events, "_subscribe"), ThreadPoolExecutor(1) as other:

            def both() -> list[bool]:
                return [events.wait(0), other.submit(events.wait, 0).result()]

            both()
            events._announce()
            self.assertEqual([both(), both()], [[True, True], [False, False]])


class Memory(Tables):
    def test_needed(self) -> None:
        rows = [
            ("as the old one", WEB, [100 * MIB], 164 * MIB),
            ("a reservation", service("api", reservations={"memory": 200 * MIB}), [100 * MIB], 264 * MIB),
            ("a lower limit", service("api", limits={"memory": 50 * MIB}), [100 * MIB], 114 * MIB),
            ("more replicas", service("api", replicas=3), [100 * MIB, 90 * MIB], 364 * MIB),
        ]
        self.check(handover_plan.needed_memory, rows)

    def test_remedy(self) -> None:
        alone = Shortage(is_rollback=False, is_serving=True, healthy_peers=0)
        rows = [
            ("the only instance", alone, Remedy.REFUSE),
            ("another node serves", replace(alone, healthy_peers=1), Remedy.STOP_FIRST),
            ("it serves nobody", replace(alone, is_serving=False), Remedy.STOP_FIRST),
            ("a rollback", replace(alone, is_rollback=True), Remedy.STOP_FIRST),
        ]
        self.check(handover_plan.remedy, rows)

    def test_the_node_that_runs_it_decides(self) -> None:
        api = willing(service("api"))
        update = update_plan.Update(api, built(api), {"ID": "old", "Spec": built(api)}, "vps1")

        def outcome(reply: object) -> Remedy | None:
            with (
                patch.object(memory, "node", return_value=NODE),
                patch.multiple(handover, node=memory.node),
                patch.multiple(services, ready_nodes=lambda: {"3": "vps3"}, running=lambda _: [{"NodeID": "3"}]),
                patch.object(build_peers, "ask", side_effect=[reply] * 3),
            ):
                try:
                    handover.require_room(update, [])
                except memory.NoRoom:
                    return Remedy.REFUSE
                try:
                    memory.require_room(api, update.existing)
                except memory.NoRoom:
                    return Remedy.STOP_FIRST
            return None

        full = {"used": [100 * MIB], "available": 163 * MIB, "is_listening": True}
        rows = [
            ("room for two", full | {"available": 164 * MIB}, None),
            ("a server", full, Remedy.REFUSE),
            ("a worker", full | {"is_listening": False}, Remedy.STOP_FIRST),
            ("it has just ended", full | {"used": []}, None),
            ("an older component", RetryLater("refused"), Remedy.STOP_FIRST),
        ]
        self.check(outcome, rows)


class Ports(Tables):
    def test_added_ports(self) -> None:
        wider = service("web", "published", ports=[PORT, PORT | {"published": 9002}])
        rows = [
            ("one more", wider, built(WEB), {9002}),
            ("one more than a twin", wider, handover_plan.successor(built(WEB), USUAL), {9002}),
            ("the same two for one target", wider, built(wider), set()),
            ("one fewer", WEB, built(wider), set()),
        ]
        self.check(handover_plan.added_ports, rows)

    def test_host_ports(self) -> None:
        bound = [{"Type": "tcp", "PrivatePort": 8000, "IP": ip, "PublicPort": port} for ip, port in (("0.0.0.0", 7), ("::", 8))]
        labels = spec.container_of(handover_plan.successor(built(WEB), USUAL))["Labels"]
        twin = {"Ports": [*bound, {"Type": "tcp", "PrivatePort": 22}], "Labels": labels}
        rows = [
            ("IPv4", twin, IPV4, {9001: 7}),
            ("IPv6", twin, IPV6, {9001: 8}),
            ("no twin", twin | {"Labels": {}}, IPV4, {7: 7}),
        ]
        self.check(port_plan.host_ports, rows)

    def test_destinations(self) -> None:
        def destinations(listed: list[str]) -> list[str]:
            return [line.split()[-1] for line in port_plan.nat_rules(listed, {9001: 32768}, IPV4) if "--dport 9001 " in line]

        rule = "-A DOCKER ! -i docker_gwbridge -p tcp -m tcp --dport 32768 -j DNAT --to-destination 172.18.0.3:8000"
        without_proxy = "-A OUTPUT -m addrtype --dst-type LOCAL -j DOCKER"
        rows = [
            ("loopback goes to Docker's proxy", [rule], [":32768", "172.18.0.3:8000", ":32768"]),
            ("userland-proxy: false", [rule, without_proxy], ["172.18.0.3:8000", ":32768"]),
            ("another container's UDP port", [rule.replace("tcp", "udp")], [":32768", ":32768"]),
        ]
        self.check(destinations, rows)

    def test_a_hook_is_added_once(self) -> None:
        rules = port_plan.nat_rules([f"-A OUTPUT {port_plan.HOOK}"], {}, IPV4)
        self.assertEqual([line.split()[1] for line in rules if line.startswith("-I")], ["PREROUTING"])


if __name__ == "__main__":
    unittest.main()
