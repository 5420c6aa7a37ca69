"""How often a request runs when its instance fails. Needs `node` for the instances. curl repeats whatever it is invited to."""

import itertools
import re
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import cache
from http.client import HTTPConnection
from pathlib import Path

from edge_fixture import COMPONENT, LOG, EdgeCase, add_addresses, certificate, isolate, lab_haproxy, render

ADDRESSES = ["127.0.0.1", "10.83.0.2", "10.83.0.3"]
RUNS = Path("/run/runs")
UPLOAD = Path("/run/upload")
PROTOCOLS = ["--http1.1", "--http2"]
SITE = "on: { role: edge }\nport: 9100\n"
SITES = {
    "local": SITE,
    "balanced": f"{SITE}backend: balance",
    "slow": f"{SITE}timeout: 1s",
    "front": "on: { address: 192.168.50.9 }\nport: 8080",
}
POST = ["--data", "order"]
WEBSOCKET = ["-HUpgrade: websocket", "-HConnection: upgrade", "-HSec-WebSocket-Key: a2V5a2V5a2V5a2V5a2V5aw=="]
NUMBERS = itertools.count()
# Resets its stream when its input ends, as a browser does whose visitor moves on.
CANCEL = """
const session = require("node:http2").connect("https://127.0.0.1", { rejectUnauthorized: false });
const stream = session.request({ ":method": "POST", ":path": "/hang?cancelled", ":authority": "local.example.org" });
stream.end("order");
process.stdin.on("end", () => stream.close(8)).resume();
"""


def visit(site, path, *options, is_reused=False):
    """Returns the status, and the instances that have run the request."""
    number = next(NUMBERS)
    curl = ["--silent", "--insecure", "--noproxy", "*", "--max-time", "20", "--connect-to", "::127.0.0.1:"]
    url = f"https://{site}.example.org"
    earlier = [*curl, *(it for it in options if it in PROTOCOLS), *[url] * 3, "--next"] if is_reused else []
    last = [*curl, "--output", "/dev/null", "--write-out", " %{num_connects} %{http_code}", *options, f"{url}{path}?{number}"]
    *_, connects, status = subprocess.run(["curl", *earlier, *last], capture_output=True, text=True).stdout.split()
    runs = re.findall(rf"^{number} (.*)", RUNS.read_text(), re.MULTILINE)
    assert int(connects) == (not is_reused), f"curl has connected {connects} times for {runs}"
    return int(status), runs


def counted_failures():
    now = int(time.time())
    lines = "".join(f"{now} haproxy[1]: {line}\n" for line in LOG.read_text().splitlines())
    awk = ["awk", "-v", f"bounds={now} {now + 1}", "-f", COMPONENT / "count-requests.awk"]
    rows = subprocess.check_output(awk, input=f"LOG\n{lines}COMPLETE\n", text=True).splitlines()
    return sum(int(row.split()[8]) for row in rows if row.startswith("row "))


@cache
def prepare():
    """Returns haproxy.cfg. Only its first health checks run, so that requests meet dead instances."""
    add_addresses(*ADDRESSES[1:], "192.168.50.9")
    certificate("edge", "example.org")
    UPLOAD.write_bytes(bytes(2 << 20))
    return re.sub(r"inter \d+s", "inter 1h", render(SITES)).replace("\nglobal\n", "\nglobal\n max-spread-checks 1\n")


