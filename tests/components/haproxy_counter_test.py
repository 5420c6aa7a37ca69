"""count-requests of the component haproxy, with a `journalctl` and a `socat` that print given lines."""

import os
import resource
import shutil
import subprocess
import tempfile
import time
import unittest
from collections import namedtuple
from pathlib import Path

COMPONENT = Path(__file__).resolve().parents[2] / "repo-template/components/haproxy"
START = 1_700_000_000
Row = namedtuple("Row", "requests succeeded failed unused millis durations visitor visitor_succeeded visitor_failed")
# As HAProxy 2.6 and 3.0 print them, without the lines in between.
SESSION = """0x55d0: [04/Jan/2027:22:16:33.898] id=1 proto=tcpv4 source=192.0.2.1:58630
  backend=site-shop (id=3 mode=http) addr=127.0.0.1:40000
  server={server} (id=1) addr=127.0.0.1:8000
  task=0x55d1 (state=0x00 nice=0 calls=2 rate=0 exp=54s tid=0(1/0) age={age})
  txn=0x55d2 flags=0x40000 meth=3 status={status} req.st={state} rsp.st=MSG_RPBEFORE req.f=0x4d rsp.f=0x00
"""


def logged(
    request="GET /",
    status=200,
    *,
    second=1,
    client="192.0.2.1",
    server="site-shop/vps1",
    timers="0/0/1/19/25",
    end="----",
    retries="0",
):
    return (
        f"{START + second}.250000 haproxy[812]: {client}:50412 [14/Nov/2023:22:13:20.100] https~ {server} "
        f'{timers} {status} 198 - - {end} 2/2/1/1/{retries} 0/0 "{request} HTTP/1.1"\n'
    )


def run(lines, *options, periods=(0, 60), sessions="", journal="cat", notices="", first=0, is_logging=True, frontend=""):
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        script = (COMPONENT / "count-requests.sh").read_text()
        (folder / "count").write_text(script.replace("/etc/haproxy/", f"{folder}/"))
        (folder / "haproxy.cfg").write_text(f"frontend local\n    option dontlog-normal\nfrontend https\n    {frontend}\n")
        (folder / "notices").write_text(notices)
        (folder / "tests").touch()
        shutil.copy(COMPONENT / "count-requests.awk", folder / "count.awk")
        with (folder / "log").open("w", encoding="latin-1") as log:
            log.writelines(lines)
        (folder / "sessions").write_text(sessions)
        # A query without an end asks for the next line, or for the line that tests the log.
        next_line = f"echo {START + periods[-1]}.5; cat {folder}/tests"
        other_queries = f"*MESSAGE_ID*) cat {folder}/notices ;; *--system*) echo {first}.5 ;;"
        tests = folder / "tests" if is_logging else "/dev/null"
        programs = {
            "journalctl": f'case "$*" in {other_queries} *--until*) {journal} {folder}/log ;; *) {next_line} ;; esac',
            "socat": f'case "$*" in *:8404*) cat >{tests} ;; *) cat {folder}/sessions ;; esac',
            "sleep": "",
        }
        for program, text in programs.items():
            (folder / program).write_text(f"#!/bin/sh\n{text}\n")
            (folder / program).chmod(0o755)
        return subprocess.run(
            ["sh", folder / "count", *options, *(str(START + second) for second in periods)],
            env={"PATH": f"{folder}:{os.environ['PATH']}"},
            capture_output=True,
            text=True,
            check=False,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (64 << 20, 64 << 20)),
        )


def count(lines, *options, **keys):
    """The rows by `PERIOD SITE INSTANCE ROUTE`."""
    result = run(lines, *options, **keys)
    assert (result.returncode, result.stderr) == (0, ""), result
    assert len(result.stdout) < 65536
    assert result.stdout.splitlines()[-1].startswith("end ")
    rows = [line.split(" ") for line in result.stdout.splitlines() if line.startswith("row ")]
    return {" ".join(row[1:6]): Row(*(word if "," in word else int(word) for word in row[6:])) for row in rows}


