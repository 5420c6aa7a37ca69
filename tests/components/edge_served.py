"""The rendered haproxy.cfg in a real HAProxy, before two instances of a stack. Needs root and WINDLASS_BIN."""

import csv
import os
import socket
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Event, Thread

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "bench"))
import edge

ADMIN_SOCKET = "/run/haproxy/admin.sock"
BACKUP = "10.83.0.2"
INTERVAL = "200ms"


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def handle(self):
        # As in a release, an open connection stays with the container that accepted it.
        self.container = self.server.container
        self.server.open.append(self.container)
        self.is_reused = False
        with suppress(OSError):
            super().handle()
        self.server.open.remove(self.container)

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.checks += self.headers["User-Agent"] == "haproxy-check"
        self.server.reuses += self.is_reused
        self.is_reused = True
        self.server.running.wait()
        self.send_response_only(self.server.status)
        self.send_header("Content-Length", len(self.container))
        self.end_headers()
        self.wfile.write(self.container.encode())
        # The edge must not rely on the application to obey `Connection: close`.
        self.close_connection = False

    do_POST = do_GET


class Instance(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, address, container):
        super().__init__((address, edge.PORT), Handler)
        self.container = container
        self.status = 200
        self.checks = self.reuses = 0
        self.open = []
        self.running = Event()
        self.running.set()
        Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def server_bind(self):
        """Without the reverse lookup."""
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)

    def server_close(self):
        self.shutdown()
        super().server_close()


def has_admin_socket():
    with socket.socket(socket.AF_UNIX) as admin:
        return admin.connect_ex(ADMIN_SOCKET) == 0


def status(server):
    with socket.socket(socket.AF_UNIX) as admin:
        admin.connect(ADMIN_SOCKET)
        admin.sendall(b"show stat site-app 4 -1\n")
        with admin.makefile() as lines:
            return {row["svname"]: row["status"] for row in csv.DictReader(lines)}[server]


def post(client):
    client.request("POST", "/", b"order", {"Host": edge.HOST})
    response = client.getresponse()
    return response.status, response.read().decode()


class Edge(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run(["ip", "address", "add", BACKUP, "dev", "lo"], check=True)
        config = edge.render(os.environ["WINDLASS_BIN"])
        cls.config = config.replace("inter 2s", f"inter {INTERVAL}").replace("INTERVAL 2s", f"INTERVAL {INTERVAL}")

    def setUp(self):
        self.local = self.enterContext(Instance("127.0.0.1", "local"))
        self.backup = self.enterContext(Instance(BACKUP, "backup"))
        self.enterContext(edge.haproxy(self.config, 80))
        # HAProxy may listen on its ports before it listens on this socket.
        self.until(has_admin_socket)
        self.until(lambda: status("vps1") == status("vps2") == "no check", seconds=60)

    def new_client(self):
        client = self.enterContext(closing(HTTPConnection("127.0.0.1", timeout=20)))
        client.connect()
        client.auto_open = False
        return client

    def until(self, condition, seconds=20):
        """The default is less than the longest rest, after which a check would find any fault."""
        deadline = time.monotonic() + seconds
        while not condition():
            self.assertLess(time.monotonic(), deadline, Path("/run/80.log").read_text())
            time.sleep(0.05)

    def test_a_dead_instance_leaves_without_a_visitor_and_returns(self):
        checks = self.backup.checks
        self.local.server_close()
        self.until(lambda: status("vps1") == "DOWN")
        self.enterContext(Instance("127.0.0.1", "restarted"))
        self.until(lambda: status("vps1") == "no check", seconds=60)
        self.assertEqual(post(self.new_client()), (200, "restarted"))
        self.assertLessEqual(self.backup.checks, checks + 1)

    def test_a_refused_post_goes_to_the_backup(self):
        self.local.server_close()
        self.assertEqual(post(self.new_client()), (200, "backup"))

    def test_one_error_resumes_the_checks(self):
        self.local.status = 500
        self.assertEqual(post(self.new_client()), (500, "local"))
        self.until(lambda: status("vps1") == "DOWN")
        self.assertEqual(post(self.new_client()), (200, "backup"))

    def test_one_waiting_request_resumes_the_checks(self):
        self.local.running.clear()
        self.new_client().request("GET", "/", headers={"Host": edge.HOST})
        self.until(lambda: status("vps1") == "DOWN")
        self.assertEqual(post(self.new_client()), (200, "backup"))

    def test_lines_that_the_journal_did_not_take_are_reported_once_it_does(self):
        path = Path(f"/var/lib/haproxy{edge.JOURNAL}")
        path.parent.mkdir(parents=True)
        journal = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        journal.bind(str(path))
        path.chmod(0o666)
        client = self.new_client()
        for _ in range(1000):
            post(client)
        journal.settimeout(20)
        self.assertTrue(any(b"windlass-dropped-logs" in journal.recv(2048) for _ in range(1000)))

    def test_busy_connections_leave_a_replaced_container_and_no_post_fails(self):
        done = Event()

        def visit(client):
            answers = set()
            while not done.is_set():
                answers.add(post(client))
            return answers | {post(client)}

        with ThreadPoolExecutor(8) as pool:
            answers = pool.map(visit, [self.new_client() for _ in range(8)])
            try:
                self.until(lambda: self.local.reuses > 1000, seconds=60)
                self.local.container = "new"
                # The default `notice` of the component stacks.
                self.until(lambda: "local" not in self.local.open, seconds=5)
            finally:
                done.set()
            self.assertEqual(set().union(*answers), {(200, "local"), (200, "new")})
        self.until(lambda: not self.local.open, seconds=5)


if __name__ == "__main__":
    edge.isolate()
    unittest.main()
