"""How the component postgresql replaces a member's data, and changes its major version."""

import json
import tempfile
import unittest
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from itertools import count, product
from pathlib import Path
from unittest.mock import Mock, patch

import import_paths  # noqa: F401
from windlass_postgresql import api, config_plan, data, history, kept, node, replacement, servers
from windlass_postgresql.config_plan import HOME, MIB, Config
from windlass_postgresql.member_plan import OldData, Slot, may_lead, newer_member, old_data_fate, shares_history, slot_to_drop
from windlass_postgresql.upgrade_plan import Direction, is_superseded, switched_keys, task_plan

CONFIG = Config("a", "10.8.0.1", "10.8.0.1", "1G", {}, {}, [], "4G", 900, {})


def fill(folder: Path, text: str) -> None:
    folder.mkdir()
    (folder / "PG_VERSION").write_text(text)


def contents(home: Path) -> dict[str, str]:
    return {file.parent.name.split("-")[0]: file.read_text() for file in home.glob("*/PG_VERSION")}


@contextmanager
def member(cluster_id: str = "new", missing_room: int = 0):
    """Real directories with the old data, without servers."""
    with ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        for module in (data, history, kept, node, replacement):
            for name, value in list(vars(module).items()):
                if isinstance(value, Path) and value.is_relative_to(HOME):
                    stack.enter_context(patch.object(module, name, home / value.relative_to(HOME)))
        stack.enter_context(patch.multiple(node, run=Mock(), report=Mock(), programs_of=Mock(), config=lambda: CONFIG))
        stack.enter_context(patch.multiple(api, store=Mock(), keys=lambda: {"id": cluster_id}))
        stack.enter_context(patch.object(servers, "query", return_value="150000"))
        stack.enter_context(patch.object(data, "base_backup", lambda *_: fill(home / "unfinished", "new")))
        stack.enter_context(patch.object(data, "missing_room", return_value=missing_room))
        fill(home / "data", "old")
        (home / "id").write_text("old")
        yield home


@contextmanager
def failing_after(writes: int):
    done = count()

    def failing(real):
        def call(*arguments, **options):
            if next(done) >= writes:
                raise OSError("the disk is gone")
            return real(*arguments, **options)

        return call

    paths = {name: failing(getattr(Path, name)) for name in ("rename", "unlink", "touch")}
    with patch.multiple(Path, **paths), patch.object(node, "write", failing(node.write)), suppress(OSError):
        yield


def copy(is_given_up: bool) -> None:
    data.copy_from(servers.Primary("b", "10.8.0.2"), is_given_up)


class Replacing(unittest.TestCase):
    def test_a_copy_that_fails_at_any_point_leaves_whole_data(self):
        for cluster_id, copied in [("new", {"kept": "old", "copy": "new"}), ("old", {"copy": "new"})]:
            for writes in range(12):
                with self.subTest(cluster_id=cluster_id, writes=writes), member(cluster_id) as home:
                    with failing_after(writes):
                        copy(is_given_up=False)
                    self.assertIsNotNone(node.data_folder())
                    replacement.finish()
                    expected = ({"data": "old"}, "old") if writes < 2 else (copied, cluster_id)
                    self.assertEqual((contents(home), node.identity()), expected)

    def test_etcd_decides_an_interrupted_change_of_version(self):
        for cluster_id, writes in product(("old", "new"), range(8)):
            with self.subTest(cluster_id=cluster_id, writes=writes), member(cluster_id) as home:
                fill(home / "source", "new")
                replacement.stage(replacement.Replacement("source", "kept", "new", is_copy=False))
                with failing_after(writes):
                    replacement.finish()
                replacement.finish()
                expected = {"data": "new", "kept": "old"} if cluster_id == "new" else {"data": "old", "source": "new"}
                self.assertEqual((contents(home), node.identity()), (expected, cluster_id))

    def test_a_repeated_join_keeps_only_the_original(self):
        with member() as home:
            for _ in range(2):
                copy(is_given_up=True)
                (home / "copy").rename(home / "data")
            self.assertEqual([(folder / "PG_VERSION").read_text() for folder in kept.folders()], ["old"])

    def test_without_room_only_a_resync_erases_and_says_why(self):
        with member(missing_room=1) as home:
            self.assertRaisesRegex(node.Failure, "more room", copy, is_given_up=False)
            self.assertEqual(contents(home), {"data": "old"})
            copy(is_given_up=True)
            self.assertEqual(contents(home), {"copy": "new"})
            self.assertRegex(str(node.report.mock_calls), "keeps no copy.*more room")


