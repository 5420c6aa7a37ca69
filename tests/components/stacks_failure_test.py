"""Which line of a log names the cause, and when crashes make a service unhealthy."""

from dataclasses import replace
from datetime import UTC, datetime

from stacks_fixture import CACHE, MIGRATE, WEB, Tables
from windlass_stacks import definitions
from windlass_stacks.status import crash_plan, log_plan, logs
from windlass_stacks.status.crash_plan import HOUR, Crash, Kind
from windlass_stacks.swarm import verdicts

TIME = "2026-01-01T10:00:00.123456789Z"
# Paragraphs of a name and a log. The cause is marked with `>`.
LOGS = """\
gunicorn
[2026-01-01 10:00:00 +0000] [7] [ERROR] Exception in worker process
Traceback (most recent call last):
  File "/app/errors.py", line 1, in <module>
    raise ImportError("FATAL: no")
>ModuleNotFoundError: No module named 'payments'
gunicorn.errors.HaltServer: <HaltServer 'Worker failed to boot.' 3>

Django
Traceback (most recent call last):
Running migrations:
  File "/app/manage.py", line 1, in <module>
>django.core.exceptions.ImproperlyConfigured: The SECRET_KEY setting must not be empty.
  Applying home.0004_bad...

Node
(node:1) DeprecationWarning: cannot use Buffer()
  throw new Error(message);
>Error [ERR_MODULE_NOT_FOUND]: Cannot find package 'express'
    at packageResolve (node:internal/modules/esm/resolve:854:9)
npm ERR! Lifecycle script `start` failed with error:

Go
level=warning msg="error: no cache"
>panic: runtime error: index out of range [3] with length 1
goroutine 1 [running]:

Go, structured
{"level":"info","msg":"failed logins are logged"}
>{"level":"fatal","msg":"no DATABASE_URL"}

Java
10:00:00 ERROR 1 --- [main] o.s.boot.SpringApplication : Application run failed
org.springframework.beans.factory.BeanCreationException: Error creating bean 'db'
\tat org.example.Main.main(Main.java:3)
Caused by: java.sql.SQLException: Communications link failure
The last packet sent successfully to the server was 0 milliseconds ago.
\t... 12 more
>Caused by: java.net.UnknownHostException: db
\t... 20 more

PHP
PHP Warning:  require(vendor/autoload.php): Failed to open stream
>NOTICE: PHP message: PHP Fatal error:  Uncaught Error: Class "Redis" not found in /app/index.php:3
#0 {main}

Ruby
>/app/boot.rb:3:in `require': cannot load such file -- pg (LoadError)
\tfrom /app/boot.rb:3:in `<main>'

Rust
thread 'main' panicked at src/main.rs:2:5:
>PORT must be set
note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace

nginx
>2026/01/01 10:00:00 [emerg] 1#1: host not found in upstream "web"

a shell
>mkdir: cannot create directory '/var/lib/gitea': Permission denied
exiting

no error
[INFO] Control socket listening, errors go to stderr
10.0.0.1 - - "GET /error HTTP/1.1" 200 2"""


def ends(*times: int, uptime: float = 25, kind: Kind = Kind.EXIT) -> list[Crash]:
    return [Crash(kind, time, f"c{time}", "", uptime) for time in times]


