"""Stopped services, one-off containers, the table of `top`, and a database's queries."""

from dataclasses import replace
from functools import partial

from stacks_fixture import CACHE, MIGRATE, WEB, Tables, built, service, shop, volume
from windlass_lib.sql import activity_plan
from windlass_stacks.database import plan as database_plan
from windlass_stacks.errors import StepError
from windlass_stacks.one_off import plan as run_plan
from windlass_stacks.one_off.plan import Request
from windlass_stacks.roll import plan as roll_plan, update_plan
from windlass_stacks.roll.plan import Chore, Switch
from windlass_stacks.roll.update_plan import Action, Update
from windlass_stacks.status import usage_plan
from windlass_stacks.swarm import spec


class Stops(Tables):
    def test_a_stopped_service_is_stopped_last_and_never_started(self) -> None:
        stopped = replace(WEB, is_stopped=True)
        self.assertNotIn(Switch(stopped), roll_plan.switch([shop(stopped)], "vps1", False, False))
        self.assertIn(Chore.STOP_SERVICES, roll_plan.prune([shop(stopped)], False))
        self.assertFalse(roll_plan.restarts_here(stopped, "vps1"))
        self.assertEqual(roll_plan.strays([shop(stopped)], [{"Spec": built(stopped)}]), [])

    def test_only_what_nothing_needs_stops_before_the_jobs(self) -> None:
        worker, proxy = service("worker"), replace(WEB, is_main=False)
        rows = [
            ("a worker", shop(WEB, worker), worker, True),
            ("a web service", shop(WEB, worker), WEB, False),
            ("a dependency", shop(replace(WEB, needs=["worker"]), worker), worker, False),
            ("perhaps behind the proxy", shop(proxy, worker), worker, False),
        ]
        self.check(roll_plan.stops_early, rows)

    def test_a_rollback_undoes_only_a_committed_stop(self) -> None:
        def action(labels: dict[str, str]) -> Action:
            stopped = spec.stopped(built(CACHE))
            stopped["Labels"] |= labels
            return update_plan.action(Update(CACHE, built(CACHE), {"Spec": stopped}), False, is_rollback=True)

        self.check(action, [("by a task", {}, Action.LEAVE), ("by a commit", {spec.STOPPED: "yes"}, Action.CARRY_OUT)])

    def test_the_first_node_that_is_up_migrates(self) -> None:
        rows = [
            ("the first", MIGRATE, "vps1", ["vps1", "vps2"], True),
            ("not twice", MIGRATE, "vps2", ["vps1", "vps2"], False),
            ("the first is down", MIGRATE, "vps2", ["vps3", "vps2"], True),
        ]
        self.check(roll_plan.migrates_here, rows)


class Runs(Tables):
    def test_the_entrypoint_stays_only_if_it_takes_a_command(self) -> None:
        rows = [
            ("a wrapper", {}, {"Entrypoint": ["/init"], "Cmd": ["serve"]}, ["/init"]),
            ("a wrapper of the service's command", {"Args": ["serve"]}, {"Entrypoint": ["/init"], "Cmd": None}, ["/init"]),
            ("the application", {}, {"Entrypoint": ["/server"], "Cmd": None}, []),
            ("the service's own, without a command", {"Command": ["sh", "-c", "serve"]}, {"Cmd": ["x"]}, []),
        ]
        self.check(run_plan.entrypoint, rows)

    def test_a_run_has_the_data_but_no_traffic(self) -> None:
        ports, networks = [{"published": 9001, "target": 80, "protocol": "tcp"}], [{"name": "shop_default", "aliases": ["web"]}]
        keys = {"ports": ports, "networks": networks, "mounts": [volume("media")], "environment": {"KEY": "${password} {{ a }}"}}
        web = service("web", "published", writer="single", **keys)
        body = run_plan.body(web, built(web), {}, [], Request(["rake"], "vps1", "", False))
        self.assertIn("KEY=hunter2 {{ a }}", body["Env"])
        self.assertEqual(body["HostConfig"]["ExtraHosts"], ["db:172.17.0.1"])
        self.assertEqual([mount["Source"] for mount in body["HostConfig"]["Mounts"]], ["media"])
        self.assertNotIn(spec.STACK, body["Labels"])
        self.assertEqual(body["HostConfig"]["LogConfig"], {"Type": "none"})

    def test_the_default_service_has_the_applications_image(self) -> None:
        proxy = replace(WEB, is_main=False)
        self.assertIs(run_plan.choose(shop(MIGRATE, proxy, CACHE), ""), CACHE)


class Usage(Tables):
    def test_memory(self) -> None:
        rows = [
            ("cgroup 2", {"memory_stats": {"usage": 9, "stats": {"inactive_file": 4}}}, 5),
            ("cgroup 1", {"memory_stats": {"usage": 9, "stats": {"total_inactive_file": 3, "inactive_file": 1}}}, 6),
            ("no controller, as on a Raspberry Pi", {"memory_stats": {}}, None),
        ]
        self.check(usage_plan.memory_of, rows)

    def test_processor(self) -> None:
        def sample(own: int, system: int) -> dict:
            return {"cpu_usage": {"total_usage": own}, "system_cpu_usage": system, "online_cpus": 4}

        busy = {"precpu_stats": sample(0, 100), "cpu_stats": sample(50, 500)}
        self.check(usage_plan.cpu_of, [("half a processor", busy, 0.5), ("it has just ended", {}, None)])


class Databases(Tables):
    def test_a_containers_database(self) -> None:
        rows = [
            ("the only one", "", ["postgres", "shop"], {}, "shop"),
            ("that of the image", "", ["a", "b"], {"MYSQL_DATABASE": "b"}, "b"),
            ("only the default", "", ["postgres"], {}, "postgres"),
            ("by name", "a", ["a", "b"], {"MYSQL_DATABASE": "b"}, "a"),
        ]
        self.check(database_plan.choose_for_client, rows)
        for wanted in ("", "c"):
            self.assertRaisesRegex(StepError, "--database.*a, b", database_plan.choose_for_client, wanted, ["a", "b"], {})

    def test_queries_lose_their_values(self) -> None:
        rows = [
            ("texts and numbers", "SELECT a1 FROM t WHERE b = 'it''s' AND c > 1.5", "SELECT a1 FROM t WHERE b = ? AND c > ?"),
            ("a text that was cut", "UPDATE t SET token = 'abc", "UPDATE t SET token = ?"),
            ("a list", "WHERE id IN ($1, $2, $3)\n  LIMIT $4", "WHERE id IN ($1, ...) LIMIT $4"),
            ("rows", "VALUES (1, 'a'), (2, 'b')", "VALUES (?, ?), ..."),
            ("a terminal's escape", "SELECT \x1b]x", "SELECT ]x"),
        ]
        mariadb = [("both quotes", r"""SET a = "b\"c", d = 'e\'f'""", "SET a = ?, d = ?")]
        postgresql = [("its texts", r"""SET "a" = 'C:\', b = E'c\'d', e = $x$f$$g$x$""", 'SET "a" = ?, b = ?, e = ?')]
        for value, own in ((activity_plan.MARIADB_VALUE, mariadb), (activity_plan.POSTGRESQL_VALUE, postgresql)):
            self.check(partial(activity_plan.normalized, value=value), rows + own)
