"""Which crashes fail a release, and how the instance's gate reports a timeout."""

import contextlib
import io
import socket
import time
from dataclasses import replace
from unittest import mock

from stacks_fixture import CACHE, MIGRATE, NODE, WEB, Tables, service, shop
from windlass_stacks import definitions
from windlass_stacks.errors import StepError
from windlass_stacks.rendered import Server
from windlass_stacks.status import crash_plan, crashes, health, release, status
from windlass_stacks.status.crash_plan import Crash, Kind, Release
from windlass_stacks.swarm import records, services, verdicts

RELEASE = Release(roll_began=100, healthy=120, providers_healthy=0, tasks=["new"])
CRASH = Crash(Kind.EXIT, time=150, container="c", task="new", uptime=35)


class NewCrashes(Tables):
    def test_which_crash_counts(self) -> None:
        rows = [
            ("an exit after it was healthy", {}, {}, True),
            ("ended by its health check", {"kind": Kind.UNHEALTHY}, {}, True),
            ("only a child process was killed", {"kind": Kind.MEMORY}, {}, False),
            ("a start that failed", {"time": 118}, {}, False),
            ("the old container beside it", {"task": "old"}, {}, False),
            ("an earlier roll brought it", {}, {"healthy": 99}, False),
            ("it started after its database", {}, {"providers_healthy": 110}, True),
            ("it started before its database", {}, {"providers_healthy": 130}, False),
            ("and crashes again", {"uptime": 10}, {"providers_healthy": 130}, True),
        ]
        self.check(lambda crash, facts: bool(crash_plan.of_release([replace(CRASH, **crash)], replace(RELEASE, **facts))), rows)

    def test_the_gate(self) -> None:
        ended = {"ID": "new", "Status": {"State": "failed", "Err": "task: non-zero exit (1)", "ContainerStatus": {"ExitCode": 1}}}
        database = replace(CACHE, server=Server("postgres"))
        for module in (release, definitions):
            self.enterContext(mock.patch.object(module, "node", return_value=NODE))
        self.enterContext(mock.patch.object(time, "time", return_value=160))
        self.enterContext(mock.patch.object(services, "deployed"))
        self.enterContext(mock.patch.object(services, "tasks", return_value=[ended]))
        self.enterContext(mock.patch.object(services, "failure", lambda service, _, why, was_healthy: f"{service.name} {why}"))

        def judge(crashed, other, other_healthy):
            name = crashed.swarm_name("vps1")
            with (
                mock.patch.object(crashes, "_known", return_value={name: [CRASH]}),
                mock.patch.object(crashes, "verified", lambda of: 120 if of == name else other_healthy()),
                contextlib.redirect_stdout(io.StringIO()) as output,
            ):
                return release.judge([shop(other, crashed)], 60), output.getvalue()

        fails, passes = (1, "fatal: web exited with status 1\n"), (0, "")
        rows = [
            ("a crash", WEB, database, lambda: 110, fails),
            ("its database came up later", WEB, database, lambda: 130, passes),
            ("a service that it needs did", replace(WEB, needs=["cache"]), CACHE, lambda: 130, passes),
            ("an unrelated service did", WEB, CACHE, lambda: 130, fails),
            ("a job ended", MIGRATE, CACHE, lambda: 0, passes),
            ("no quorum", WEB, database, mock.Mock(side_effect=StepError("no quorum")), passes),
        ]
        self.check(judge, rows)

    def fails_by_worker(self, verified: dict[str, int], web_image: str, state: str = "failed") -> bool:
        """`verified` has the times of web by node. The worker ran from 115 to 150."""
        worker, web = service("worker", image="shop:2"), service("web", "published", ["vps1", "vps2"], image="shop:2")
        name = worker.swarm_name("vps1")
        times = {name: 120} | {web.swarm_name(node): moment for node, moment in verified.items()}

        def deployed(of: str) -> object:
            return {"Spec": {"TaskTemplate": {"ContainerSpec": {"Image": "shop:2" if of == name else web_image}}}}

        with (
            mock.patch.object(release, "node", return_value=NODE),
            mock.patch.object(definitions, "node", return_value=NODE),
            mock.patch.object(records, "get", return_value=None),
            mock.patch.multiple(services, deployed=deployed, tasks=lambda _: [{"ID": "new", "Status": {"State": state}}]),
            mock.patch.multiple(crashes, _known=lambda: {name: [CRASH]}, verified=lambda of: times.get(of, 0)),
        ):
            return bool(release._crashed_task(shop(web, worker), worker, 100))

    def test_a_worker_may_exit_until_web_has_migrated(self) -> None:
        rows = [
            ("web was healthy later", {"vps1": 130, "vps2": 50}, "shop:2", False),
            ("its first instance was earlier", {"vps1": 110, "vps2": 140}, "shop:2", True),
            ("web is still to be replaced", {"vps1": 50, "vps2": 50}, "shop:1", False),
            ("the roll leaves web alone", {"vps1": 50, "vps2": 50}, "shop:2", True),
        ]
        self.check(self.fails_by_worker, rows)

    def test_a_worker_may_exit_with_status_0(self) -> None:
        self.assertEqual([self.fails_by_worker({}, "shop:2", state) for state in ("complete", "failed")], [False, True])

    def test_headlines(self) -> None:
        def headline(error, is_out_of_memory):
            return verdicts.headline(WEB, {"Status": {"State": "failed", "Err": error}}, is_out_of_memory, "vps1", True)

        rows = [
            ("an exit", "non-zero exit (1)", False, "shop 1 crashed after a healthy start on vps1"),
            ("a check", "non-zero exit (1): unhealthy", False, "shop 1 failed its health check after a healthy start on vps1"),
            ("a kill", "non-zero exit (137)", True, "shop 1 ran out of memory after a healthy start on vps1"),
        ]
        self.check(headline, rows)


class SlowInstances(Tables):
    def test_only_the_gate_tells_a_timeout_from_a_refusal(self) -> None:
        silent, closed = self.enterContext(socket.create_server(("127.0.0.1", 0))), self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        for module in (status, health, definitions):
            self.enterContext(mock.patch.object(module, "node", return_value=NODE))
        self.enterContext(mock.patch.object(health, "TIMEOUT", 0.1))
        self.enterContext(mock.patch.object(status, "_version", return_value="1"))
        self.enterContext(mock.patch.object(status, "_crashes", return_value=None))
        self.enterContext(mock.patch.object(status.instances, "containers", return_value=[{"Status": "Up"}]))

        def judge(server, only_local):
            site = mock.Mock(port=server.getsockname()[1], host="shop.example.org", path="/", scheme="http")
            with mock.patch.object(health, "sites_of", return_value=[site]):
                return status.judge(shop(WEB), only_local, is_changing=False)[0]

        self.check(judge, [("silent", silent, True, 75), ("closed", closed, True, 1), ("between rolls", silent, False, 1)])