class Logs(Tables):
    def test_the_first_error(self) -> None:
        rows = []
        for name, *texts in (paragraph.split("\n") for paragraph in LOGS.split("\n\n")):
            marked = next((index for index, text in enumerate(texts) if text.startswith(">")), None)
            rows.append((name, [(TIME, text.removeprefix(">")) for text in texts], True, marked))
        rows.append(("an error that it survived", [("2026-01-01T09:00:00Z", "KeyError: 1"), (TIME, "OSError: 2")], True, 1))
        self.check(log_plan.first_error, [*rows, ("no log", [], True, None)])

    def test_the_last_error(self) -> None:
        def last(texts: list[str]) -> str | None:
            lines = [("2026-01-01T09:00:00Z", "FATAL: long ago"), *((TIME, text) for text in texts)]
            index = log_plan.last_error(lines, datetime(2026, 1, 1, 9, 58, tzinfo=UTC))
            return None if index is None else lines[index][1]

        traceback = ["Traceback (most recent call last):", '  File "/app/views.py", line 1, in order']
        rows = [
            ("the later of two", ["KeyError: 1", "KeyError: 2", '"POST /orders HTTP/1.1" 500 9'], "KeyError: 2"),
            ("before a vaguer one", ["KeyError: 1", "upstream failed"], "KeyError: 1"),
            (
                "an exception of any name",
                ["KeyError: 1", *traceback, "shop.OutOfStock: 7", "ERROR /orders"],
                "shop.OutOfStock: 7",
            ),
            ("a full log", [f"ERROR number {number}" for number in range(1000)], "ERROR number 999"),
            ("only an old one", ["[INFO] listening"], None),
        ]
        self.check(last, rows)

    def test_an_error_does_not_quote_a_request(self) -> None:
        rows = [
            ("a query", 'KeyError at "/orders?card=4111&x=1" now', 'KeyError at "/orders?…" now'),
            ("a token", "ERROR GET /reset/a8f3k2m9x7c1v5b4n6/done", "ERROR GET /reset/*/done"),
            ("one with dots", "ERROR GET /login/eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJh.c2ln", "ERROR GET /login/*"),
            ("a file and a question", "Is /app/order_confirmation.py there? No", "Is /app/order_confirmation.py there? No"),
        ]
        self.check(log_plan.without_requests, rows)

    def test_the_message_of_a_program_that_quit(self) -> None:
        def message(texts: list[str]) -> int | None:
            """Lines of standard error are marked with `!`."""
            lines = [(f"2026-01-01T10:00:0{index}.1Z", text) for index, text in enumerate(texts)]
            stderr = {time for time, text in lines if text.startswith("!")}
            return log_plan.exit_message([(time, text.removeprefix("!")) for time, text in lines], stderr)

        rows = [
            ("without a telling word", ["starting", "!set SMTP_HOST", "bye"], 1),
            ("before its usage", ["!-port is required", "!Usage of app:", "!  -port int"], 0),
            ("after a harmless word", ["0 failed", "!the licence has expired"], 1),
            ("a clear error elsewhere", ["FATAL: no database", "!stopping"], 0),
            ("only a warning", ["!WARNING: nothing to serve"], 0),
            ("a terminal has one stream", ["set SMTP_HOST"], 0),
            ("only routine", ["[INFO] listening"], None),
        ]
        self.check(message, rows)

    def test_a_failed_build_belongs_to_no_service(self) -> None:
        build = {"service": "migrate", "failed": True, "build": True}
        job, success = {"service": "migrate", "failed": True}, {"service": "web", "failed": False}
        self.check(log_plan.origin_of, [("a build", build, "build"), ("a job, as 0.7.0 kept it", job, "migrate")])
        kept = [build, job, success]
        self.check(log_plan.failures_of, [("another service", kept, "web", [build]), ("the stack", kept, "", [build, job])])

    def test_a_lasting_crash_loop(self) -> None:
        rows = [
            ("it goes on", ends(0, 5, 10, 15, 20, uptime=0), 24, True),
            ("it is young", ends(0, 5, 10, uptime=0), 11, False),
            ("it has missed two rounds", ends(0, 5, 10, 15, 20, uptime=0), 31, False),
            ("two short loops", ends(0, 5, 10, 900, 905, uptime=0), 906, False),
        ]
        self.check(crash_plan.is_lasting, rows)

    def test_an_excerpt_has_the_error_and_the_end(self) -> None:
        texts = logs.Log([(TIME, f"{number} " + "ü" * 400) for number in range(5000)], 7).texts()
        self.assertLess({"6", "7", "8", "4999"}, {text.split()[0] for text in texts})
        self.assertLess(len("".join(texts).encode()), logs.REPORTED_BYTES)

    def test_secrets(self) -> None:
        rows = [
            ("known", "mysql://a:hunter2@db", "mysql://a:${password}@db"),
            ("coloured", "hun\x1b[31mter2\r", "${password}"),
            ("unknown, in an address", "redis://:abc@cache", "redis://:***@cache"),
            ("unknown, in settings", "API_KEY=abc {'token': 'def'}", "API_KEY=*** {'token': '***'}"),
            ("no value", "denied (using password: YES)", "denied (using password: YES)"),
        ]
        self.check(lambda text: logs.shown(WEB, text), rows)

    def test_headlines(self) -> None:
        exited, starting = {"Status": {"State": "failed", "Err": "task: non-zero exit (1)"}}, {"Status": {"State": "starting"}}
        rows = [
            ("a crash", WEB, exited, False, "vps1", "shop 1 crashed at start on vps1"),
            ("a killed child", WEB, starting, True, "vps1", "shop 1 ran out of memory at start on vps1"),
            ("a job", MIGRATE, exited, False, "vps2", "shop 1 failed in its job migrate on vps2"),
            ("another image", replace(CACHE, is_main=False), starting, False, "a", "cache 1 of shop did not become healthy on a"),
            ("no node", WEB, {"Status": {"State": "pending"}}, False, "", "shop 1 could not start"),
        ]
        self.check(verdicts.headline, rows)

    def test_mounted_texts(self) -> None:
        listing = 'file "/a"\na| $x | y\r\na| \na| \n\ntemplate "/b"\nb| ${key} $$\n\n'
        self.assertEqual(definitions.mounted_texts(listing), {"/a": "$$x | y\r\n\n", "/b": "${key} $$"})


