"""`windlass-load` against a real PostgreSQL and two real members of Galera, on loopback. Needs root.

WINDLASS_SOURCE_BIN names the programs of another PostgreSQL version for the server that is dumped.
The cases with the custom format fail if that version is newer.
"""

import gzip
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from import_paths import COMPONENTS, LIBRARY
from mariadb_fixture import Member, free_port, wait_until
from windlass_lib.leftovers.databases import Databases, MariadbDatabases, PostgresqlDatabases
from windlass_stacks.database.source import Source, turn_away_writers

HERE = Path(__file__).resolve().parent
PROGRAM = f"""
import pathlib, sys
sys.path[:0] = ["{COMPONENTS}/databases", "{LIBRARY}"]
from windlass_load import cli, mariadb
cli.FOLDER = mariadb.STATE = pathlib.Path(sys.argv[1])
# The members listen on no port.
login = cli.Login
cli.Login = lambda _, *who: login(f"--socket={{sys.argv[1]}}/first/socket", *who)
sys.exit(cli.main(sys.argv[2:]))
"""


def run(*command: object, given: bytes = b"", **options) -> bytes:
    done = subprocess.run(list(map(str, command)), input=given, capture_output=True, timeout=300, cwd="/", **options)
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout


class Loads(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.stack = cls.enterClassContext(ExitStack())
        cls.folder = Path(cls.stack.enter_context(tempfile.TemporaryDirectory()))
        cls.folder.chmod(0o777)

    @classmethod
    def put(cls, name: str, content: str) -> None:
        (cls.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (cls.folder / name).write_text(content)
        (cls.folder / name).chmod(0o755)

    def start(self, *words: str, **variables: str) -> subprocess.Popen:
        environment = os.environ | {"PATH": f"{self.folder}/bin:{os.environ['PATH']}"} | variables
        command = [sys.executable, "-Bc", PROGRAM, self.folder, *words]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        process = self.enterContext(subprocess.Popen(command, env=environment, **pipes))
        self.addCleanup(process.kill)
        return process

    def ends(self, process: subprocess.Popen, given: bytes, status: int, message: str) -> str:
        said = process.communicate(given, timeout=300)[0].decode()
        self.assertEqual((process.returncode, message in said, "Traceback" in said), (status, True, False), said)
        return said

    def loads(self, dump: bytes, message: str, source: str = "", replace: str = "true", sort: str = "") -> str:
        return self.ends(self.start("load", "wiki", replace, source, sort), dump, 0, message)

    def refuses(self, cases: list[tuple[bytes, str]], source: str = "", replace: str = "true", sort: str = "") -> None:
        before = self.state()
        for dump, message in cases:
            with self.subTest(message, end=dump[-60:]):
                self.ends(self.start("load", "wiki", replace, source, sort), dump, 1, message)
                self.assertEqual(self.state(), before)

    def cleans_replaced_data(self, databases: Databases, dump: bytes, empty_live_table: Callable[[], object]) -> None:
        def newest():
            return [*databases.replaced("db")][-1]

        self.loads(dump, "rows in")
        self.loads(dump, "windlass_replaced_")
        offered = newest()
        self.assertEqual(offered.verdict, ("replaced", "replaced by wiki"))
        self.assertGreater(offered.measure(), 0)
        empty_live_table()
        self.assertRegex(" ".join(newest().verdict), "^kept only copy of the rows of")
        offered.remove()
        self.assertNotIn(offered.name, [leftover.name for leftover in databases.replaced("db")])

    def survives_interruptions(self, dump: bytes) -> None:
        before = self.state()
        for is_killed in (False, True):
            process = self.start("load", "wiki", "true", "", "")
            process.stdin.write(dump[: len(dump) // 2])
            process.kill() if is_killed else process.terminate()
            process.wait(60)
            self.assertEqual(self.state() != before, is_killed)
        self.loads(dump, "Loaded")
        self.assertNotRegex(self.state(), "windlass_(restore|load)")


class Server:
    def __init__(self, stack: ExitStack, data: Path, programs: Path) -> None:
        self.data, port = data, free_port()
        self.enter = ("env", f"PATH={programs}:{os.defpath}", f"PGHOST={data}", f"PGPORT={port}", "PGUSER=postgres")
        options = ("--no-sync", "-Upostgres", "--locale=C.UTF-8", "--auth-local=trust", "--auth-host=scram-sha-256")
        run(programs / "initdb", *options, data, user="nobody")
        control = (programs / "pg_ctl", "-D", data, "-l", data / "log")
        locales = os.environ | {"LOCPATH": f"{data.parent}:/usr/lib/locale"}
        run(*control, "-o", f"-F -h 127.0.0.1 -p {port} -k {data}", "start", user="nobody", env=locales)
        stack.callback(run, *control, "-m", "immediate", "stop", user="nobody")

    def sql(self, script: str, database: str = "postgres") -> str:
        return run(*self.enter, "psql", "-XqAt", "-vON_ERROR_STOP=1", database, given=script.encode()).decode().strip()


class PostgreSQL(Loads):
    ROWS = "5,005 rows in 5 tables"

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        programs = max(Path("/usr/lib/postgresql").glob("*/bin/initdb")).parent
        run("localedef", "--no-archive", "-i", "en_US", "-f", "UTF-8", cls.folder / "en_US.utf8")
        cls.new = Server(cls.stack, cls.folder / "new", programs)
        cls.old = Server(cls.stack, cls.folder / "old", Path(os.environ.get("WINDLASS_SOURCE_BIN", programs)))
        cls.old.sql('CREATE DATABASE "old-wiki"')
        cls.old.sql((HERE / "dumps/postgresql.sql").read_text(), "old-wiki")
        cls.source = Source(cls.old.enter, str(cls.old.data), "old-wiki")
        cls.new.sql("CREATE ROLE wiki LOGIN; CREATE DATABASE other")
        cls.put("bin/windlass-postgresql", f'#!/bin/sh\nshift; exec {" ".join(cls.new.enter)} "$@"')
        cls.put("bin/windlass-pg-databases", "#!/bin/sh")

    def setUp(self, options: str = "", locale: str = "") -> None:
        self.put("postgresql/defined/wiki.json", json.dumps({"name": "wiki", "locale": locale}))
        self.new.sql(f"DROP DATABASE IF EXISTS wiki WITH (FORCE); CREATE DATABASE wiki OWNER wiki TEMPLATE template0 {options}")
        self.new.sql("CREATE EXTENSION pg_buffercache", "wiki")

    def dump(self, *options: str) -> bytes:
        return run(*self.old.enter, "pg_dump", *options, "old-wiki")

    def state(self) -> str:
        return self.new.sql("SELECT oid, datname FROM pg_database ORDER BY 1; SELECT rolname FROM pg_roles ORDER BY 1")

    def receive(self, is_trial: bool = False, sort: str = "") -> subprocess.Popen:
        order = {"database": "wiki", "is_trial": is_trial, "may_replace": False, "sort": sort, "command": "move"}
        return self.start("receive", WINDLASS_STEP=json.dumps(order))

    def order(self) -> str:
        return self.new.sql("SELECT string_agg(w, '|' ORDER BY w) FROM unnest('{ab,B,a c}'::text[]) w", "wiki")

    def test_a_load_changes_no_order_unasked(self) -> None:
        english, archive = "LOCALE 'en_US.utf8'", self.dump("-Fc")
        for dump in (archive, self.dump("--create", "--clean"), run(*self.old.enter, "pg_dumpall")):
            self.setUp(english)
            self.refuses([(dump, "run `windlass run databases load wiki replace=true sort=source`")])
            self.assertNotIn("sorts text", self.loads(dump, self.ROWS, sort="source"))
            self.assertEqual(self.order(), "B|a c|ab")
        icu = self.dump("--create").replace(b"LOCALE_PROVIDER = libc", b"LOCALE_PROVIDER = icu ICU_LOCALE = 'de-DE'")
        self.loads(icu, self.ROWS, sort="source")
        self.assertEqual(self.order(), "a c|ab|B")
        self.setUp(english)
        self.loads(archive, "sorts text by en_US (glibc); its source sorts by code point", sort="target")
        self.loads(self.dump(), "sorts text by en_US (glibc); the dump does not name")
        self.assertEqual(self.order(), "ab|a c|B")
        self.setUp("LOCALE_PROVIDER icu ICU_LOCALE 'en-US'", "en-US")
        self.refuses([(archive, "replace=true sort=target`")], sort="source")

    def test_a_move_goes_by_how_the_container_sorts(self) -> None:
        self.setUp("LOCALE 'en_US.utf8'")
        self.assertEqual(Source(self.new.enter, "", "wiki").order_comment(), "")
        claimed = self.dump("--create").replace(b"'C.UTF-8'", b"'en_US.utf8'") + self.source.expectation().encode()
        self.ends(self.receive(is_trial=True), b"1\n\n" + claimed, 0, "accepts its schema")
        as_on_alpine = f"1\n{self.source.order_comment()}\n".encode() + claimed
        self.ends(self.receive(is_trial=True), as_on_alpine, 1, "run `move sort=source`")
        self.ends(self.receive(sort="source"), as_on_alpine, 0, "All checksums match")
        self.assertEqual(self.order(), "B|a c|ab")

    def test_every_form_gives_the_owner_the_same_data(self) -> None:
        forms = ("-Fp", "-Z1", "-Fc", "--column-inserts", "--clean", "--clean --if-exists --create", "--quote-all-identifiers")
        dumps = {form: self.dump(*form.split()) for form in forms}
        dumps |= {"all": run(*self.old.enter, "pg_dumpall", "--clean"), "custom gzip": gzip.compress(dumps["-Fc"])}
        dumps["from a terminal"] = dumps["-Fp"].replace(b"\n", b"\r\n")
        for form, dump in dumps.items():
            with self.subTest(form):
                self.loads(dump, self.ROWS)
                self.assertEqual(Source(self.new.enter, "", "wiki").expectation(), self.source.expectation())
                uses = "SELECT nextval('pages_id_seq'), atomic(), quoted(), length(lo_get(4242)), count FROM total"
                changes = 'ALTER TABLE visits ADD n int; DROP SCHEMA "odd; name" CASCADE; DROP TYPE mood CASCADE'
                self.assertEqual(self.new.sql(f"SET ROLE wiki; {uses}; {changes}", "wiki"), "5004|2|;|2500000|5002")

    def test_a_bad_dump_changes_nothing(self) -> None:
        plain = self.dump()
        cuts = [dump[:end] for dump in (plain, self.dump("-Fc"), self.dump("-Z1")) for end in (len(dump) // 10, -200)]
        self.refuses([(cut, "incomplete") for cut in (*cuts, plain[: plain.index(b"CREATE INDEX")])])
        self.refuses([(b"", "empty"), (b"-- MySQL dump 10", "for MariaDB"), (b"SELECT 1;", "not a dump"), (b"PK\3\4", "neither")])
        self.refuses([(self.dump("--data-only"), "does not exist"), (plain.replace(b"pg_buffercache", b"dblink"), "Add dblink")])

    def test_a_dump_stays_in_its_database(self) -> None:
        marker = self.folder / "marker"
        cases = {
            f"\\! touch {marker}": "not allowed",
            f"RESET ROLE; COPY t TO PROGRAM 'touch {marker}';": "pg_execute_server_program",
            "drop database other;": "must be owner",
            "drop database wiki;": "must be owner",
            "\\connect other\nCREATE TABLE u ();": "several databases",
        }
        frame = "-- PostgreSQL database dump\nCREATE TABLE public.t ();\n{}\n-- PostgreSQL database dump complete\n"
        self.refuses([(frame.format(text).encode(), message) for text, message in cases.items()])
        self.assertFalse(marker.exists())

    def test_data_is_replaced_only_on_request_and_kept(self) -> None:
        self.assertNotIn("replaced", self.loads(self.dump(), self.ROWS, replace=""))
        self.new.sql("CREATE TABLE mine AS SELECT 7", "wiki")
        self.refuses([(self.dump(), "already has data")], replace="")
        self.enterContext(subprocess.Popen([*self.new.enter, "psql", "wiki"], stdin=subprocess.PIPE))
        kept = self.loads(self.dump(), "The replaced data").split()[-1].rstrip(".")
        self.assertEqual(self.new.sql("TABLE mine", kept), "7")

    def test_an_interrupted_load_can_be_repeated(self) -> None:
        self.survives_interruptions(self.dump())

    def test_replaced_data_is_offered_unless_it_is_the_only_copy(self) -> None:
        empty = r"SELECT format('TRUNCATE %I CASCADE', tablename) FROM pg_tables WHERE schemaname = 'public' \gexec"
        self.cleans_replaced_data(PostgresqlDatabases(self.new.sql), self.dump(), lambda: self.new.sql(empty, "wiki"))

    def test_a_lost_primary_ends_the_load(self) -> None:
        process, rows = self.start("load", "wiki", "", "", ""), b"row\n" * 500000
        process.stdin.write(b"-- PostgreSQL database dump\nCREATE TABLE public.t (a text); COPY public.t FROM stdin;\n" + rows)
        self.new.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datid > 0 AND pid != pg_backend_pid()")
        self.assertEqual(self.ends(process, rows, 1, "primary was lost. wiki is unchanged").splitlines()[2:], [])
        self.loads(self.dump(), self.ROWS, replace="")

    def test_a_load_waits_for_a_slow_standby(self) -> None:
        logs = self.enterContext(tempfile.TemporaryDirectory())
        standby = self.enterContext(subprocess.Popen([*self.new.enter, "pg_receivewal", "--synchronous", "-D", logs]))
        self.addCleanup(standby.kill)
        lag = "SELECT pg_current_wal_lsn() - flush_lsn FROM pg_stat_replication WHERE state = 'streaming'"
        wait_until(lambda: self.new.sql(lag))
        standby.send_signal(signal.SIGSTOP)
        rows = b"INSERT INTO public.t SELECT repeat('x', 1000) FROM generate_series(1, 1000);\n" * 100
        dump = b"-- PostgreSQL database dump\nCREATE TABLE public.t (a text);" + rows + b"-- PostgreSQL database dump complete"
        process = self.start("load", "wiki", "", "", "")
        process.stdin.write(dump)
        process.stdin.flush()
        self.assertIn(b"MB read", process.stdout.readline())
        self.assertLess(int(self.new.sql(lag)), 60 << 20)
        standby.send_signal(signal.SIGCONT)
        self.ends(process, b"", 0, "100,000 rows")

    def test_a_move_compares_rows_sequences_and_large_objects(self) -> None:
        dump, expectation, before = b"1\n" + self.dump("--create"), self.source.expectation().encode(), self.state()
        self.ends(self.receive(is_trial=True), b"1\n" + self.dump("--schema-only"), 0, "accepts its schema")
        self.ends(self.receive(), b"%d\n" % shutil.disk_usage(self.folder).total, 1, "too little")
        self.ends(self.receive(), dump, 1, "no checksums")
        for old, new, name in (
            (b"\tinherited", b"\tx", "drafts"),
            (b"5003, true", b"9, true", "_seq"),
            (b"6c617267", b"00", "large"),
        ):
            self.assertIn(name, self.ends(self.receive(), dump.replace(old, new, 1) + expectation, 1, "differs"))
        self.assertEqual(self.state(), before)
        self.ends(self.receive(), dump + expectation, 0, self.ROWS)
        self.assertEqual(self.new.sql("SHOW search_path", "wiki"), "public, extensions")

    def test_no_other_client_writes_during_a_move(self) -> None:
        with self.source.read_only() as holder:
            command = [*self.old.enter, "psql", "old-wiki", "-c", "INSERT INTO visits VALUES (2)"]
            writer = self.enterContext(subprocess.Popen(command, stderr=subprocess.DEVNULL))
            wait_until(lambda: self.old.sql("SELECT 1 FROM pg_locks WHERE NOT granted"))
            self.dump()
            turn_away_writers(holder)
            self.assertNotEqual(writer.wait(20), 0)

    def test_more_large_objects_than_locks(self) -> None:
        many = b"SELECT count(pg_catalog.lo_create(0)) FROM generate_series(1, 1000);\n" * 30
        self.loads(self.dump() + many, self.ROWS)


class Galera(Loads):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.first = Member(cls.stack, cls.folder / "first")
        cls.second = Member(cls.stack, cls.folder / "second", cls.first)
        cls.first.sql((HERE / "dumps/mariadb.sql").read_text() + "CREATE DATABASE other", "CREATE TABLE other.t (n INT)")
        cls.first.sql("CREATE USER wiki IDENTIFIED BY 'secret'", "GRANT ALL ON wiki.* TO wiki")
        cls.put("bin/mariadb", f'#!/bin/sh\nexec /usr/bin/mariadb {" ".join(cls.first.server.login)} "$@"')
        cls.put("defined/wiki.json", '{"name": "wiki"}')
        cls.put("passwords/wiki.json", '{"wiki": "secret"}')
        cls.put("node.json", '{"address": ""}')

    def setUp(self) -> None:
        self.first.sql("DROP DATABASE IF EXISTS wiki", "CREATE DATABASE wiki")

    def dump(self, *options: str) -> bytes:
        return b"".join(self.first.server.dump("--routines", "--events", *options))

    def state(self) -> str:
        tables = "SELECT table_id, name FROM information_schema.innodb_sys_tables ORDER BY 1"
        return self.first.sql("SHOW DATABASES", "SELECT user FROM mysql.user", tables)

    def test_every_form_reaches_both_members(self) -> None:
        forms = ("old", "--add-drop-database -B old", "--skip-comments --no-autocommit --hex-blob old", "--all-databases")
        dumps = {form: self.dump(*form.split()) for form in forms} | {"MySQL": (HERE / "dumps/from-mysql-9.sql.gz").read_bytes()}
        rows = "SELECT id, body, MD5(data) FROM pages; SELECT * FROM a, `odd; name`"
        for form, dump in dumps.items():
            with self.subTest(form):
                self.assertIn("Add one to odd; name.", self.loads(dump, "4 rows in 3 tables", source="old"))
                self.assertEqual(self.second.sql("USE wiki", rows), self.first.sql("USE old", rows))
                self.assertEqual(self.second.sql("INSERT INTO wiki.pages () VALUES () RETURNING definer, body"), "5\té;")
                self.assertIn("REFERENCES `pages`", self.second.sql("SHOW CREATE TABLE wiki.visits"))
                self.assertRegex(self.first.sql("SHOW EVENTS FROM wiki"), "wiki@%.*\tENABLED")

    def test_replaced_data_is_offered_unless_it_is_the_only_copy(self) -> None:
        databases = MariadbDatabases(lambda script, _: self.first.sql(script.removesuffix(";")))
        self.cleans_replaced_data(databases, self.dump("old"), lambda: self.first.sql("DELETE FROM wiki.`odd; name`"))

    def test_a_default_follows_its_sequence(self) -> None:
        self.first.sql("CREATE DATABASE s", "USE s", "CREATE SEQUENCE q NOCACHE", "CREATE TABLE t (n INT KEY DEFAULT NEXTVAL(q))")
        self.first.sql("INSERT INTO s.t () VALUES ()")
        dump = self.dump("s")
        self.first.sql("DROP DATABASE s")
        for _ in range(2):
            self.loads(dump, "1 row in 1 table")
            self.assertEqual(self.second.sql("INSERT INTO wiki.t () VALUES () RETURNING n"), "2")

    def test_a_bad_dump_changes_nothing(self) -> None:
        dump = self.dump("old")
        self.loads(dump, "Loaded", replace="")
        self.refuses([(dump, "already has data")], replace="")
        self.refuses([(dump[:end], "incomplete") for end in (len(dump) // 2, dump.rindex(b"DROP TABLE IF EXISTS `visits`"))])
        line = dump[: dump.index(b"CREATE TABLE `visits`")].count(b"\n") + 1
        self.refuses([(dump.replace(b"`page` int", b"`page` what"), f"at line {line}:"), (self.dump("-A"), "several databases")])
        self.refuses([(b"PGDMP", "for PostgreSQL"), (b"-- Dump completed\n", "no tables")])
        self.refuses([(self.dump("-B", "old"), "but in old")], source="typo")

    def test_a_dump_stays_in_its_database(self) -> None:
        marker = self.folder / "marker"
        cases = (f"system touch {marker}", f"\\! touch {marker}", f"SELECT 1 INTO OUTFILE '{marker}'", "DROP TABLE other.t")
        self.refuses([(f"CREATE TABLE t (n INT);\n{text}\n;\n-- Dump completed\n".encode(), "at line 2") for text in cases])
        self.assertFalse(marker.exists())

    def test_an_interrupted_load_can_be_repeated(self) -> None:
        self.survives_interruptions(self.dump("old"))
