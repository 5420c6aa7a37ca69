"""Dump, logs, drill and restore with two real members of Galera. The suite `backups-tables` runs this file."""

import json
import re
import shutil
import subprocess
import tempfile
import time
import unittest
from contextlib import ExitStack, contextmanager
from pathlib import Path
from threading import Event, Thread
from unittest.mock import patch

from container_fixture import LocalContainer
from import_paths import COMPONENTS
from mariadb_fixture import Backups, Member, wait_until
from windlass_backups.copies import galera as galera_copies, leftovers
from windlass_backups.errors import DiskFull
from windlass_backups.galera import (
    backup as galera_backup,
    chains,
    divergence_plan,
    restore as galera_restore,
    snapshot as galera_snapshot,
)
from windlass_backups.galera.plan import ZONE_TABLES
from windlass_backups.galera.restore import Incomplete
from windlass_backups.mariadb import Server
from windlass_backups.restore.targets import Target
from windlass_backups.servers import mysql
from windlass_backups.servers.engine import Access
from windlass_backups.store import sandbox
from windlass_backups.system import save_json
from windlass_galera import engines
from windlass_lib.errors import Failure
from windlass_lib.process import run
from windlass_lib.sql.mariadb import identifier

ROOT = COMPONENTS.parents[1]
# Release 0.3.0's own code writes a chain.
OLD_NODE = """
import contextlib, pathlib, sys
from windlass_backups import galera_backup as node, mariadb
node.FOLDER, node.GALERA = pathlib.Path(sys.argv[2]), mariadb.Server(tuple(sys.argv[3:]))
node.settings, node._server_run = lambda: {"reserve": 0, "keep": 3600}, lambda: "1"
node.lock = node.expire = lambda *_: contextlib.nullcontext()
getattr(node, sys.argv[1])()
"""
# The view of named.sql cannot be dumped while its table is missing.
WITHOUT_VIEW = "--ignore-table=shop.totals"


def contents(member: Member, database: str, *further: str) -> list[bytes]:
    """Without what differs between members."""
    options = ("--skip-comments", "--skip-extended-insert", "--routines", *further, "--", database)
    lines = b"".join(member.server.dump_data(*options)).splitlines()
    return sorted(line if len(line) < 900 else b"%d" % hash(line) for line in lines if b"AUTO_INCREMENT=" not in line)


class EnforcedInnodb(unittest.TestCase):
    def test_a_new_cluster_takes_the_backup_of_one_with_other_engines(self) -> None:
        stack = self.enterContext(ExitStack())
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        kinds = ["MyISAM ROW_FORMAT=FIXED KEY_BLOCK_SIZE=1024", "Aria TRANSACTIONAL=1", "MEMORY", "CSV", "InnoDB"]
        kinds.append("MyISAM PARTITION BY RANGE (n) (PARTITION a VALUES LESS THAN (2), PARTITION b VALUES LESS THAN MAXVALUE)")
        with ExitStack() as lost:
            old = Member(lost, folder / "old")
            old.sql("CREATE DATABASE shop")
            for number, kind in enumerate(kinds):
                columns = "(n INT NOT NULL, note CHAR(20) NOT NULL) COMMENT ' ENGINE=Aria'"
                rows = f"INSERT INTO shop.t{number} VALUES (1, ') ENGINE=MyISAM'), (2, '')"
                old.sql(f"CREATE TABLE shop.t{number} {columns} ENGINE = {kind}", rows)
            backups = Backups(lost, folder, old.server)
            galera_backup.dump()
            backups.prepare("shop")
        options = [f"--{option}" for option in engines.OPTIONS]
        first = Member(stack, folder / "vps1", None, *options)
        second = Member(stack, folder / "vps2", first, *options)
        backups = Backups(stack, folder, first.server)
        backups.apply("shop")
        source = "information_schema.tables WHERE table_schema = 'shop'"
        self.assertEqual(second.server.select("engine, table_comment", source), [["InnoDB", " ENGINE=Aria"]] * len(kinds))
        for number in range(len(kinds)):
            self.assertEqual(second.sql(f"SELECT MAX(note), SUM(n) FROM shop.t{number}"), ") ENGINE=MyISAM\t3")
        galera_backup.dump()
        self.assertIn(f"match for {len(kinds)} tables", backups.scratch())


