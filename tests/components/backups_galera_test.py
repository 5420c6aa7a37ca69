"""What a restore does to Galera. The suite `backups-tables` shows that MariaDB accepts the statements."""

import unittest
from dataclasses import replace

import import_paths  # noqa: F401
from windlass_backups.galera import plan
from windlass_backups.galera.damage import Damage, Fault, Statement
from windlass_backups.galera.plan import Databases, Evidence, Export, ForeignKey, KeyFate, Sql, Trigger
from windlass_backups.mariadb import SqlError, Table
from windlass_backups.restore.targets import Target

# 2026-01-01 00:00:00 UTC
NOW = 1767225600
NAMES = Databases(live="shop", staging="new", kept="old")
EMPTY = Export(collation="utf8mb4_bin", tables={}, views=[], rows={}, size=0, checksums={}, drops=[])
ALTER = "SET STATEMENT innodb_strict_mode = 0, system_versioning_alter_history = KEEP FOR ALTER TABLE"
KEY = ForeignKey("shop", "items", "fk", "old", "orders", on_update="RESTRICT", on_delete="RESTRICT")


class Preparation(unittest.TestCase):
    def test_work_databases_have_the_time_and_fit_the_limit(self) -> None:
        self.assertEqual(
            plan.databases(Target("shop.orders"), NOW),
            Databases("shop", "windlass_restore_20260101t000000z_shop", "windlass_replaced_20260101t000000z_shop"),
        )
        names = plan.databases(Target("x" * 64), NOW)
        self.assertEqual([len(name) for name in {names.live, names.staging, names.kept}], [64, 64, 64])

    def test_only_the_named_tables_are_replaced(self) -> None:
        live = {"orders": "BASE TABLE", "orders.2": "SYSTEM VERSIONED", "numbers": "SEQUENCE", "totals": "VIEW"}
        for name, expected in (
            ("shop", ["orders", "orders.2", "numbers"]),
            ("shop.orders", ["orders"]),
            ("shop.orders.2", ["orders.2"]),
            ("shop.Orders", []),
            ("shop.dropped", []),
            ("shop.totals", []),
        ):
            with self.subTest(name):
                self.assertEqual(plan.replaced_tables(Target(name), live), expected)

    def test_the_preview_shows_both_sides_of_each_table(self) -> None:
        rows = {"orders": 451, "dropped": 1}
        export = replace(EMPTY, tables=dict.fromkeys(rows, "BASE TABLE"), rows=rows, views=["totals"], drops=["TRUNCATE t at 7"])
        self.assertEqual(
            plan.preview("shop", {"orders": 452, "newer": 0}, export),
            [
                "shop.dropped: missing now, 1 row in the backup",
                "shop.newer: 0 rows now, missing in the backup",
                "shop.orders: 452 rows now, 451 rows in the backup",
                "shop.totals: a view",
                "The backup is from after TRUNCATE t at 7",
            ],
        )

    def test_tables_are_loaded_beside_the_live_ones_after_their_sequences_exist(self) -> None:
        staging, live = (f"CREATE DATABASE IF NOT EXISTS `{name}` COLLATE 'utf8mb4_bin'" for name in ("new", "shop"))
        for tables, expected in (
            ({"orders": "BASE TABLE"}, []),
            ({"n`s": "SEQUENCE"}, [live, "CREATE SEQUENCE IF NOT EXISTS `shop`.`n``s` NOCACHE COMMENT 'new'"]),
        ):
            with self.subTest(tables):
                self.assertEqual(plan.stage(NAMES, replace(EMPTY, tables=tables)), [staging, *expected])

    def test_the_collation_from_a_backup_is_quoted(self) -> None:
        (create,) = plan.stage(NAMES, replace(EMPTY, collation="a'b\\"))
        self.assertEqual(create, r"CREATE DATABASE IF NOT EXISTS `new` COLLATE 'a''b\\'")

    def test_current_rows_stay_current_in_another_version(self) -> None:
        begin, end = b"/*M!101100 SET system_versioning_insert_history=1 */;", b"/*M!101100 SET a=@old */;"
        old, new = b"(1,'2038-01-19 03:14:07.999999')", b"(1,'2106-02-07 06:28:15.999999')"
        for is_new, row in ((True, new), (False, old)):
            self.assertEqual(list(plan.adapted([begin, old, new, end, old, new], is_new)), [begin, row, row, end, old, new])

    def test_a_second_restore_within_a_second_gets_other_names(self) -> None:
        first, second = (plan.databases(Target("shop"), time) for time in (NOW, NOW + 1))
        for existing in (first.staging, first.kept):
            self.assertEqual(plan.unused_databases(Target("shop"), NOW, [existing]), second)

    def test_every_member_needs_room_for_tables_and_log(self) -> None:
        for case, reported, here, expected in (
            ("enough", {"a": 100, "b": 100}, 100, {}),
            ("another is full", {"a": 500, "b": 99, "c": None}, 500, {"b": 99}),
            ("something was staged since", {"a": 500, "b": 150}, 400, {"b": 50}),
            ("an older store", {}, 99, {"a": 99}),
        ):
            with self.subTest(case):
                self.assertEqual(plan.lacking_room(replace(EMPTY, size=50, room=reported), "a", here), expected)


