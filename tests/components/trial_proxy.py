"""The proxy of a trial, run by real HAProxies in front of two small servers. Needs root."""

import http.client
import socket
import subprocess
import threading
import time
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from unittest.mock import patch

import import_paths  # noqa: F401
from edge_fixture import COMPONENT, EdgeCase, isolate, lab_haproxy
from windlass_stacks.rendered import Edge, Site
from windlass_stacks.trial import plan as trial_plan, proxy
from windlass_stacks.trial.plan import Policy, Relay, Setup

PORT = 80
SITES = [
    Site(9001, "http", "", "/", [], {}, name="shop", hosts=["shop.example.org"]),
    Site(9001, "http", "", "/", [], {}, name="admin", hosts=["*.example.org"], paths=["/admin"]),
    Site(9001, "http", "", "/", [], {}, name="free", hosts=["free.example.org"]),
]


class Container(ThreadingHTTPServer):
    """`fault` gets a request's path, and returns its status, or None to close the connection."""

    request_queue_size = 1000

    def __init__(self, name):
        super().__init__(("127.0.0.1", 0), Handler)
        self.name, self.fault, self.seen = name, lambda _path: 200, []
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def handle_error(self, *_):
        pass

    def stop(self):
        self.shutdown()
        self.socket.close()


class Handler(BaseHTTPRequestHandler):
    protocol_version, closes = "HTTP/1.1", True

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.seen.append(self.path)
        status = self.server.fault(self.path)
        if status == 101:
            accept = "Sec-WebSocket-Accept: ICX+Yqv66kxgM0FcWaLWlFLwTAI="
            self.wfile.write(f"HTTP/1.1 101 X\r\nConnection: upgrade\r\nUpgrade: websocket\r\n{accept}\r\n\r\n".encode())
            self.wfile.write(self.rfile.read(4))
        elif status:
            closing = "Connection: close\r\n" * self.closes
            self.wfile.write(f"HTTP/1.1 {status} X\r\n{closing}Content-Length: 3\r\n\r\n{self.server.name}".encode())
        self.close_connection |= self.closes

    do_POST = do_GET


def ask(path, method="POST", headers=None, timeout=20):
    connection = http.client.HTTPConnection("127.0.0.1", PORT, timeout=timeout)
    try:
        connection.request(method, path, headers={"Host": "shop.example.org"} | (headers or {}))
        response = connection.getresponse()
        return f"{response.status} {response.read().decode()[:3]}"
    except TimeoutError:
        return "none"
    finally:
        connection.close()