class Routes(unittest.TestCase):
    def test_only_plain_words_of_a_path_are_printed(self):
        for request, route in [
            ("GET /", "GET /"),
            ("GET /?token=hunter", "GET /"),
            ("GET https://shop.example.org", "GET /"),
            ("POST https://shop.example.org/orders/17?next=/a/b", "POST /orders/*"),
            ("GET //api/v2/getUser/", "GET /api/v2/getUser"),
            ("GET /.well-known/security.txt", "GET /.well-known/security.txt"),
            ("GET /Account/Login", "GET /Account/Login"),
            ("GET /users/5f0c6f0e-3b1a-4c59-9d55-0d7f6a1e2b3c/edit", "GET /users/*/edit"),
            ("GET /reset/ghp_abcDEFghiJKLmno", "GET /reset/*"),
            ("GET /reset/qzwxecrvtbynumilokpj", "GET /reset/*"),
            ("GET /users/mia@example.org", "GET /users/*"),
            ("GET /cart;jsessionid=abc", "GET /*"),
            ("GET /<script>alert(1)</script>", "GET /*/*"),
            ("GET /a#1B[2Jb/\x1b/\xff", "GET /*/*/*"),
            ("GET /a/b/c/d/e/f/g", "GET /a/b/c/d/e"),
            ("<B> /", "- other"),
            ("OPTIONS *", "- other"),
        ]:
            self.assertEqual(list(count([logged(request)])), [f"1 shop - {route}"], request)

    def test_a_404_adds_no_route(self):
        rows = count([logged("GET /a"), logged("GET /a", 404), logged("GET /wp-admin", 404), logged("GET /17", 404)])
        self.assertEqual({key: row.requests for key, row in rows.items()}, {"1 shop - GET /a": 2, "1 shop - - other": 2})

    def test_a_million_paths_hide_no_failure_and_need_little_memory(self):
        def lines():
            for number in range(1_000_000):
                word = "".join(chr(97 + int(digit)) for digit in str(number))
                yield logged(f"GET /{word[:3]}/{word[3:]}", client=f"10.{number >> 16}.{number >> 8 & 255}.{number & 255}")
            yield from [logged("POST /checkout", 500)] * 3

        rows = count(lines())
        self.assertEqual(sum(row.requests for row in rows.values()), 1_000_003)
        self.assertEqual(rows["1 shop - POST /checkout"][:3], (3, 0, 3))