class Swap(unittest.TestCase):
    def test_one_rename_keeps_the_live_tables_and_brings_the_staged_ones(self) -> None:
        keep = "CREATE DATABASE `old`"
        for case, replaced, staged, expected in (
            ("replaced", ["a"], ["a"], [keep, "RENAME TABLE `shop`.`a` TO `old`.`a`, `new`.`a` TO `shop`.`a`"]),
            ("dropped since", [], ["a"], ["RENAME TABLE `new`.`a` TO `shop`.`a`"]),
            ("created since", ["b"], [], [keep, "RENAME TABLE `shop`.`b` TO `old`.`b`"]),
            ("only views", [], [], ["DO 0"]),
            ("an awkward name", [], ["ä `.;"], ["RENAME TABLE `new`.`ä ``.;` TO `shop`.`ä ``.;`"]),
        ):
            with self.subTest(case):
                self.assertEqual(plan.swap(NAMES, replaced, staged, [], {}), expected)

    def test_only_the_triggers_of_replaced_tables_are_dropped(self) -> None:
        triggers = [Trigger("no`ted", "orders"), Trigger("orders", "visits")]
        self.assertEqual(
            plan.swap(NAMES, ["orders"], [], triggers, {}),
            ["CREATE DATABASE `old`", "DROP TRIGGER `shop`.`no``ted`", "RENAME TABLE `shop`.`orders` TO `old`.`orders`"],
        )

    def test_after_a_lost_connection_the_tables_show_whether_the_swap_happened(self) -> None:
        for staged, expected in ((["orders"], Evidence("new", has_tables=False)), ([], Evidence("old", has_tables=True))):
            with self.subTest(staged):
                self.assertEqual(plan.evidence_of_swap(NAMES, staged), expected)

    def test_a_failure_drops_no_database_with_live_or_replaced_tables(self) -> None:
        staging, kept = "DROP DATABASE IF EXISTS `new`", "DROP DATABASE IF EXISTS `old`"
        for case, statements, expected in (
            ("staging", plan.after_failed_staging(NAMES, []), ["SET foreign_key_checks = 0", staging]),
            ("nothing was moved", plan.after_failed_swap(NAMES, kept_has_tables=False), [staging, kept]),
            ("something was moved", plan.after_failed_swap(NAMES, kept_has_tables=True), [staging]),
        ):
            with self.subTest(case):
                self.assertEqual(statements, expected)


