"""Enforced InnoDB, `windlass run galera convert` and the time zone tables, with two real members on loopback."""

import re
import subprocess
import tempfile
import threading
import unittest
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from unittest.mock import patch

from import_paths import COMPONENTS
from mariadb_fixture import Member, free_port, wait_until
from windlass_galera import convert, defaults, engines, rows, swap, zones
from windlass_galera.convert_plan import Request
from windlass_galera.server import UNREPLICATED, Server
from windlass_galera.sql import Table
from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import identifier

# A column's type, and an awkward value.
VALUES = {
    "FLOAT": "1.2345678",
    "FLOAT(9,3)": "12345.678",
    "DOUBLE": "0.1e0 + 0.2e0",
    "DECIMAL(65,30)": "-1.000000000000000000000000000001",
    "BIGINT UNSIGNED ZEROFILL": "18446744073709551615",
    "BIT(64)": "~0",
    "YEAR": "0",
    "ENUM('2','1','')": "'1'",
    "ENUM('a')": "'invalid'",
    "SET('a','b''c')": "3",
    "DATE": "'0000-00-00'",
    "DATETIME(6)": "'2026-02-31 01:02:03.000004'",
    "TIMESTAMP(3) NULL": "'2026-10-25 00:30:00.5'",
    "TIME": "'-838:59:59'",
    "VARCHAR(9) CHARSET latin1": "x'e481205c0a0020'",
    "CHAR(9) CHARSET utf16": "'🫖'",
    "TEXT": "''",
    "BINARY(4)": "'a'",
    "LONGBLOB": "REPEAT(x'ff00', 1500000)",
    "JSON": '\'{"a": "ü"}\'',
    "POINT": "ST_GeomFromText('POINT(1 2)', 4326)",
    "UUID": "'123e4567-e89b-12d3-a456-426655440000'",
    "INET6": "'::1'",
    "INT INVISIBLE": "5",
}


