"""The status that the resident process reports to health checks."""

import socket
import tempfile
import threading
import time
from dataclasses import replace
from pathlib import Path
from unittest import mock

from stacks_fixture import NODE, Tables, deployed, service, shop
from windlass_stacks import definitions, lock
from windlass_stacks.errors import StepError
from windlass_stacks.rendered import Server
from windlass_stacks.status import socket as status_socket, status
from windlass_stacks.swarm.settled import is_settled
from windlass_stacks.swarm.spec import SERVICE, STACK
from windlass_stacks.swarm.verdicts import Problem


def query() -> bytes:
    deadline = time.monotonic() + 30
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(30)
        while client.connect_ex(str(status_socket.SOCKET)) and time.monotonic() < deadline:
            time.sleep(0.01)
        client.sendall(b"shop\n")
        return client.recv(4096)


class StatusSocket(Tables):
    def test_each_request_is_judged_anew_and_an_error_has_no_reply(self) -> None:
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "socket")
        # As a killed process leaves it.
        path.touch()
        results = [(0, "1.0"), StepError("no quorum"), (1, "1.0: web is not running")]
        self.enterContext(mock.patch.object(status_socket, "SOCKET", path))
        self.enterContext(mock.patch.object(lock, "is_held"))
        self.enterContext(mock.patch.object(status, "judge", side_effect=results))
        load = self.enterContext(mock.patch.object(status_socket, "load"))
        threading.Thread(target=status_socket.serve, daemon=True).start()
        self.assertEqual([query() for _ in results], [b"0 1.0\n", b"", b"1 1.0: web is not running\n"])
        load.assert_called_with("shop")
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)


class ReturnedNode(Tables):
    def test_it_has_settled_once_the_tasks_that_swarm_gave_up_have_ended(self) -> None:
        rows = [("ready", "shutdown failed", True), ("ready", "shutdown running", False), ("down", "", False)]
        for state, tasks, expected in rows:
            given_up = [{"Status": {"State": it}} for it in tasks.split()]
            self.assertEqual(is_settled({"Status": {"State": state}}, given_up), expected)


class Versions(Tables):
    def test_the_main_image_has_the_own_code(self) -> None:
        nginx, redis = service("nginx", "published", image="build:proxy"), service("redis", image="redis:7")
        web, flower = service("web"), service("flower", "published", image="flower:2")
        rows = [
            ("behind a built proxy", [redis, nginx, web], "shop:1"),
            ("of most services", [flower, web, service("worker")], "shop:1"),
            ("or else the published one", [web, flower], "flower:2"),
            ("a static site", [redis, service("warm", "job"), nginx], "build:proxy"),
        ]
        self.check(lambda found: definitions.main_image([each.compose for each in found], {"redis": Server("redis")}), rows)

    def test_a_node_that_runs_nothing_reports_only_problems(self) -> None:
        web, redis = service("web", "published", ["vps2"]), replace(service("redis", image="redis:7"), is_main=False)
        for module in (status, definitions):
            self.enterContext(mock.patch.object(module, "node", return_value=NODE))
        self.enterContext(mock.patch.object(status.services, "deployed", {"shop_web_vps2": deployed(web)}.get))
        self.enterContext(mock.patch.object(status, "_crashes", return_value=None))

        def judge(here, problem, redirected=(), is_moving=False):
            with (
                mock.patch.object(status.activity.docker, "find", return_value=[{"Labels": it} for it in redirected]),
                mock.patch.object(status.activity, "is_under_way", return_value=is_moving),
                mock.patch.object(status.instances, "containers", lambda of: of in here),
                mock.patch.object(status, "_problem", return_value=problem),
            ):
                return status.judge(shop(redis, web), only_local=False, is_changing=False)

        rows = [
            ("nothing runs here", [], None, (0, "-")),
            ("only Redis does", [redis], None, (0, "1")),
            ("Redis runs nowhere", [], Problem("is not running"), (1, "1: cause: redis is not running")),
            ("a move has stopped it", [], Problem("is stopped"), [], True, (75, "1: cause: redis is stopped")),
            ("a move excuses no crash loop", [], Problem("crashed", is_lasting=True), [], True, (2, "1: cause: redis crashed")),
            ("another stack runs on a copy", [redis], None, [{STACK: "blog", SERVICE: "web"}], (0, "1")),
        ]
        self.check(judge, rows)
        code, line = judge([redis], None, [{STACK: "shop", SERVICE: "redis"}])
        self.assertRegex(f"{code} {line}", "^1 .*redis runs on moved data.*stacks move shop")
