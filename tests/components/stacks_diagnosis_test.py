"""What a failed first release is told, and which command it gets."""

from dataclasses import replace

from stacks_fixture import Tables, service
from windlass_stacks.diagnosis import data_plan, log_plan, plan, port_plan
from windlass_stacks.diagnosis.log_plan import Surroundings, Volume
from windlass_stacks.diagnosis.plan import Diagnosis, Sample
from windlass_stacks.errors import ContainerError
from windlass_stacks.keep.evidence_plan import Evidence, Finding
from windlass_stacks.rendered import Server, Site
from windlass_stacks.status.log_plan import first_error

WEB = service("web", "published", ports=[{"published": 9001, "target": 3000, "protocol": "tcp"}])
SITE = Site(9001, "http", "shop.example.org", "/", [200, "301-308"], {}, name="shop")
POSTGRES, REDIS = replace(service("pg"), server=Server("postgres")), replace(service("kv"), server=Server("redis"))


def options(found: Diagnosis | None) -> str | None:
    """The command without its common words, with `!` if the diagnosis may end the wait."""
    if not found:
        return None
    return found.command.replace("windlass app ", "").replace(" shop", "", 1) + ("!" if found.is_conclusive else "")


class Ports(Tables):
    def diagnose(self, listeners: str, answers: dict[str, int], site: Site = SITE, **facts: object) -> str | None:
        ends = [(address, int(port)) for address, _, port in (end.rpartition(":") for end in listeners.split())]

        def ask(_address: str, port: int, path: str) -> int:
            return answers.get(f"{port}{path}", answers.get(str(port), 0))

        return options(port_plan.diagnose(WEB, site, port_plan.Container(ends, **facts), ask))

    def test_ports_and_paths(self) -> None:
        rows = [
            ("nothing listens yet", "", {}, None),
            ("healthy", "*:3000", {"3000": 200}, None),
            ("warming up", "*:3000", {"3000": 503, "3000/health": 200}, None),
            ("its first page fails", "*:3000", {"3000": 500, "3000/health": 200}, None),
            ("another port", "0.0.0.0:8080", {"8080": 302}, "set --port 8080!"),
            ("beside one for metrics", "*:2112 [::]:8080", {"2112": 404, "8080": 200}, "set --port 8080!"),
            ("only one for metrics", "*:2112", {"2112": 404}, "set --port 2112"),
            ("and no first page", "*:8080", {"8080": 404, "8080/up": 200}, "set --port 8080 --health /up"),
            ("FastCGI", "*:9000", {}, ""),
            ("an API", "*:3000", {"3000": 404, "3000/healthz": 200}, "set --health /healthz!"),
            ("alive, but not ready", "*:3000", {"3000": 404, "3000/healthz": 200, "3000/readyz": 503}, ""),
            ("no page at all", "*:3000", {"3000": 404}, ""),
            ("a private helper", "127.0.0.1:6379", {}, None),
        ]
        self.check(self.diagnose, rows)

    def test_a_declared_port_may_still_open(self) -> None:
        self.assertEqual(self.diagnose("*:8080", {"8080": 200}, exposed=["3000/tcp"]), "set --port 8080")

    def test_only_the_main_site_gets_a_command(self) -> None:
        self.assertEqual(self.diagnose("*:8080", {"8080": 200}, replace(SITE, name="shop-api")), "!")

    def test_loopback(self) -> None:
        def diagnose(listener: str, command_line: str, environment: dict[str, str]) -> str | None:
            return self.diagnose(listener, {"3000": 200, "8000": 200}, command_line=command_line, environment=environment)

        local = "127.0.0.1:3000"
        rows = [
            ("the usual variable", local, "node a.js", {"DB_HOST": "localhost"}, "env HOST=0.0.0.0!"),
            ("its own variable", "[::1]:3000", "app", {"LISTEN_ADDR": "localhost:3000"}, "env LISTEN_ADDR=0.0.0.0:3000!"),
            ("Flask", local, "python /bin/flask run", {}, "env FLASK_RUN_HOST=0.0.0.0!"),
            ("also another port", "127.0.0.1:8000", "gunicorn a", {}, "env GUNICORN_CMD_ARGS=--bind=0.0.0.0:3000"),
            ("its host name", "10.0.1.4:3000", "node server.js", {"HOSTNAME": "a"}, "env HOSTNAME=0.0.0.0!"),
            ("in its command", local, "uvicorn --host 127.0.0.1", {}, "!"),
            ("the variable did not help", local, "node a.js", {"HOST": "0.0.0.0"}, "!"),
        ]
        self.check(diagnose, rows)

    def test_only_a_resting_container_is_given_up(self) -> None:
        before = Sample("c", Diagnosis("listens on port 1"), 100, 4)
        rows = [
            ("at rest", {}, True),
            ("too soon", {"time": 105}, False),
            ("at work", {"processor_seconds": 5}, False),
            ("its script sleeps", {"is_sleeping": True}, False),
            ("it has opened another port", {"diagnosis": Diagnosis("listens on port 2")}, False),
            ("it was restarted", {"container": "d"}, False),
        ]
        later = replace(before, time=115, processor_seconds=4.1)
        self.check(lambda changes: plan.has_lasted(before, replace(later, **changes)), rows)


