"""Dumps and restores of databases in containers. The suite `backups-stacks` runs the real servers."""

import io
import os
import unittest
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import Mock, patch

import import_paths  # noqa: F401
from windlass_backups import swarm, volumes
from windlass_backups.datasets import Dataset
from windlass_backups.files import stream
from windlass_backups.restore import recovery
from windlass_backups.servers import dumps, frozen, mysql_plan, plan as servers_plan
from windlass_backups.servers.engine import Access, undoing
from windlass_backups.store.store import Snapshot
from windlass_backups.system import save_json
from windlass_lib.errors import Failure


def totals(statements: str) -> list[int]:
    dump = f"USE `d`;\nCREATE TABLE `t` (\n);\n{statements}\n".encode()
    return mysql_plan.summarise(dump.splitlines(keepends=True)).databases["d"]["t"]


class Mysql(unittest.TestCase):
    def test_only_the_rows_decide_the_digest(self) -> None:
        first, second, insert = r"(1,'a\'),(\\')", "(2,'b')", "INSERT INTO `t` VALUES"
        expected = totals(f"{insert} {first},{second};")
        self.assertEqual(expected[0], 2)
        for statements, is_same in (
            (f"{insert}\n{second},\n{first};", True),
            (f"{insert} {first};\nINSERT INTO `t` (`a)`, row_end) VALUES {second};", True),
            (f"{insert} {first},\n{second};\nDELIMITER ;;\n{insert} (3);\nDELIMITER ;", True),
            (f"{insert} {first},(2,'c');", False),
            (f"{insert} {first};", False),
        ):
            with self.subTest(statements):
                self.assertEqual(totals(statements) == expected, is_same)

    def test_the_zone_of_an_event_is_found_before_and_after_its_delimiter(self) -> None:
        lines = [b"/*!50003 SET time_zone   = 'Europe/Berlin' */ ;\n", b"DELIMITER ;;\n"]
        for dump in (lines, lines[::-1]):
            self.assertEqual(mysql_plan.summarise(dump).zones, {"Europe/Berlin"})

    def test_rows_are_never_overlooked(self) -> None:
        self.assertRaises(Failure, totals, "INSERT IGNORE INTO t VALUES (1);")

    def test_an_account_dumps_only_if_it_owns_every_database(self) -> None:
        owner, folders = r"GRANT ALL PRIVILEGES ON `my\_app`.* TO `a`@`%`", ["mysql", "#innodb_redo", "lost+found", "my_app"]
        for grants, found, expected in (
            ("GRANT ALL PRIVILEGES ON *.* TO `root`@`%`", [], Access.FULL),
            (owner, folders, Access.LIMITED),
            (owner, [*folders, "hidden"], Access.DENIED),
            (owner, ["*"], Access.DENIED),
            ("GRANT SELECT ON `my_app`.`t` TO `a`@`%`", folders, Access.DENIED),
        ):
            with self.subTest(grants, folders=found):
                self.assertEqual(mysql_plan.access(grants, ["my_app"], found), expected)

    def test_a_scratch_server_inherits_formats_but_neither_memory_nor_secrets(self) -> None:
        options = ["--lower_case_table_names=1", "--innodb-buffer-pool-size=8G", "--wsrep-sst-auth=a:b"]
        self.assertEqual(mysql_plan.inherited(options), options[:1])