class AfterTheSwap(unittest.TestCase):
    def test_no_foreign_key_joins_live_and_replaced_tables(self) -> None:
        for case, schema, parent_schema, expected in (
            ("a live child followed its replaced parent", "shop", "old", KeyFate.REPOINTED),
            ("so did a child in another database", "blog", "old", KeyFate.REPOINTED),
            ("a restored child whose parent was not staged", "shop", "new", KeyFate.REPOINTED),
            ("a replaced child of a live parent", "old", "shop", KeyFate.DROPPED),
            ("a replaced child of another database", "old", "blog", KeyFate.DROPPED),
            ("both were restored", "shop", "shop", KeyFate.UNTOUCHED),
            ("both were replaced", "old", "old", KeyFate.UNTOUCHED),
            ("a restored child of another database", "shop", "blog", KeyFate.UNTOUCHED),
            ("unrelated databases", "blog", "wiki", KeyFate.UNTOUCHED),
        ):
            with self.subTest(case):
                key = replace(KEY, schema=schema, parent_schema=parent_schema)
                self.assertEqual(plan.key_fate(NAMES, key, [Table("shop", "orders")]), expected)

    def test_only_a_restored_table_may_wait_for_its_parent(self) -> None:
        self.assertEqual(plan.key_fate(NAMES, KEY, []), KeyFate.ORPHANED)
        self.assertEqual(plan.key_fate(NAMES, replace(KEY, parent_schema="new"), []), KeyFate.REPOINTED)

    def test_a_repointed_key_keeps_its_name_columns_and_rules(self) -> None:
        drop, add = (f"{ALTER} `shop`.`items` {verb} `fk`" for verb in ("DROP FOREIGN KEY", "ADD CONSTRAINT"))
        plain = "(`of`) REFERENCES `shop`.`orders` (`id`)"
        for on_update, on_delete, columns, expected in (
            ("RESTRICT", "RESTRICT", [("of", "id")], plain),
            ("RESTRICT", "CASCADE", [("of", "id")], f"{plain} ON DELETE CASCADE"),
            ("SET NULL", "NO ACTION", [("of", "id")], f"{plain} ON UPDATE SET NULL ON DELETE NO ACTION"),
            ("RESTRICT", "RESTRICT", [("z", "y"), ("a`", "b")], "(`z`, `a```) REFERENCES `shop`.`orders` (`y`, `b`)"),
        ):
            with self.subTest(expected):
                key = replace(KEY, on_update=on_update, on_delete=on_delete)
                self.assertEqual(
                    plan.reconnect(NAMES, key, KeyFate.REPOINTED, columns)[0].statements[1:],
                    [drop, f"{add} FOREIGN KEY {expected}"],
                )

    def test_replaced_tables_stay_and_no_longer_use_live_sequences(self) -> None:
        self.assertEqual(
            plan.clean_up(NAMES, [("odd `näme", "id")]),
            [Sql([f"{ALTER} `old`.`odd ``näme` ALTER `id` DROP DEFAULT"]), Sql(["DROP DATABASE `new`"])],
        )


class Replaying(unittest.TestCase):
    ERROR = SqlError(1, 1005, "refused")

    def test_a_failed_statement_damages_only_its_tables(self) -> None:
        for sql, expected in (
            ("CREATE TABLE IF NOT EXISTS a (b INT REFERENCES c (id))", "shop.a"),
            ("/* TABLE x */ alter online table `b.g` . `a``b` add c int comment 'TABLE y'", "`b.g`.a`b"),
            ("/*!40000 ALTER TABLE `a` DISABLE KEYS */", "shop.a"),
            (f'{ALTER} "a" RENAME COLUMN b TO c', "shop.a"),
            ("ALTER TABLE a RENAME TO blog.b", "blog.b shop.a"),
            ("ALTER TABLE a EXCHANGE PARTITION p WITH TABLE b", "shop.a shop.b"),
            ("CREATE UNIQUE INDEX i ON user (b)", "shop.user"),
            ("RENAME TABLE a TO b, c TO d", "shop.a shop.b shop.c shop.d"),
            ("TRUNCATE event", "shop.event"),
            ("TRUNCATE TABLE user", "shop.user"),
            ("CREATE DEFINER=`a`@`%` EVENT blog.e ON SCHEDULE EVERY 1 DAY DO TRUNCATE TABLE a", "blog"),
            ("DROP EVENT past", ""),
            ("CREATE USER a IDENTIFIED BY 'b'", ""),
            ("SET PASSWORD FOR a = 'b'", ""),
            ("GRANT SELECT ON TABLE a TO b", ""),
            ("ALTER TABLE mysql.db FORCE", ""),
        ):
            with self.subTest(sql):
                damage = Damage()
                damage.statement(Statement("shop", sql), NOW, self.ERROR)
                self.assertEqual(sorted(map(str, damage.faults)), expected.split())

    def test_a_fault_follows_the_rows(self) -> None:
        for sql, expected in (
            ("RENAME TABLE a TO old.a, new.a TO a", "old.a"),
            ("RENAME TABLE a WAIT 5 TO b, b TO c", "shop.c"),
            ("ALTER TABLE a ADD x INT, RENAME b", "shop.b"),
            ("ALTER TABLE b EXCHANGE PARTITION p WITH TABLE a", "shop.a shop.b"),
            ("DROP TABLE IF EXISTS `b`,`a` /* generated by server */", ""),
            ("DROP DATABASE shop", ""),
            ("DROP DATABASE a", "shop.a"),
            ("DROP INDEX a ON a", "shop.a"),
            ("DROP /*!40005 TEMPORARY */ TABLE IF EXISTS a", "shop.a"),
            ("DROP VIEW IF EXISTS a", "shop.a"),
        ):
            with self.subTest(sql):
                damage = Damage({Table("shop", "a"): Fault(self.ERROR)})
                damage.statement(Statement("shop", sql), NOW, None)
                self.assertEqual(sorted(map(str, damage.faults)), expected.split())