class Sums(unittest.TestCase):
    def test_a_failure_is_a_5xx_answer_or_none(self):
        for status, end, wanted in [
            (200, "----", (1, 0)),
            (101, "CD--", (1, 0)),
            (302, "LR--", (1, 0)),
            (403, "PR--", (0, 0)),
            (500, "----", (0, 1)),
            (502, "SH--", (0, 1)),
            (503, "SC--", (0, 1)),
            (504, "sH--", (0, 1)),
            (-1, "SH--", (0, 1)),
            (-1, "CH--", (0, 0)),
            (503, "CC--", (0, 0)),
        ]:
            (row,) = count([logged(status=status, end=end)]).values()
            self.assertEqual(row[:3], (1, *wanted), (status, end))

    def test_a_client_that_gives_up_after_a_long_wait_has_failed(self):
        for end, timers, failed in [
            ("CH--", "0/0/1/-1/8000", 1),
            ("CQ--", "0/8000/-1/-1/8000", 1),
            ("CD--", "0/0/1/-1/8000", 1),
            ("CR--", "0/-1/-1/-1/8000", 0),
        ]:
            (row,) = count([logged(status=400, end=end, timers=timers)]).values()
            self.assertEqual(row[:3], (1, 0, failed), end)

    def test_a_stream_that_the_client_resets_soon_has_not_failed(self):
        for status in [-1, 400, 502]:
            (row,) = count([logged(status=status, end="CD--", timers="0/0/1/-1/300")]).values()
            self.assertEqual(row[:3], (1, 0, 0), status)

    def test_the_time_ends_with_the_head_of_the_answer(self):
        (row,) = count([logged(timers="900/0/1/19/90000"), logged(status=504, timers="0/0/1/-1/60001")]).values()
        self.assertEqual((row.millis, row.durations), (60021, "0,1,0,0,0,0,0,0,0,0,1"))

    def test_rows_are_divided_by_period_and_instance(self):
        lines = [logged(second=9), logged(second=10, retries="+1", server="site-shop/vps2"), logged(server="site-blog/vps1")]
        lines += [logged(server="acme/acme"), f"{START}.1 haproxy[812]: Server site-shop/vps1 is DOWN\n"]
        rows = count(lines, "--instances", periods=(0, 10, 20))
        self.assertEqual(sorted(rows), ["1 blog vps1 GET /", "1 shop vps1 GET /", "2 shop vps2 GET /"])
        self.assertEqual(
            sorted(count(lines[::-1], "--recent", "shop", periods=(0, 10, 20))), ["1 shop - GET /", "2 shop - GET /"]
        )

    def test_a_row_singles_out_the_visitor_with_the_most_failures(self):
        lines = [logged(client="192.0.2.7")] * 5 + [logged(status=500, client="2001:db8::1")] * 3 + [logged(client="2001:db8::1")]
        (mixed,), (alone,), (other,) = (count(part).values() for part in (lines, lines[5:], lines[:5]))
        self.assertEqual(mixed[-3:], (alone.visitor, 1, 3))
        self.assertEqual(other[-2:], (5, 0))
        self.assertNotEqual(other.visitor, alone.visitor)

    def test_periods_that_do_not_fit_are_left_to_the_next_call(self):
        lines = [logged(server=f"site-site{site}/vps1", second=second) for second in (1, 61) for site in range(700)]
        self.assertEqual(run(lines, periods=(0, 60, 120)).stdout.splitlines()[-1], f"end {START + 60}")

    def test_a_log_that_cannot_be_read_is_not_an_empty_one(self):
        result = run([], journal="false")
        self.assertEqual((result.returncode, result.stdout), (1, ""))

    def test_only_complete_requests_without_an_answer_wait(self):
        waits = {"server": "vps1", "age": "1m3s", "status": -1, "state": "MSG_DONE"}
        others = [{"age": "4s"}, {"status": 101}, {"state": "MSG_DATA"}, {"age": "5s", "server": "vps2"}]
        sessions = "".join(SESSION.format(**waits | other) for other in [{}, {}, *others])
        printed = run([], "--instances", sessions=sessions).stdout.splitlines()
        self.assertEqual(sorted(printed[:-1]), ["waiting shop vps1 2", "waiting shop vps2 1"])


class Missing(unittest.TestCase):
    def reasons(self, ago=0, **keys):
        end = int(time.time()) - START - ago
        result = run([], periods=(end - 60, end), **keys)
        self.assertEqual((result.returncode, result.stderr), (0, ""))
        return [line.split()[1] for line in result.stdout.splitlines() if line.startswith("missing ")]

    def test_no_requests_are_no_loss(self):
        self.assertEqual(self.reasons(), [])

    def test_a_log_that_does_not_arrive_counts_only_for_the_present(self):
        self.assertEqual(self.reasons(is_logging=False), ["not-logged"])
        self.assertEqual(self.reasons(is_logging=False, ago=3600), [])

    def test_dropped_lines_are_reported_once(self):
        for notices, wanted in [
            ("Suppressed 812 messages from haproxy.service\n" * 2, ["rate-limit"]),
            ("Suppressed 812 messages from docker.service\n", []),
            ("windlass-dropped-logs 7\nServer site-shop/vps1 is DOWN\n", ["overload"]),
        ]:
            self.assertEqual(self.reasons(notices=notices, ago=3600), wanted)

    def test_a_line_of_the_owners_may_only_add_to_the_format(self):
        for line, wanted in [
            ("no log", ["own-log"]),
            ("option dontlog-normal", ["own-log"]),
            ('log-format "%ci %r"', ["own-log"]),
            ('log-format "${HAPROXY_HTTP_LOG_FMT} %sslv"', []),
            ("option httpslog", []),
            ("# no log", []),
        ]:
            self.assertEqual(self.reasons(frontend=line), wanted, line)

    def test_a_journal_that_begins_after_the_installation_has_lost_lines(self):
        now = int(time.time())
        self.assertEqual(self.reasons(ago=3600, first=now + 60), ["expired"])
        self.assertEqual(self.reasons(ago=3600, first=now - 60), [])