class Logs(Tables):
    def diagnose(self, log: str, environment: dict[str, str] | None = None, siblings: tuple = (), **facts: object) -> str | None:
        lines, everything = log.split("\n"), [WEB, *siblings]
        error = first_error([("2026-01-01T10:00:00Z", line) for line in lines]) or 0
        around = Surroundings(environment or {}, everything, log_plan.host_names(WEB, everything), **facts)
        return options(log_plan.diagnose(WEB, lines, error, around))

    def test_variables(self) -> None:
        python = 'Traceback (most recent call last):\n  File "<frozen os>", line 679, in __getitem__\n'
        pydantic = "pydantic_core.ValidationError: 2 validation errors for Settings\napi_key\n  Field required [type=missing]\n"
        asked = "env --secret API_KEY!"
        rows = [
            ("Node", "Error: API_KEY is not set", asked),
            ("Python", python + "KeyError: 'API_KEY'", asked),
            ("a dictionary", "KeyError: 'API_KEY'", None),
            ("django-environ", "ImproperlyConfigured: Set the API_KEY environment variable", asked),
            ("pydantic", pydantic + "smtp\n  Field required", "env --secret API_KEY --secret SMTP!"),
            ("Ruby", 'a.rb:1:in `fetch\': key not found: "API_KEY" (KeyError)', asked),
            ("Spring", "IllegalArgumentException: Could not resolve placeholder 'API_KEY' in value \"${API_KEY}\"", asked),
            ("Elixir", '** (System.EnvError) could not fetch environment variable "API_KEY" because it is not set', asked),
            ("Go", "FATAL required key API_KEY missing value", asked),
            ("a shell", "start.sh: line 3: API_KEY: unbound variable", asked),
            ("a list", "Error: Invalid environment variables:\n  API_KEY: expected string", asked),
            ("one word", "Error: PORT is required", "env PORT=3000!"),
            ("it is set", "Error: TITLE_TEXT is missing a colon", {"TITLE_TEXT": "a"}, None),
            ("an optional one", "SMTP_HOST is not set\nError: the disk is full", None),
            ("a warning", "Error: the disk is full\nWARN SMTP_HOST is not set", None),
            ("a name in the code", "ReferenceError: ENV_NAME is not defined in env", None),
            ("a module", "Error [ERR_MODULE_NOT_FOUND]: missing x\n  code: 'MODULE_NOT_FOUND',\n  requireStack: []", None),
            ("SQL", "ERROR: missing FROM-clause entry in SELECT", None),
            ("a database", "Error: DATABASE_URL must be set for mysql2", "set --database mariadb!"),
            ("that it has", "Error: DATABASE_URL must be set", {}, (POSTGRES,), "env --secret DATABASE_URL!"),
            ("Redis", "Error: missing REDIS_URL", "set --redis!"),
        ]
        self.check(self.diagnose, rows)

    def test_hosts(self) -> None:
        node, refused = "Error: getaddrinfo ENOTFOUND ", "Error: connect ECONNREFUSED 127.0.0.1:"
        rows = [
            ("Node", node + "redis", "set --redis!"),
            ("Valkey", node + "valkey", "set --valkey!"),
            ("psycopg", 'psycopg2.OperationalError: could not translate host name "db" to address', "set --database postgres!"),
            ("PHP", "SQLSTATE[HY000] [2002] getaddrinfo for mysql failed", "set --database mariadb!"),
            ("redis-py", "ConnectionError: Error -2 connecting to cache:6379. Name or service not known.", "set --redis!"),
            ("Go", "panic: dial tcp: lookup mail on 127.0.0.11:53: no such host", {"SMTP": "smtp://mail"}, "env --secret SMTP!"),
            ("in its code", "Caused by: java.net.UnknownHostException: search", "!"),
            ("unnamed", "OSError: [Errno -2] Name or service not known", {"A": "mysql://a:b@sql/a"}, "set --database mariadb!"),
            ("on the internet", node + "api.example.org", ""),
            ("a service that starts later", node + "kv", {}, (REDIS,), None),
            ("another name", node + "redis", {"REDIS_URL": "redis://redis:6379/1"}, (REDIS,), "env REDIS_URL=redis://kv:6379/1!"),
            ("with a password", node + "db", {"URL": "postgres://a:b@db/a"}, (POSTGRES,), "env --secret URL!"),
            ("localhost", refused + "5432", "set --database postgres!"),
            ("beside its own", refused + "5432", {"DB_HOST": "localhost", "HOST": "localhost"}, (POSTGRES,), "env DB_HOST=pg!"),
            ("a module", "ModuleNotFoundError: No module named 'payments'", {"REDIS_URL": "redis://cache"}, None),
            ("a file", "FileNotFoundError: [Errno 2] No such file or directory: 'a'", {"A": "mysql://sql/a"}, None),
            ("a helper of its own", refused + "4000", None),
            ("a database that starts", "Error: connect ECONNREFUSED 10.0.1.4:5432", None),
        ]
        self.check(self.diagnose, rows)

    def test_volumes(self) -> None:
        data, denied = Volume("shop_data", "/app/data", is_empty=True), "Error: EACCES: permission denied, open "
        folder = "set --volume ./data:/app/data!"
        rows = [
            ("in it", denied + "'/app/data/a'", [data], folder),
            ("relative", "PermissionError: [Errno 13] Permission denied: 'data/a'", [data], folder),
            ("SQLite", "sqlite3.OperationalError: unable to open database file", [data], folder),
            ("elsewhere", denied + "'/app/database/a'", [data], None),
            ("in a longer word", "Error: DatabaseAccessException: /app/data/a is corrupt", [data], None),
            ("in another one", "Error: no rolePermission in /app/data/a", [data], None),
            ("the volume is writable", denied + "'/app/data/a'", [], None),
            ("a folder would hide its files", denied + "'/app/data/a'", [replace(data, is_empty=False)], "!"),
            ("no word of a command", denied + "'/a/b'", [data, Volume("shop_b", "/a", True), Volume("c", "/$(id)", True)], "!"),
        ]
        self.check(lambda log, volumes: self.diagnose(log, closed_volumes=volumes, working_folder="/app"), rows)

    def test_the_command_outlasts_a_long_cause(self) -> None:
        remedy = "windlass app env shop " + "--secret ABC " * 17
        message = str(ContainerError("shop 1 crashed " * 20, "ü" * 900, "windlass app logs shop", [], remedy))
        self.assertLessEqual(len(f"error: {message}\n".encode()), 900)
        self.assertTrue(message.endswith(f"ü...; fix with `{remedy}`"))


class Data(Tables):
    def test_only_databases_get_a_warning(self) -> None:
        rows = [
            ("a folder", Finding("/app/var/db", Evidence.DATABASE), ["windlass app set shop --volume ./web-db:/app/var/db"]),
            ("a hostile name", Finding("/a b;c", Evidence.DATABASE), ["windlass run stacks move shop"]),
            ("a volume would hide the code", Finding("/app/a.db", Evidence.FILE_AMONG_CODE), []),
        ]
        self.check(lambda finding: data_plan.of_finding(WEB, finding).split("`")[1:2], rows)
        self.assertEqual(data_plan.of_finding(WEB, Finding("/app/uploads", Evidence.UPLOADS)), "")