class Trials(EdgeCase):
    def setUp(self):
        self.new, self.old, self.released = Container("new"), Container("old"), threading.Event()
        for cleanup in (self.new.stop, self.old.stop, self.released.set):
            self.addCleanup(cleanup)
        proxy.FOLDER.mkdir(exist_ok=True)
        Path("/run/page.html").write_text("sorry")
        relays = {9001: Relay(PORT, self.new.server_port, self.old.server_port)}
        tried = {"shop": Policy(20, ["/hooks"]), "admin": Policy(20, [])}
        edge, admin = Edge(4000, 16384, "/run/page.html"), str(proxy.FOLDER / "shop.sock")
        self.serve(trial_plan.configuration(Setup(edge, admin, str(proxy.SCRIPT), False, relays, SITES, tried)))
        self.pool = self.enterContext(ThreadPoolExecutor(200))
        self.addCleanup(self.released.set)

    def tearDown(self):
        self.assertEqual([line for line in Path(f"/run/{PORT}.log").read_text().splitlines() if "NOTICE" not in line], [])

    def tell(self, words):
        return proxy._tell("shop", f"trial {words}").strip()

    def at_once(self, count, *request):
        return Counter(self.pool.map(lambda _: ask(*request), range(count)))

    def hang(self, _path):
        self.released.wait()
        return 200

    def test_visitors_stay_with_the_old_container_until_a_grant(self):
        self.assertEqual([ask("/"), ask("/", "GET", {"User-Agent": "windlass-check"})], ["200 old"] * 2)
        self.tell("grant 5")
        self.assertEqual(self.at_once(300, "/orders/7"), {"200 new": 300})
        self.assertEqual(
            sorted(self.tell("report").splitlines()),
            ["open", "row new shop POST /orders/* 300 0 0 0 0", "row old shop POST / 1 0 0 0 0"],
        )
        self.assertEqual(self.tell("report"), "open")
        self.tell("grant 0")
        self.assertEqual([ask("/"), ask("/", "GET", {"User-Agent": "windlass-check"})], ["200 old", "200 new"])

    def test_errors_and_crashes_cost_one_budget_at_any_rate(self):
        for fault, answer in ((lambda _: 500, "500 new"), (lambda _: None, "502 sor")):
            self.new.fault = fault
            self.tell("grant 5")
            self.assertEqual(self.at_once(200, "/orders/7"), {answer: 5, "200 old": 195})
            self.assertIn("row new shop POST /orders/* 0 5 0 0 0", self.tell("report"))

    def test_a_dead_container_costs_no_request(self):
        self.new.stop()
        self.tell("grant 5")
        self.assertEqual(self.at_once(50, "/orders/7"), {"200 old": 50})
        self.assertIn("row new shop POST /orders/* 0 5 0 0 0", self.tell("report"))

    def test_only_a_get_is_repeated_and_only_on_the_other_container(self):
        self.new.fault = lambda _: None
        self.tell("grant 5")
        self.assertEqual([ask("/a", "GET"), ask("/b")], ["200 old", "502 sor"])
        self.assertEqual([self.new.seen, self.old.seen], [["/a", "/b"], ["/a"]])

    def test_a_hanging_route_costs_one_budget_while_others_succeed(self):
        self.new.fault = lambda path: self.hang(path) if "orders" in path else 200
        self.tell("grant 5")
        self.assertEqual(self.at_once(100, "/"), {"200 new": 100})
        orders = [self.pool.submit(ask, "/orders/7") for _ in range(100)]
        self.until(lambda: sum(order.done() for order in orders) == 95)
        self.assertEqual({order.result() for order in orders if order.done()}, {"200 old"})
        self.until(lambda: "row new shop POST /orders/* 0 0 0 5 5" in self.tell("report"))

    def test_a_container_that_answers_nothing_more_gets_two_budgets(self):
        self.tell("grant 5")
        paths = [f"/{name}" for name in "abcdefghijklmno"] * 8
        self.assertEqual(set(self.pool.map(ask, paths)), {"200 new"})
        self.new.fault = self.hang
        blocked = [self.pool.submit(ask, path) for path in paths]
        self.until(lambda: sum(request.done() for request in blocked) == len(paths) - 10)

    def test_a_slow_route_delays_no_other(self):
        self.new.fault = lambda path: self.hang(path) if path == "/poll" else 200
        self.tell("grant 5")
        for _ in range(9):
            self.pool.submit(ask, "/poll")
        self.until(lambda: len(self.new.seen) == 5)
        self.assertEqual(ask("/"), "200 new")

    def test_without_a_worker_visitors_leave_an_old_container_that_fails_where_the_new_one_did_not(self):
        self.tell("grant 2")
        self.new.fault = lambda path: 200 if path == "/stock" else 500
        self.old.fault = lambda _: 500
        answers = [ask(path) for path in ("/stock", *["/scanned"] * 6, "/stock", "/stock", "/stock")]
        self.assertEqual(answers, ["200 new", *["500 new"] * 2, *["500 old"] * 6, "200 new"])

    def test_a_busy_edge_keeps_its_connections(self):
        def visit(_):
            connection, opened = http.client.HTTPConnection("127.0.0.1", PORT, timeout=20), 0
            for _ in range(300):
                opened += not connection.sock
                connection.request("POST", "/orders/7")
                self.assertEqual(connection.getresponse().read(), b"new")
            connection.close()
            return opened

        self.tell("grant 5")
        with patch.object(Handler, "closes", False):
            self.assertLess(sum(self.pool.map(visit, range(8))), 1200)

    def test_a_request_that_is_given_up_has_failed(self):
        self.new.fault = self.hang
        self.tell("grant 1")
        self.assertEqual(ask("/orders/7", timeout=1.2), "none")
        self.until(lambda: "row new shop POST /orders/* 0 1 0 0 0" in self.tell("report"))
        self.assertEqual(ask("/"), "200 old")

    def test_slow_requests_do_not_make_visitors_alternate(self):
        self.new.fault = lambda _: time.sleep(0.4) or 200
        self.tell("grant 5")
        self.assertEqual(self.at_once(60, "/search"), {"200 new": 60})

    def test_long_polls_and_websockets_spend_nothing(self):
        self.new.fault = lambda path: {"/socket": lambda _: 101, "/poll": self.hang}.get(path, lambda _: 200)(path)
        self.tell("grant 1")
        self.tell("slow shop POST /poll")
        polls = [self.pool.submit(ask, "/poll") for _ in range(20)]
        with socket.create_connection(("127.0.0.1", PORT)) as tunnel:
            upgrade = "Connection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="
            tunnel.sendall(f"GET /socket HTTP/1.1\r\nHost: a\r\n{upgrade}\r\n\r\n".encode())
            self.assertIn(b" 101 ", tunnel.recv(1000))
            self.until(lambda: "row new shop POST /poll 0 0 0 20 20" in self.tell("report"))
            self.assertEqual(ask("/"), "200 new")
            tunnel.sendall(b"ping")
            self.assertEqual(tunnel.recv(4), b"ping")
        self.released.set()
        self.assertEqual({poll.result() for poll in polls}, {"200 new"})

    def test_usual_failures_do_not_add_up_but_one_in_three_does(self):
        for every, last in ((20, "200 new"), (3, "200 old")):
            self.new.fault = lambda _, every=every: 200 if len(self.new.seen) % every else 500
            self.tell("grant 5")
            self.assertEqual([ask("/orders/7") for _ in range(201)][-1], last)

    def test_what_spends_no_budget(self):
        self.new.fault = lambda _: 500
        self.tell("grant 1")
        self.tell("excuse shop GET /new")
        ask("/hooks/mail")
        ask("/mail", headers={"X-Forwarded-Prefix": "/Hooks"})
        ask("/", headers={"Host": "free.example.org"})
        ask("/", headers={"User-Agent": "windlass-check"})
        ask("/new", "GET")
        self.assertEqual(self.tell("report"), "open\nrow new shop GET /new 0 1 0 0 0")
        ask("/admin/users", headers={"Host": "free.example.org:80"})
        self.assertEqual(self.tell("report"), "closed\nrow new admin POST /admin/users 0 1 0 0 0")

    def test_the_second_check_of_an_edge_meets_the_old_container(self):
        self.new.fault = lambda _: 500
        self.tell("grant 5")
        self.assertEqual([ask("/", "GET", {"User-Agent": "haproxy-check"}) for _ in range(2)], ["500 new", "200 old"])

    def test_each_script_is_found_whichever_container_is_asked_first(self):
        self.new.fault, self.old.fault = (lambda path, own=own: 200 if own in path else 404 for own in ("new", "old"))
        for budget in (0, 5):
            self.tell(f"grant {budget}")
            answers = [ask(path, "GET") for path in ("/new.1f.js?v=1", "/old.2e.css", "/none.js", "/old")]
            self.assertEqual([answer[:3] for answer in answers], ["200", "200", "404", "404" if budget else "200"])
        self.assertTrue(self.tell("report").startswith("open"))

    def test_routes_have_the_names_that_the_edge_gives_them(self):
        segments = "a v2 v22 2 aB getUser GetUser USER a-b a--b a- -a .env ..a a.b.c a_1 ab1c %C3%A4 abcdefghijklmnop a.Bcd"
        paths = [f"/{first}/{segment}" for first, segment in zip("abcdefghijklmnopqrst", segments.split(), strict=True)]
        paths += ["/", "/a/b/c/d/e/f"]
        for path in paths:
            ask(path)
        log = "".join(
            f'1.0 h c:1 d f site-shop/a 0/0/0/0/0 200 1 - - ---- 1/1/1/1/0 0/0 "POST {path} HTTP/1.1"\n' for path in paths
        )
        command = ["awk", "-v", "bounds=0 2", "-f", COMPONENT / "count-requests.awk"]
        counted = subprocess.run(command, input=f"LOG\n{log}COMPLETE\n", capture_output=True, text=True, check=True).stdout
        names = [
            {line.split()[at] for line in text.splitlines() if line.startswith("row")}
            for text, at in ((counted, 5), (self.tell("report"), 4))
        ]
        self.assertEqual(names[0], names[1])
        self.assertEqual(len(names[0]), len(paths))


class TrialsOfTheLab(Trials):
    @classmethod
    def setUpClass(cls):
        cls.program = lab_haproxy()


if __name__ == "__main__":
    isolate()
    unittest.main()