class Decisions(unittest.TestCase):
    def test_data_is_erased_first_only_if_that_helps_and_nothing_older_is_kept(self):
        for missing, has_kept, fate in [
            (0, True, OldData.KEEP),
            (5, False, OldData.ERASE_FIRST),
            (5, True, None),
            (6, False, None),
        ]:
            self.assertEqual(old_data_fate(missing, 5, is_redundant=False, is_given_up=True, has_kept=has_kept), fate)

    def test_an_override_of_either_service_ends_the_shared_history(self):
        for keys, expected in [
            ({"id": "a"}, True),
            ({"id": "a", "etcd-override": "1"}, True),
            ({"id": "a", "etcd-override": "2"}, False),
            ({"id": "b"}, False),
            ({}, False),
        ]:
            self.assertEqual(shares_history("a", "1", keys), expected, keys)

    def test_a_bootstrap_yields_to_newer_data(self):
        for ranks, leader, newer in [
            ({}, "b", None),
            ({"b": 1, "a": 1}, "b", None),
            ({"a": 1, "b": 2, "c": 3}, "a", "c"),
            ({"b": 1}, "b", "b"),
            ({"b": 1}, "a", None),
            ({"b": 1}, "c", None),
        ]:
            self.assertEqual(newer_member("a", ranks, {"sync": json.dumps({"leader": leader})}), newer)

    def test_no_standby_leads_during_a_conversion(self):
        keys = {"sync": '{"leader": "a", "sync_standby": "b"}', "failover": '{"member": "c"}', "reserved": "a"}
        self.assertEqual([name for name in "abc" if may_lead(name, keys)], ["a"])

    def test_a_repeated_task_only_completes_the_members(self):
        def steps(direction, keys):
            run = task_plan(direction, ["a", "b"], 15, keys)["groups"][0]["run"]
            return ", ".join(f"{step['value']} {''.join(step['nodes'])}" for step in run)

        before = {"id": "first", "config": "{}"}
        after = switched_keys(before, "b", 17, "system", "second")
        self.assertEqual(steps(Direction.UP, before), "switch ab, follow a, follow b, report ab")
        self.assertEqual(steps(Direction.UP, after), "follow b, follow a, report ab")
        self.assertEqual(steps(Direction.DOWN, after), "switch ab, follow b, follow a, report ab")
        back = switched_keys(after, "b", 15, "system", "third")
        self.assertEqual([it for it in ("first", "second", "third", "other") if is_superseded(it, back)], ["first", "second"])
        self.assertFalse(is_superseded("first", back | {"id": "overridden"}))

    def test_logical_slots_are_ignored_beside_the_owners(self):
        logical = replace(CONFIG, settings={"wal_level": "logical"})
        shared = config_plan.with_settings(config_plan.with_settings({"ignore_slots": [{"name": "x"}]}, logical), logical)
        self.assertEqual(shared["ignore_slots"], [{"name": "x"}, {"type": "logical"}])
        self.assertEqual(config_plan.with_settings(shared, CONFIG)["ignore_slots"], [{"name": "x"}])

    def test_a_full_disk_costs_an_idle_slot_first(self):
        for free, idle, active, dropped in [
            (300, 5000, 5000, None),
            (200, 64, 900, None),
            (200, 65, 5000, "idle"),
            (200, 9, 5000, "active"),
        ]:
            slots = [Slot("idle", False, False, idle * MIB), Slot("active", True, False, active * MIB)]
            chosen = slot_to_drop(slots, 20_000 * MIB, free * MIB)
            self.assertEqual(chosen and chosen.name, dropped)