class EnforcedInnodb(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = cls.enterClassContext(ExitStack())
        cls.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        member, cls.servers = None, []
        for name in ("vps1", "vps2"):
            port = free_port()
            options = ["--skip-networking=0", "--bind-address=127.0.0.1", f"--port={port}", "--skip-name-resolve"]
            options += [f"--wsrep-node-name={name}", f"--wsrep-node-incoming-address=127.0.0.1:{port}"]
            member = Member(stack, cls.folder / name, member, *options, *(f"--{option}" for option in engines.OPTIONS))
            cls.servers.append(Server(("--no-defaults", f"--socket={member.folder}/socket", "--user=root")))
        cls.first, cls.second = cls.servers
        cls.first.run("CREATE USER shop@localhost", "GRANT ALL ON shop.* TO shop@localhost")
        cls.application = Server((*cls.first.options, "--user=shop", "--database=shop"), session="sql_mode = DEFAULT")

    def setUp(self):
        self.first.run("DROP DATABASE IF EXISTS shop", "CREATE DATABASE shop")

    def tearDown(self):
        for server in self.servers:
            self.assertEqual(server.tables("table_schema = 'shop' AND engine != 'InnoDB'"), [])
        self.assertEqual(self.first.tables(), self.second.tables())
        self.assertEqual(self.second.run("SHOW STATUS LIKE 'wsrep_cluster_size'")[0][1], "2")

    def test_no_session_gets_another_engine(self):
        self.application.run("CREATE TABLE t (n INT KEY)")
        statements = ["CREATE TABLE u (n INT NOT NULL) ENGINE = {}", "CREATE TABLE u ENGINE = {} SELECT 1 n"]
        statements += ["ALTER TABLE t ENGINE = {}", "CREATE TABLE u (n INT) ENGINE = {} PARTITION BY HASH (n)"]
        for mode in ("DEFAULT", "''", "TRADITIONAL"):
            for statement in (text.format(engine) for text in statements for engine in ("MyISAM", "Aria", "MEMORY")):
                with self.subTest(statement, mode=mode), self.assertRaisesRegex(Failure, "ENGINE"):
                    self.application.run(f"SET sql_mode = {mode}", statement)
        self.assertRaisesRegex(Failure, "denied", self.application.run, "SET enforce_storage_engine = NULL")

    def test_a_default_engine_gives_way(self):
        tables = ("CREATE TABLE t (n INT KEY)", "INSERT INTO t VALUES (1)", "CREATE TABLE u SELECT 2 n")
        self.application.run("SET default_storage_engine = MyISAM", *tables)
        self.assertEqual(self.second.run("SELECT * FROM shop.t, shop.u"), [["1", "2"]])

    def test_zones_and_upgrades_keep_mariadbs_own_tables(self):
        query = "SELECT table_name, engine FROM information_schema.tables WHERE table_schema IN ('mysql', 'sys') ORDER BY 1, 2"
        before = self.first.run(query)
        zones.load(Server(self.first.options, session=UNREPLICATED))
        upgrade = subprocess.run(["mariadb-upgrade", *self.first.options, "--force"], capture_output=True, text=True, check=True)
        self.assertNotRegex(upgrade.stdout + upgrade.stderr, "(?im)^error")
        self.assertEqual([server.run(query) for server in self.servers], [before, before])
        self.assertEqual(self.first.run("SELECT HOUR(CONVERT_TZ('2026-01-01', 'UTC', 'Asia/Tokyo'))"), [["9"]])

    def test_tables_from_before_are_converted(self):
        for number, engine in enumerate(("MyISAM ROW_FORMAT=FIXED", "Aria ROW_FORMAT=PAGE TRANSACTIONAL=1", "MEMORY")):
            for server in self.servers:
                Server(server.options, session=UNREPLICATED).run(f"CREATE TABLE shop.t{number} (n INT KEY) ENGINE = {engine}")
            self.first.run(f"INSERT INTO shop.t{number} VALUES (1)")
        convert.convert(self.first, 2, Request())
        self.assertEqual(self.second.run("SELECT * FROM shop.t0, shop.t1, shop.t2"), [["1"] * 3])

    def test_members_follow_the_one_that_began(self):
        def start(name, step, has_data=False, was_member=False):
            """Whether it enforces InnoDB at its start, and whether it must start again."""
            with patch.multiple(engines, STATE=self.folder / f"{name}.state", OUTDATED=self.folder / f"{name}.outdated"):
                engines.OUTDATED.unlink(missing_ok=True)
                engines.before_stop(step, has_data, was_member)
                is_enforcing = bool(engines.options([]))
                engines.follow(self.first, self.first)
                return is_enforcing, engines.OUTDATED.exists()

        self.assertEqual(start("adopted", "bootstrap", has_data=True), (False, False))
        self.assertEqual(start("updated", "", has_data=True, was_member=True), (False, False))
        self.assertEqual(start("resynchronised", "join", has_data=True, was_member=True), (False, False))
        self.assertEqual(start("added", "join"), (True, True))
        self.assertEqual(start("added", "start", has_data=True, was_member=True), (False, False))

        self.assertEqual(start("first", "bootstrap"), (True, False))
        self.assertEqual(start("second", "join"), (True, False))
        self.assertEqual(start("first", "bootstrap", has_data=True, was_member=True), (True, False))
        self.assertEqual(start("adopted", "join", has_data=True, was_member=True), (False, True))


class Conversions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = cls.enterClassContext(ExitStack())
        cls.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        member, cls.servers = None, []
        for name in ("vps1", "vps2"):
            port = free_port()
            options = ["--skip-networking=0", "--bind-address=127.0.0.1", f"--port={port}", "--skip-name-resolve"]
            options += [f"--wsrep-node-name={name}", f"--wsrep-node-incoming-address=127.0.0.1:{port}"]
            member = Member(stack, cls.folder / name, member, *options)
            cls.servers.append(Server(("--no-defaults", f"--socket={member.folder}/socket", "--user=root")))
        cls.first, cls.second = cls.servers

    def setUp(self):
        old = self.first.run("SHOW DATABASES WHERE `Database` REGEXP '^(shop|windlass_)'")
        self.first.run(*(f"DROP DATABASE {identifier(name)}" for (name,) in old), "CREATE DATABASE shop")
        self.second.run("SHOW DATABASES")

    def tearDown(self):
        self.assertEqual(self.first.tables("table_name LIKE 'windlass_convert%'"), [])
        self.everywhere("SELECT trigger_name FROM information_schema.triggers WHERE trigger_name LIKE 'windlass%'", "")
        self.everywhere("SELECT user FROM mysql.user WHERE user LIKE 'windlass%'", "")
        self.everywhere("SHOW STATUS LIKE 'wsrep_cluster_size'", "wsrep_cluster_size 2")

    def convert(self, *arguments, **named):
        convert.convert(self.first, 2, Request(*arguments, **named))

    def everywhere(self, query, expected):
        for server in self.servers:
            self.assertEqual(" ".join(cell for row in server.run(query) for cell in row), expected)

    def fill(self, definition, *contents):
        self.first.run(f"CREATE TABLE shop.t {definition}")
        for server, values in zip(self.servers, contents, strict=True):
            if values:
                server.run(f"INSERT INTO shop.t VALUES {values}")

    def test_every_engine_is_converted(self):
        engines = ["MyISAM ROW_FORMAT=FIXED DELAY_KEY_WRITE=1", "Aria ROW_FORMAT=PAGE TRANSACTIONAL=1", "MEMORY", "CSV"]
        engines.append("MyISAM PARTITION BY HASH (id) PARTITIONS 2")
        for number, engine in enumerate(engines):
            create = f"CREATE TABLE t{number} (id INT NOT NULL) ENGINE = {engine}"
            self.second.run("USE shop", create, f"INSERT INTO t{number} SELECT seq DIV 2 FROM seq_1_to_6001")
        self.convert()
        self.assertEqual(self.first.tables(convert.UNREPLICATED), [])
        for number in range(len(engines)):
            self.everywhere(f"SELECT COUNT(*), SUM(id) FROM shop.t{number}", "6001 9003000")

    def test_awkward_names_and_values_survive(self):
        table = Table("shop.a'`; ü", "x`'\\\"; -- %." + "y" * 52)
        names = [identifier(f"c`{number}") for number in range(len(VALUES))]
        columns = ", ".join(f"{name} {kind}" for name, kind in zip(names, VALUES, strict=True))
        self.second.run(
            f"CREATE DATABASE {identifier(table.database)}",
            f"CREATE TABLE {table.sql} (id SERIAL, n INT, twice INT AS (2 * n), {columns}) ENGINE = MyISAM",
            f"INSERT INTO {table.sql} (id, {', '.join(names)}) VALUES (0, {', '.join(VALUES.values())})",
            f"INSERT INTO {table.sql} (id, n) VALUES (1, 4)",
        )
        self.convert(str(table))
        (old,) = self.second.tables("engine = 'MyISAM'")
        saved = Table("shop", "saved")
        rows.save(self.second, old, self.first, saved)
        for copy in (table, saved):
            same = " AND ".join(f"a.{name} <=> b.{name}" for name in ["id", *names])
            self.assertEqual(self.second.select("COUNT(*)", f"{old.sql} a JOIN {copy.sql} b ON {same}"), [[2]])
        self.everywhere(f"SELECT SUM(twice) FROM {table.sql}", "8")

    def with_triggers(self):
        self.fill("(id SERIAL, note TEXT, FULLTEXT (note)) ENGINE = MyISAM", "", "(1, ''), (900, '')")
        self.second.run("DELETE FROM shop.t WHERE id = 900", "CREATE VIEW shop.v AS SELECT note FROM shop.t")
        swap._run_in(
            self.second,
            "shop",
            "SET sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES'",
            "CREATE TRIGGER a BEFORE INSERT ON \"t\" FOR EACH ROW BEGIN SET NEW.note = NEW.note || 'ä;\\'; END",
            "CREATE TRIGGER b BEFORE INSERT ON t FOR EACH ROW PRECEDES a SET NEW.note = 'b' -- first",
        )

    def test_triggers_views_and_the_counter_stay(self):
        self.with_triggers()
        query = "SELECT trigger_name, action_order, definer, sql_mode FROM information_schema.triggers ORDER BY 1"
        before = self.first.run(query)
        self.convert("shop")
        self.assertEqual([server.run(query) for server in self.servers], [before, before])
        self.first.run("INSERT INTO shop.v VALUES ('')")
        self.everywhere("SELECT id > 900, note FROM shop.t ORDER BY id", "0  1 bä;\\")

    def test_another_member_finishes_a_killed_conversion(self):
        for target, method in ((rows, "write"), (swap.Swap, "_move_triggers")):
            self.setUp()
            self.with_triggers()
            with patch.object(target, method, side_effect=SystemExit), suppress(SystemExit), ExitStack() as stack:
                if target is rows:
                    stack.enter_context(patch.object(swap, "finish_all"))
                self.convert()
            self.assertRaisesRegex(Failure, "read-only", self.second.run, "INSERT IGNORE INTO shop.v VALUES ('')")
            convert.convert(self.second, 2, Request())
            self.first.run("INSERT INTO shop.v VALUES ('')")
            self.everywhere("SELECT note FROM shop.t ORDER BY id", " bä;\\")

    def test_a_table_restored_from_during_a_conversion_becomes_writable(self):
        self.fill("(id INT PRIMARY KEY) ENGINE = MyISAM", "(1)", "")
        table = Table("shop", "t")
        swap.Swap("windlass_convert_0", table, table, []).refuse_writes(self.first, table)
        self.convert()
        self.second.run("INSERT INTO shop.t VALUES (2)")

    @contextmanager
    def writing(self):
        """Inserts on both members meanwhile, and then requires every acknowledged row on both."""
        acknowledged, stop = set(), threading.Event()

        def write(server, first):
            while not stop.is_set():
                first += 200
                statements = (f"INSERT INTO shop.t VALUES ({n}); SELECT {n}" for n in range(first, first + 200))
                with suppress(Failure):
                    acknowledged.update(map(int, server.lines(*statements)))

        writers = [threading.Thread(target=write, args=pair) for pair in zip(self.servers, (0, 10**8), strict=True)]
        with ExitStack() as stack:
            for writer in writers:
                writer.start()
                stack.callback(writer.join)
            stack.callback(stop.set)
            wait_until(lambda: len(acknowledged) > 1000)
            yield
            before = len(acknowledged)
            wait_until(lambda: len(acknowledged) > before + 400)
        for server in self.servers:
            self.assertEqual(acknowledged - {*map(int, server.lines("SELECT id FROM shop.t"))}, set())

    def test_no_acknowledged_write_is_lost(self):
        self.fill("(id INT PRIMARY KEY) ENGINE = MyISAM", "", "")
        with self.writing():
            self.convert(merge=True)

    def test_the_manuals_online_schema_change_loses_nothing(self):
        self.fill("(id INT PRIMARY KEY, customer INT INVISIBLE)", "", "")
        self.first.run("GRANT ALL ON shop.* TO shop IDENTIFIED BY 'tea'")
        (command,) = re.findall(r"(?m)^pt-online.*\n.*", (COMPONENTS.parents[1] / "docs/databases.md").read_text())
        command = command.replace("t=orders", f"t=t,P={self.first.select('@@port')[0][0]}")
        with self.writing():
            subprocess.run(command, shell=True, input=b"tea\n", check=True)
        self.everywhere("SELECT table_name FROM information_schema.statistics WHERE index_name = 'by_customer'", "t")

    def test_different_rows_need_a_choice(self):
        self.fill("(id INT PRIMARY KEY, n INT) ENGINE = Aria", "(1, 1)", "(1, 2)")
        self.assertRaisesRegex(Failure, "different rows .1 row on vps1, 1 row on vps2", self.convert)
        self.assertRaisesRegex(Failure, "unchanged: Duplicate entry", self.convert, merge=True)
        self.second.run("INSERT INTO shop.t VALUES (3, 3)")
        self.convert(source="vps2")
        self.everywhere("SELECT n FROM shop.t", "2 3")
        (saved,) = self.first.tables("table_name = 'vps1_t'")
        self.everywhere(f"SELECT * FROM {saved.sql}", "1 1")

    def test_a_table_is_repaired_after_alter_table(self):
        self.fill("(n INT) ENGINE = MyISAM", "", "(1), (1)")
        self.first.run("ALTER TABLE shop.t ENGINE = InnoDB", "INSERT INTO shop.t VALUES (2)")
        self.assertRaisesRegex(Failure, "1 row on vps1, 3 rows on vps2", self.convert, "shop.t")
        self.convert("shop.t", merge=True)
        self.second.run("UPDATE shop.t SET n = n + 1")
        self.convert("shop.t")
        self.everywhere("SELECT n FROM shop.t ORDER BY n", "2 2 3")

    def test_an_added_key_is_the_same_on_all_members(self):
        """Overlapping transactions leave rows in different orders, by which ALTER TABLE numbers them."""
        self.first.run("USE shop", "CREATE TABLE t (n INT)", "CREATE TABLE altered LIKE t", "CREATE TABLE keyed LIKE t")
        insert = "".join(f"INSERT INTO shop.{name} VALUES ({{0}});" for name in ("t", "altered", "keyed")).format
        command = ["mariadb", *self.first.options, "-NB", "--unbuffered"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as slow:
            print(f"BEGIN; {insert(1)} SELECT 1;", file=slow.stdin, flush=True)
            slow.stdout.readline()
            self.first.run(insert(2))
            slow.communicate("COMMIT;")
        self.first.run("ALTER TABLE shop.altered ADD id SERIAL PRIMARY KEY", "ALTER TABLE shop.keyed ADD PRIMARY KEY (n)")
        self.assertNotEqual(*(server.run("SELECT n FROM shop.altered ORDER BY id") for server in self.servers))
        self.everywhere("SELECT n FROM shop.keyed", "1 2")
        self.convert("shop.t", key="id")
        self.second.run("INSERT INTO shop.t VALUES (3)")
        self.everywhere("SELECT * FROM shop.t ORDER BY id", "1 2 3")

    def test_what_cannot_be_converted_stays(self):
        self.fill("(a INT, b INT AUTO_INCREMENT, PRIMARY KEY (a, b)) ENGINE = MyISAM", "(1, 1)", "")
        self.first.run(
            "USE shop",
            "CREATE TABLE tree (id INT PRIMARY KEY, parent INT REFERENCES tree (id))",
            "CREATE TABLE history (id INT) ENGINE = MyISAM WITH SYSTEM VERSIONING",
            "CREATE TABLE part (id INT) ENGINE = MyISAM",
            "CREATE TABLE whole (id INT) ENGINE = MERGE UNION (part)",
            "CREATE TABLE huge (body LONGBLOB) ENGINE = MyISAM",
            "INSERT INTO huge VALUES (SPACE(9000000))",
        )
        cases = {"t": "auto column", "tree": "foreign keys", "history": "versioned", "part": "MERGE", "T": "no table"}
        for name, reason in (cases | {"huge": "max_allowed_packet"}).items():
            self.assertRaisesRegex(Failure, reason, self.convert, f"shop.{name}")
        self.assertRaisesRegex(Failure, "only 2 of 3", convert.convert, self.first, 3, Request())
        self.assertRaisesRegex(Failure, "not a member", self.convert, source="vps9")
        self.assertEqual(self.first.run("SELECT * FROM shop.t"), [["1", "1"]])

    def test_zones_follow_tzdata_and_keep_dropped_names(self):
        member = Server(self.first.options, session=UNREPLICATED)
        hour = "HOUR(CONVERT_TZ('2026-07-01 12:00', '+00:00', '{}'))".format
        self.assertEqual(member.select(hour("Europe/Berlin")), [[None]])
        zones.load(member)
        self.assertEqual(member.select(hour("Europe/Berlin")), [[14]])
        later = self.folder / "zoneinfo"
        later.mkdir()
        (later / "tzdata.zi").write_text("# version 2999a\n")
        (later / "GMT").write_bytes((zones.ZONEINFO / "Asia/Tokyo").read_bytes())
        zones.load(member, later)
        zones.load(member)
        self.assertEqual(member.select(f"{hour('GMT')}, {hour('America/New_York')}"), [[21, 8]])

    def test_accounts_that_need_lookups_are_found(self):
        self.first.run(
            "CREATE USER a@'%.example.org', b@localhost IDENTIFIED VIA unix_socket, c@'10.%', d@localhost IDENTIFIED BY 'd'",
            "CREATE USER e@host ACCOUNT LOCK",
            "CREATE ROLE f",
        )
        self.assertEqual({account.user for account in defaults._named_accounts(self.first)} - {"root"}, {"a", "d"})