class Restores(unittest.TestCase):
    maxDiff = 3000

    @classmethod
    def setUpClass(cls) -> None:
        stack = cls.enterClassContext(ExitStack())
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        cls.member = Member(stack, folder / "vps1")
        cls.other = Member(stack, folder / "vps2", cls.member)

    def setUp(self) -> None:
        stack = self.enterContext(ExitStack())
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.backups = Backups(stack, self.folder, self.member.server)
        self.wipe()
        self.member.sql("CREATE DATABASE shop", "USE shop", "CREATE TABLE orders (id INT PRIMARY KEY) SELECT 1 AS id")

    def tearDown(self) -> None:
        self.assertEqual(self.other.sql("SHOW STATUS LIKE 'wsrep_cluster_size'").split()[1], "2")
        self.assertEqual(self.member.sql("SHOW DATABASES LIKE 'windlass_restore%'", "SELECT @@max_allowed_packet"), "16777216")

    def wipe(self) -> None:
        drops = (f"DROP DATABASE {identifier(name)}" for name in self.member.server.databases())
        self.member.sql("SET foreign_key_checks = 0", *drops)
        for member in (self.member, self.other):
            member.sql("SET wsrep_on = 0", *(f"DELETE FROM mysql.{name}" for name in ZONE_TABLES))

    def sql(self, *statements: str) -> str:
        return self.member.sql("USE shop", *statements)

    def old_node(self, task: str) -> None:
        (archive,) = ROOT.glob("worker/catalog/releases/*-0.3.0.tar.gz")
        run("tar", "-xf", archive, "-C", self.folder, "backups")
        command = ["python3", "-Bc", OLD_NODE, task, self.folder / "spool", *self.member.server.login]
        subprocess.run(command, cwd=self.folder / "backups", check=True, stdout=subprocess.DEVNULL)

    def script(self, name: str) -> None:
        run(*self.member.server.client, given=(ROOT / "tests/tests/backups" / name).read_bytes())

    def create_awkward(self) -> None:
        self.member.sql("USE mysql", run("mariadb-tzinfo-to-sql", "/usr/share/zoneinfo/Europe/Berlin", "Europe/Berlin") + "DO 0")
        self.script("awkward.sql")

    def restore_after_total_loss(self, *databases: str) -> None:
        expected = {name: contents(self.member, name) for name in databases}
        self.wipe()
        for name in databases:
            self.backups.restore(Target.of_database(name).name)
        for member in (self.member, self.other):
            for name in databases:
                self.assertEqual(contents(member, name), expected[name])
            event = "SELECT time_zone, starts FROM information_schema.events JOIN mysql.time_zone_name ON name = time_zone"
            self.assertEqual(member.sql(event), "Europe/Berlin\t2037-01-01 03:00:00")

    @contextmanager
    def writing(self, *statements: str):
        done = Event()

        def write() -> None:
            while not done.is_set():
                self.sql(*[*statements, "DO SLEEP(0.002)"] * 50)

        thread = Thread(target=write)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def on_both(self, step) -> dict:
        """Runs it with each member's backups, and returns the results."""
        (self.folder / "other").mkdir(exist_ok=True)
        first = step(self.backups)
        with ExitStack() as stack:
            return {"vps1": first, "vps2": step(Backups(stack, self.folder / "other", self.other.server))}

    def differences(self) -> list[str]:
        def at_mark(backups: Backups):
            backups.scratch(mark=mark)
            return sandbox.at_mark(backups.folder / "work/out")

        with self.writing("INSERT INTO visits VALUES ()", "UPDATE orders SET id = -id", "INSERT INTO hits VALUES (1)"):
            self.on_both(lambda _: galera_backup.checksums())
            self.on_both(lambda _: galera_backup.logs())
        mark = divergence_plan.common_mark(self.on_both(lambda it: chains.chains(it.chain.parent)[-1].marks()).values())
        return list(map(str, divergence_plan.compare(self.on_both(at_mark), [])))

    def test_members_are_compared_under_load_and_the_advice_keeps_all_rows(self) -> None:
        self.sql("CREATE TABLE visits (id SERIAL PRIMARY KEY)", "CREATE TABLE hits (n INT) ENGINE = MyISAM")
        self.other.sql("SET wsrep_on = 0", "INSERT INTO shop.visits VALUES (1000000)")
        self.sql("SET wsrep_on = 0", "CREATE TABLE lonely (id INT PRIMARY KEY) SELECT 5 AS id")
        lonely, visits = self.differences()
        self.assertEqual(lonely, "shop.lonely differs: 1 row on vps1, missing on vps2")
        self.assertRegex(visits, r"^shop.visits differs: \d+ rows on vps1, \d+ rows on vps2$")

        self.sql("CREATE TABLE IF NOT EXISTS lonely (id INT PRIMARY KEY)")
        expected = self.sql("SELECT * FROM visits, lonely")
        galera_backup.logs()
        self.backups.restore("shop.lonely")
        kept = re.search(r"windlass_replaced_\w+", self.backups.restore("shop.visits"))[0]
        self.assertEqual(self.other.sql("SELECT * FROM shop.visits, shop.lonely"), expected)
        self.assertEqual(self.other.sql(f"SELECT MAX(id) FROM {kept}.visits"), "1000000")
        self.assertEqual(self.differences(), [])

    def test_an_awkward_schema_returns_on_every_member(self) -> None:
        self.create_awkward()
        galera_backup.dump()
        self.script("awkward-later.sql")
        galera_backup.checksums()
        self.assertRegex(self.backups.scratch(), r"^the checksums match for 12 tables with \d+ rows$")
        self.backups.scratch(list=True, until=None)
        self.assertEqual(json.loads((self.folder / "work/out/names.json").read_text())["names"], ["a.b/c", "awkward", "shop"])
        # Every awkward child needs its foreign key anew, and the logs must replay that too.
        expected = contents(self.other, "awkward")
        self.backups.restore("awkward.parents")
        self.assertEqual(contents(self.other, "awkward"), expected)
        galera_backup.logs()
        self.restore_after_total_loss("awkward", "a.b/c")

    def create_shop(self) -> None:
        self.script("named.sql")
        self.addCleanup(self.member.sql, "DROP USER shop, staging")

    def as_user(self, name: str, *statements: str) -> str:
        return Server((*self.member.server.login, f"--user={name}"), "DO 0").sql(*statements)

    def uses_only_itself(self, database: str, user: str) -> None:
        live = contents(self.member, "shop")
        uses = ("INSERT INTO items () VALUES ()", "CALL clear()", "SELECT * FROM totals", "SELECT note FROM shop ORDER BY id")
        self.assertEqual(self.as_user(user, f"USE {database}", *uses).splitlines(), ["3\t3", *["shop.items"] * 3, "cleared"])
        self.assertEqual(contents(self.member, "shop"), live)
        events = self.member.sql(f"SELECT status FROM information_schema.events WHERE event_schema = '{database}'")
        self.assertEqual(events, "SLAVESIDE_DISABLED")

    def tables_return_from(self, copies, copy: str, expected: list[bytes]) -> None:
        self.enterContext(patch.object(leftovers.defined, "has", lambda _: False))
        (before,) = leftovers._databases(copies, Target)
        self.assertEqual(copies.copy_table(copy, "shop", "items"), "Created shop.items with 2 rows.")
        (after,) = leftovers._databases(copies, Target)
        self.assertEqual((before.verdict.reason, after.verdict.reason), ("only copy of the rows of items", "replaced by shop"))
        # The trigger now quotes the database's name.
        self.assertEqual(*(sorted(line.replace(b"`", b"") for line in it) for it in (contents(self.other, "shop"), expected)))
        self.as_user("shop", "USE shop", "INSERT INTO items () VALUES ()", "DELETE FROM items WHERE id = 1")
        self.assertRegex(copies.copy_table(copy, "shop", "items"), "^Added 1 row to shop.items. Left out: 1 row ")
        self.assertEqual(self.sql("SELECT id FROM items ORDER BY id", f"SELECT COUNT(*) FROM {copy}.shop").split(), [*"1232"])
        self.assertRaisesRegex(Failure, "no primary key", copies.copy_table, copy, "shop", "keyless")
        self.assertRaisesRegex(Failure, "no table totals. It has: items", copies.copy_table, copy, "shop", "totals")
        self.assertRaisesRegex(Failure, "no database shpo", copies.copy_table, copy, "shpo", "items")
        self.uses_only_itself(copy, "shop")
        self.sql("DROP TABLE items", "DROP SEQUENCE numbers")
        self.assertRaises(SystemExit, copies.copy_table, copy, "shop", "items")
        for table in ("numbers", "items"):
            copies.copy_table(copy, "shop", table)
        self.assertEqual(self.sql("INSERT INTO items () VALUES () RETURNING id"), "4")
        # A dump of the copy carries its procedure to another name.
        run(
            *self.member.server.client,
            "staging",
            given=b"".join(self.member.server.dump("--routines", "-tdn", "--skip-triggers", copy)),
        )
        self.assertIn("windlass_copy", self.member.sql("SHOW PROCEDURE STATUS WHERE db = 'staging'"))
        self.assertEqual(copies.sources(), {copy: "shop"})
        self.assertGreater(after.measure(), 0)
        after.remove()
        self.assertNotIn("old", self.other.sql("SHOW DATABASES", "SHOW GRANTS FOR shop"))

    def test_a_dropped_table_returns_from_a_copy(self) -> None:
        self.create_shop()
        galera_backup.dump()
        expected, size = contents(self.other, "shop"), galera_backup.data_size(self.backups.chain / "dump.sql.gz")
        until = int(time.time()) + 1
        wait_until(lambda: time.time() > until)
        self.sql("DROP TABLE items")
        galera_backup.logs()
        damaged = contents(self.other, "shop", WITHOUT_VIEW)
        self.assertRegex(self.backups.restore_as("shop", "shop_old", until=until), "^No table was replaced. These events")
        self.assertEqual(contents(self.other, "shop", WITHOUT_VIEW), damaged)
        self.assertNotIn("windlass_", self.member.sql("SHOW DATABASES"))
        # The copy neither fails the drill, nor counts as data whose loss would be reported.
        galera_backup.checksums()
        self.assertIn("the checksums match", self.backups.scratch())
        galera_backup.dump()
        self.assertLess(galera_backup.data_size(self.backups.chain / "dump.sql.gz"), size)
        self.tables_return_from(galera_copies.copies(), "shop_old", expected)

    def test_staging_gets_the_data_with_its_own_owner(self) -> None:
        self.create_shop()
        self.create_awkward()
        self.sql("CREATE TABLE staging.mine (id INT PRIMARY KEY) SELECT 7 AS id")
        galera_backup.dump()
        kept = re.search(r"windlass_replaced_\w+", self.backups.restore_as("shop", "staging", is_defined=True))[0]
        galera_copies.copies().copy_table(kept, "staging", "mine")
        self.assertEqual(self.other.sql("SELECT * FROM staging.mine"), "7")
        self.uses_only_itself("staging", "staging")
        self.assertEqual({*re.findall(rb"DEFINER=(\S+?)@", b"".join(contents(self.other, "staging")))}, {b"`staging`"})
        self.assertEqual(galera_copies.copies().sources(), {})

        self.backups.restore_as("awkward", "twin")
        twin = [line.replace(b"`twin`", b"`awkward`") for line in contents(self.other, "twin")]
        self.assertEqual({*contents(self.other, "awkward")} - {*twin}, set())
        self.backups.restore_as("`a.b/c`", "child")
        self.assertNotIn("REFERENCES", self.other.sql("SHOW CREATE TABLE child.`d.e/f`"))

    def test_a_server_in_a_container_gets_a_copy_of_one_database(self) -> None:
        self.create_shop()
        self.enterContext(patch.object(mysql, "settings", lambda: {"reserve": 0}))
        options = f"WINDLASS_OPTIONS=--no-defaults --socket={self.member.folder}/socket"
        server = mysql.Mysql(LocalContainer(options, ""), "user=root password=")
        self.sql("CREATE TABLE staging.mine (id INT PRIMARY KEY)")
        save_json(self.folder / "dump.json", server.dump(self.folder, Access.FULL))
        expected = contents(self.other, "shop")
        self.sql("DROP TABLE items, staging.mine")
        damaged = [contents(self.other, name, WITHOUT_VIEW) for name in ("shop", "staging")]
        for _ in range(2):
            server.load_copy(self.folder, "shop", "shop_old", "windlass_replaced_")
        self.assertEqual([contents(self.other, name, WITHOUT_VIEW) for name in ("shop", "staging")], damaged)
        self.assertEqual(self.sql("SELECT COUNT(*) FROM windlass_replaced_0_shop_old.items"), "2")
        self.sql("DROP DATABASE windlass_replaced_0_shop_old")
        later = server.dump(self.folder, Access.FULL)
        self.assertEqual([database["name"] for database in later["databases"]], ["shop", "staging"])
        self.assertIn("copies from restores are left out: shop_old", later["warnings"])
        self.tables_return_from(server.copies(), "shop_old", expected)

    def test_a_chain_of_the_last_release_returns(self) -> None:
        self.create_awkward()
        self.sql("DROP DATABASE `a.b/c`", "CREATE TABLE visits (id SERIAL) ENGINE = MyISAM")
        with self.writing("INSERT INTO visits VALUES ()"):
            self.old_node("dump")
        self.script("awkward-later.sql")
        self.old_node("checksums")
        self.assertRegex(self.backups.scratch(), "match for 11 tables.*NOT compared.*shop.visits")
        expected = contents(self.member, "shop")
        self.assertIn("may be wrong or doubled: visits", self.backups.restore("shop"))
        self.assertEqual(contents(self.member, "shop"), expected)
        self.backups.restore_as("shop", "shop_old")
        self.assertEqual(self.sql("SELECT COUNT(*) FROM shop_old.visits"), self.sql("SELECT COUNT(*) FROM visits"))
        self.restore_after_total_loss("awkward")

    def test_tables_without_transactions_are_exact_although_written_during_the_dump(self) -> None:
        self.sql("CREATE TABLE visits (id SERIAL) ENGINE = MyISAM", "CREATE TABLE hits (n INT) ENGINE = Aria")
        with self.writing("INSERT INTO visits VALUES ()", "INSERT INTO hits VALUES (1)"):
            galera_backup.dump()
        galera_backup.logs()
        self.assertRegex(self.backups.scratch(), r"match for 3 tables with \d+ rows$")
        expected = contents(self.member, "shop")
        self.assertRegex(self.backups.restore("shop"), "Not InnoDB.*hits, visits")
        self.assertEqual(contents(self.member, "shop"), expected)

    def test_a_slow_dump_loses_its_lock_and_the_drill_says_so(self) -> None:
        self.sql("CREATE TABLE visits (id SERIAL) ENGINE = MyISAM")
        compressed = galera_snapshot.compressed

        def after_a_write(chunk: bytes) -> bytes:
            self.sql("INSERT INTO visits VALUES ()")
            return chunk

        with patch.multiple(galera_snapshot, LOCKED_SECONDS=1, compressed=lambda dump: compressed(map(after_a_write, dump))):
            galera_backup.dump()
        self.assertRegex(self.backups.scratch(), "match for 1 table.*NOT compared.*shop.visits")

    def test_a_table_that_cannot_be_replayed_blocks_no_other(self) -> None:
        self.sql("CREATE TABLE floats (f FLOAT)", "INSERT INTO floats VALUES (1.2345678)")
        self.sql("CREATE TRIGGER cleared AFTER UPDATE ON orders FOR EACH ROW DELETE FROM floats")
        galera_backup.dump()
        self.sql(
            "BEGIN", "INSERT INTO orders VALUES (2)", "UPDATE orders SET id = -id", "INSERT INTO orders VALUES (3)", "COMMIT"
        )
        self.sql("RENAME TABLE floats TO ratios")
        galera_backup.checksums()
        self.assertRaisesRegex(Failure, r"^shop.ratios cannot be replayed past [^;]*1032[^;]*$", self.backups.scratch)
        self.assertRaisesRegex(Failure, "`dump` for the dump alone", self.backups.prepare, "shop.ratios")
        self.sql("DELETE FROM orders", "INSERT INTO ratios VALUES (5)")
        self.assertIn("NOT restored: shop.ratios", self.backups.prepare("shop"))
        self.assertRaisesRegex(Incomplete, "shop.ratios", self.backups.apply, "shop")
        self.backups.restore("shop.floats", dump_only=True)
        rows = self.sql("SELECT * FROM orders", "SELECT * FROM ratios", "SELECT * FROM floats")
        self.assertEqual(rows.split(), ["-2", "-1", "3", "5", "1.23457"])

    def test_a_table_that_cannot_be_dumped_or_loaded_blocks_no_other(self) -> None:
        versions = "s BIGINT UNSIGNED AS ROW START, e BIGINT UNSIGNED AS ROW END, PERIOD FOR SYSTEM_TIME (s, e)"
        self.sql(
            f"CREATE TABLE audited (id INT PRIMARY KEY, {versions}) WITH SYSTEM VERSIONING", "INSERT INTO audited SET id = 1"
        )
        self.sql("CREATE TABLE close (f FLOAT PRIMARY KEY)", "INSERT INTO close VALUES (1.000001), (1.000002)")
        self.sql("CREATE TABLE crashed (id INT) ENGINE = MyISAM", "INSERT INTO crashed VALUES (1)", "FLUSH TABLES")
        (self.member.folder / "data/shop/crashed.MYI").write_bytes(b"")
        self.sql("CREATE TABLE hollow (id INT PRIMARY KEY)", "ALTER TABLE hollow DISCARD TABLESPACE")
        galera_backup.dump()
        self.assertRaisesRegex(Failure, "^shop.close is not usable.*; shop.crashed is.*; shop.hollow is", self.backups.scratch)
        for member in (self.member, self.other):
            member.sql("SET wsrep_on = 0, sql_log_bin = 0", "CREATE TABLE shop.unlogged (id INT PRIMARY KEY)")
        self.sql(
            "BEGIN", "INSERT INTO orders VALUES (2)", "INSERT INTO unlogged VALUES (1)", "INSERT INTO orders VALUES (3)", "COMMIT"
        )
        galera_backup.logs()
        self.sql("DROP TABLE orders, audited")
        self.assertRaises(Incomplete, self.backups.restore, "shop")
        self.assertEqual(self.sql("SELECT COUNT(*) FROM orders, audited, close, unlogged"), "6")

    def test_the_drill_fails_where_the_live_settings_refuse_the_restore(self) -> None:
        self.sql("CREATE TABLE keyless (n INT)", "CREATE SEQUENCE numbers NOCACHE")
        self.sql("CREATE DATABASE blog", "CREATE FUNCTION blog.one() RETURNS INT RETURN 1")
        settings = "SET GLOBAL innodb_force_primary_key = {}, GLOBAL log_bin_trust_function_creators = {}"
        for member in (self.member, self.other):
            member.sql(settings.format("ON", "OFF"))
            self.addCleanup(member.sql, settings.format("OFF", "ON"))
        galera_backup.dump()
        with self.assertRaisesRegex(Failure, "shop would fail: shop.keyless cannot be loaded") as raised:
            self.backups.scratch()
        self.assertIn("blog would fail: its routines", str(raised.exception))
        self.sql("DROP SEQUENCE numbers")
        self.assertRaisesRegex(Failure, "shop.keyless cannot be loaded", self.backups.restore, "shop")
        self.assertRaises(Incomplete, self.backups.restore, "blog")
        self.assertEqual(self.sql("SHOW TABLES", "SELECT blog.one()").split(), ["keyless", "orders", "1"])

    def test_what_has_changed_since_the_backup_is_no_obstacle(self) -> None:
        self.sql("CREATE TABLE crashed (id INT) ENGINE = MyISAM", "INSERT INTO crashed VALUES (7)")
        self.other.sql("CREATE DEFINER = app EVENT shop.daily ON SCHEDULE EVERY 1 DAY DO DO 0")
        self.sql("CREATE DEFINER = gone VIEW ownerless AS SELECT 1")
        galera_backup.dump()
        self.sql(
            "RENAME TABLE orders TO newer", "CREATE VIEW orders AS SELECT 5 AS id", "ALTER EVENT daily ENABLE", "FLUSH TABLES"
        )
        (self.member.folder / "data/shop/crashed.MYI").write_bytes(b"")
        self.sql("CREATE DATABASE blog", "CREATE TABLE blog.posts (id INT PRIMARY KEY REFERENCES shop.newer (id))")
        report = self.backups.restore("shop")
        for part in ("orders: a view now", "crashed: unreadable now", "blog.posts loses its foreign key", "has lost its FOREIGN"):
            self.assertIn(part, report)
        self.other.sql("INSERT INTO blog.posts VALUES (9)")
        found = self.sql("SHOW TABLES", "SELECT * FROM orders, crashed", "SELECT definer, status FROM information_schema.events")
        self.assertEqual(found.split(), ["crashed", "orders", "ownerless", "1", "7", "app@%", "ENABLED"])

    def test_under_a_limit_copied_logs_are_purged_and_the_chain_goes_on(self) -> None:
        galera_backup.dump()
        self.sql("CREATE TABLE notes (id INT PRIMARY KEY, body MEDIUMTEXT) SELECT 1 AS id, REPEAT('a', 1000000) AS body")
        galera_backup.logs()
        self.assertGreater(len(self.member.sql("SHOW BINARY LOGS").splitlines()), 1)
        with patch.dict(galera_backup.settings(), disk_percent=(20 << 20) * 100 / shutil.disk_usage(self.folder).total):
            galera_backup.logs()
            self.assertEqual(len(self.member.sql("SHOW BINARY LOGS").splitlines()), 1)
            self.sql("INSERT INTO notes VALUES (2, 'b')")
            galera_backup.checksums()
        self.assertEqual(len(chains.chains(self.folder / "spool")), 1)
        self.assertIn("the checksums match for 2 tables with 3 rows", self.backups.scratch())

    def test_a_full_member_or_an_abandoned_staging_leaves_nothing(self) -> None:
        galera_backup.dump()
        self.assertRaisesRegex(DiskFull, "but vps2 has 9 B", self.backups.prepare, "shop", room={"vps2": 9})
        self.assertIn("space of vps2 is unknown", self.backups.prepare("shop", room={"vps2": None}))
        first = (self.folder / "work/out").rename(self.folder / "first")
        galera_restore.stage(Target("shop"), first)
        second = first.rename(self.folder / "second")
        galera_restore.stage(Target("shop"), second)
        galera_restore.discard(Target("shop"), second)

    def test_a_time_ends_the_replay_and_old_chains_expire_with_the_logs(self) -> None:
        galera_backup.dump()
        old = self.backups.chain
        galera_backup.dump()
        self.sql("INSERT INTO orders VALUES (2)", "CREATE TABLE `a\nb` (id INT PRIMARY KEY)", "INSERT INTO `a\nb` VALUES (1)")
        until = int(time.time()) + 1
        wait_until(lambda: time.time() > until)
        self.sql("DROP TABLE orders")
        self.assertTrue(old.exists())
        with patch.dict(galera_backup.settings(), keep=0):
            galera_backup.logs()
        self.assertFalse(old.exists())
        self.assertRaisesRegex(Failure, "The logs show: DROP TABLE `orders` at", self.backups.prepare, "shop.orders")
        self.backups.restore("shop", until=until)
        self.assertEqual(self.other.sql("SELECT COUNT(*) FROM shop.orders, shop.`a\nb`"), "2")