class Crashes(Tables):
    def test_which_end_is_a_crash(self) -> None:
        def judge(events: list[tuple[str, ...]]) -> Kind | None:
            containers = crash_plan.Containers()
            return [containers.judge("c", *event) for event in [*events, ("die",)]][-1]

        rows = [
            ("unasked", [], Kind.EXIT),
            ("stopped, and killed after its grace period", [("kill", "15"), ("kill", "9")], None),
            ("after a reload", [("kill", "1")], Kind.EXIT),
            ("stopped by its health check", [("health_status: unhealthy",), ("kill", "15")], Kind.UNHEALTHY),
            ("unhealthy while it stops", [("kill", "15"), ("health_status: unhealthy",)], None),
        ]
        self.check(judge, rows)

    def test_how_many_are_reported(self) -> None:
        kill = ends(30, kind=Kind.MEMORY)
        rows = [
            ("two crashes", ends(30, 60), 61, 0),
            ("a loop, between two crashes", ends(30, 60, 90), 119, 3),
            ("a loop that moved to other nodes for two rounds", ends(30, 60, 90), 180, 3),
            ("a slow loop", ends(HOUR, 2 * HOUR, 3 * HOUR, uptime=HOUR), 4 * HOUR, 3),
            ("a loop that ended", ends(30, 60, 90), 300, 0),
            ("its database is back", ends(1, uptime=HOUR) + ends(5, 10, uptime=1), 50, 0),
            ("a new release", ends(30, 60, 90), 101, 100, 0),
            ("one kill", kill, HOUR, 1),
            ("an old kill", kill, 2 * HOUR, 0),
            ("a kill before a restart", kill, 50, 40, 0),
            ("a kill while the container started", kill, 50, 40, ["c30"], 1),
        ]
        self.check(lambda *arguments: len(crash_plan.ongoing(*arguments)), rows)

    def test_the_crashes_of_earlier_releases_are_settled(self) -> None:
        earlier, own = Crash(Kind.EXIT, 10, "old", "", 1), Crash(Kind.EXIT, 30, "new", "", 1)
        kill = Crash(Kind.MEMORY, 15, "running", "", 1)
        self.assertEqual(crash_plan.unsettled([earlier, kill, own], 40, 20, ["running"]), [kill, own])

    def test_a_repeated_event_counts_once(self) -> None:
        known = {"web": ends(30)}
        self.assertEqual(crash_plan.with_crash(known, "web", ends(30)[0]), known)
        self.assertEqual(crash_plan.with_crash(known, "web", ends(31)[0]), {"web": ends(30, 31)})