class WithThisMachinesHaproxy(EdgeCase):
    def setUp(self):
        RUNS.write_text("")
        self.config = prepare()
        self.instances = [self.start(address) for address in ADDRESSES]
        self.serve(self.config.replace("bind *:80\n", "bind *:443 ssl crt /run/edge.pem alpn h2,http/1.1\n bind *:80\n"))

    def start(self, address):
        command = ["node", Path(__file__).with_name("edge_instance.js"), address, "9100", RUNS]
        instance = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE))
        self.addCleanup(instance.kill)
        instance.stdout.readline()
        return instance

    def restart(self):
        self.doCleanups()
        self.setUp()

    def stop(self, count):
        for instance in self.instances[:count]:
            instance.kill()
            instance.wait()

    def test_a_dropped_request_gets_502_and_is_counted_and_only_a_get_runs_twice(self):
        requests = [
            ([], 2),
            (POST, 1),
            (["--head"], 1),
            (["--request", "DELETE"], 1),
            (["--request", "GET", *POST], 1),
            (WEBSOCKET, 1),
            (["--request", "PUT", "--data-binary", f"@{UPLOAD}", "--header", "Expect: 100-continue"], 1),
        ]
        cases = itertools.product(["local", "balanced"], ["/destroy", "/reset", "/partial"], PROTOCOLS, [False, True], requests)
        failures = 0
        for site, path, protocol, is_reused, (options, wanted) in cases:
            if protocol == "--http2" and options is WEBSOCKET:
                continue
            with self.subTest(site=site, path=path, protocol=protocol, is_reused=is_reused, options=options):
                status, runs = visit(site, path, protocol, *options, is_reused=is_reused)
                self.assertEqual(status, 502)
                # HAProxy may take the start of an answer for a malformed one, which it does not repeat.
                self.assertIn(len(runs), {1, wanted} if path == "/partial" else {wanted})
            failures += 1
        self.until(lambda: counted_failures() == failures)

    def test_a_request_that_ends_its_instance_spares_the_last(self):
        for site, protocol, is_reused in itertools.product(["local", "balanced"], PROTOCOLS, [False, True]):
            for options, wanted in [([], 2), (POST, 1)]:
                with self.subTest(site=site, protocol=protocol, is_reused=is_reused, options=options):
                    self.restart()
                    status, runs = visit(site, "/exit", protocol, *options, is_reused=is_reused)
                    self.assertEqual(status, 502)
                    self.assertIn(len(runs), range(1, wanted + 1))

    def test_a_post_that_is_dropped_before_its_body_arrives_gets_502(self):
        with closing(HTTPConnection("127.0.0.1", timeout=20)) as client:
            client.request("GET", "/", headers={"Host": "local.example.org"})
            client.getresponse().read()
            pieces = (time.sleep(0.2) or b"order" for _ in range(2))
            client.request("POST", "/unread", pieces, {"Host": "local.example.org", "Content-Length": 10})
            self.assertEqual(client.getresponse().status, 502)

    def test_early_hints_add_no_run(self):
        for protocol, (options, most) in itertools.product(PROTOCOLS, [([], 2), (POST, 1)]):
            self.assertIn(len(visit("balanced", "/hint", protocol, *options, is_reused=True)[1]), range(1, most + 1))

    def test_a_get_that_is_dropped_once_succeeds(self):
        for protocol, is_reused in itertools.product(PROTOCOLS, [False, True]):
            self.assertEqual(visit("local", "/once", protocol, is_reused=is_reused), (200, [ADDRESSES[0]] * 2))

    def test_a_refused_request_finds_the_last_instance(self):
        for path, options, runs in [("/", ["--data-binary", f"@{UPLOAD}"], 1), ("/", [], 1), ("/once", [], 2)]:
            for site in ["local", "balanced"]:
                self.restart()
                self.stop(2)
                self.assertEqual(visit(site, path, "--http2", *options), (200, [ADDRESSES[2]] * runs))

    def test_a_second_proxy_adds_no_run(self):
        second = re.sub(r".*stats socket.*", "", self.config).replace(":8404", ":8405").replace("*:80\n", "*:8080\n")
        self.until(lambda: "site-front/192.168.50.9 is DOWN" in LOG.read_text())
        self.serve(re.sub(r"use_backend %.*hosts.map.*", "use_backend site-balanced", second), 8080)
        subprocess.run(
            ["socat", "-", "/run/haproxy/admin.sock"],
            input=b"set server site-front/192.168.50.9 health up\n",
            stdout=subprocess.DEVNULL,
        )
        for protocol, is_reused, (options, wanted) in itertools.product(PROTOCOLS, [False, True], [([], 2), (POST, 1)]):
            status, runs = visit("front", "/destroy", protocol, *options, is_reused=is_reused)
            self.assertEqual((status, len(runs)), (502, wanted))

    def test_a_timeout_is_504_and_is_not_repeated(self):
        for options in [[], POST]:
            self.assertEqual(visit("slow", "/hang", "--http2", *options), (504, [ADDRESSES[0]]))

    def test_a_visitor_who_cancels_is_no_failure(self):
        browser = self.enterContext(subprocess.Popen(["node", "--eval", CANCEL], stdin=subprocess.PIPE))
        self.addCleanup(browser.kill)
        self.until(RUNS.read_text)
        browser.stdin.close()
        self.until(lambda: "/hang?cancelled" in LOG.read_text())
        self.assertEqual(counted_failures(), 0, LOG.read_text()[-300:])

    def test_an_answer_that_ends_with_its_connection_arrives_whole_and_keeps_the_visitors(self):
        def post(size):
            with closing(HTTPConnection("127.0.0.1", timeout=20)) as client:
                client.connect()
                client.auto_open = False
                for _ in range(100):
                    client.request("POST", "/close", b"order", {"Host": "local.example.org", "Size": size})
                    self.assertEqual(len(client.getresponse().read()), size)

        with ThreadPoolExecutor() as pool:
            list(pool.map(post, [0, 100, 15_000, 17_000, 200_000]))


class WithTheLabsHaproxy(WithThisMachinesHaproxy):
    program = lab_haproxy()


if __name__ == "__main__":
    isolate()
    unittest.main()