class Restore(unittest.TestCase):
    def test_kept_databases_have_the_prefix_that_dumps_skip(self) -> None:
        self.assertEqual(servers_plan.kept_prefix(1767225600), "windlass_replaced_20260101t000000z_")

    def test_the_preview_shows_the_databases_of_both_sides(self) -> None:
        self.assertEqual(
            servers_plan.preview({"wiki": [1], "newer": [4], "emptied": []}, {"wiki": [2, 3], "Other one": [], "emptied": [1]}),
            [
                "database wiki: 1 row in 1 table now, 5 rows in 2 tables in the backup",
                "database Other one: missing now, 0 rows in 0 tables in the backup",
                "database emptied: 0 rows in 0 tables now, 1 row in 1 table in the backup",
                "database newer: 4 rows in 1 table now, not in the backup; it stays as it is",
            ],
        )

    def test_only_the_other_services_of_the_stack_are_stopped(self) -> None:
        servers = [("wiki", "db"), ("wiki", "search")]
        for service, expected in ((("wiki", "web"), True), (servers[0], False), (servers[1], False), (("shop", "web"), False)):
            with self.subTest(service):
                self.assertEqual(servers_plan.is_stopped(servers[0], service, servers), expected)

    def test_applications_stay_stopped_if_a_failure_cannot_be_undone(self) -> None:
        web = {"Spec": {"Labels": {swarm.STACK: "wiki", swarm.SERVICE: "web"}}}
        for second, message, is_resumed in ((None, "^first$", True), (Failure("second"), "resume wiki.*first.*second", False)):
            with (
                patch.multiple(swarm, _find=lambda _: [web], pause=Mock(), resume=(resume := Mock())),
                self.assertRaisesRegex(Failure, message),
                swarm.stopped(bool),
                undoing("old_") as undo,
            ):
                undo.callback(Mock(side_effect=second))
                raise Failure("first")
            self.assertEqual(resume.call_args.args[0](("wiki", "web")), is_resumed)


class Files(unittest.TestCase):
    def test_a_rejected_dump_is_skipped_in_every_snapshot(self) -> None:
        series = Path(self.enterContext(TemporaryDirectory()), "mysql/s_db")
        good, bad, during, after = (f"20260101T0{hour}0000Z" for hour in range(4))
        for path in (f"{during}/files/{good}", f"{during}/files/{bad}", f"{after}/files/{bad}/rejected"):
            (series / path).mkdir(parents=True)
        found = [point for path in series.iterdir() for point in recovery.points(Snapshot(path))]
        self.assertEqual([point.below for point in recovery.without_rejected(found)], [f"./{good}"])

    def test_copied_server_files_do_not_replace_a_loaded_dump(self) -> None:
        for omit, expected in ((["./pg"], "new"), ([], "old")):
            root, sent = Path(self.enterContext(TemporaryDirectory())).resolve(), io.BytesIO()
            for side in ("old", "new"):
                (root / side / "pg").mkdir(parents=True)
                for name in ("pg/table", "export"):
                    (root / side / name).write_text(side)
            stream.send(sent, {}, stream.walk(root / "old"))
            stream.receive(io.BytesIO(sent.getvalue().partition(b"\n")[2]), root, 0)
            volumes.stage(root, omit)
            with patch.object(volumes, "locate", return_value=root / "new"):
                volumes.replace(Dataset("volume/v", [], databases={"./pg": "postgres/s_db"}), root, root / "kept")
            self.assertEqual([(root / "new" / name).read_text() for name in ("pg/table", "export")], [expected, "old"])

    def test_an_older_dump_does_not_hide_a_failure(self) -> None:
        old, new = "20260101T000000Z", "20260101T010000Z"
        for paths, is_repeated, expected in (
            ([f"{old}/tested"], False, "^None"),
            ([f"{old}/tested"], True, "^only its files"),
            ([f"{old}/tested", new], False, "failed its test"),
            ([], False, "^only its files"),
        ):
            with self.subTest(paths), TemporaryDirectory() as folder:
                for path in (*paths, "failure"):
                    Path(folder, path).mkdir(parents=True)
                save_json(Path(folder, dumps.FAILURE), {"began": new, "error": "", "is_repeated": is_repeated})
                self.assertRegex(str(dumps.problem(Path(folder))), expected)

    def test_a_mirror_follows_changes_but_no_links(self) -> None:
        root = Path(self.enterContext(TemporaryDirectory()))
        live, copy = root / "live", root / "copy"
        (live / "old").mkdir(parents=True)
        for path in (live / "old/table", live / "log", root / "outside"):
            path.write_text("1")
        (live / "folder").symlink_to(root)
        (live / "file").symlink_to(root / "outside")
        handle = os.open(live, os.O_RDONLY)
        self.addCleanup(os.close, handle)
        known = frozen.mirror(handle, copy, {}, 0)
        (live / "old").rename(live / "new")
        (live / "log").write_text("2")
        frozen.mirror(handle, copy, known, 0)
        found = {str(path.relative_to(copy)): path.is_file() and path.read_text() for path in copy.rglob("*")}
        self.assertEqual(found, {"log": "2", "new": False, "new/table": "1"})
