"""What a restore's name and time select, and which data a rebuild leaves alone."""

import tempfile
import time
import unittest
from pathlib import Path
from unittest.mock import Mock, patch

from backups_choice_test import START, snapshot
from windlass_backups import datasets, volumes
from windlass_backups.files import stream
from windlass_backups.restore import planner, rebuild, recovery, survivors
from windlass_backups.restore.choice import History, Point
from windlass_backups.restore.plan import Step
from windlass_backups.restore.planner import Search
from windlass_backups.restore.targets import Keyword, Target
from windlass_lib.errors import Failure, NotHere

OLD, NEW = Target("volume/shop_old"), Target("volume/shop_new")
TIMES = {OLD.name: 10, NEW.name: 50, "shop": 50}


class Planning(unittest.TestCase):
    def setUp(self):
        def histories(request):
            name = request.target.name
            return [] if request.node else [History(name, [snapshot(TIMES[name], name)], [])]

        def candidates(_, found):
            return [Point(taken, ".", taken.time, taken.time) for history in found for taken in history.snapshots]

        def settings(*_):
            return {"databases": [], "managers": ["a"], "name": "a"}

        self.told = []
        for module, name, value in (
            (recovery, "histories", histories),
            (recovery, "candidates", candidates),
            (stream, "manifest", lambda _: [{"path": "."}]),
            (datasets, "stacks", lambda: {"shop": ""}),
            (datasets, "find", lambda name: datasets.Dataset(name, ["a"], users=[("shop", "web")])),
            (datasets, "of_stack", lambda _: []),
            (planner, "parts_of", lambda _: [OLD, NEW]),
            (planner, "nodes_of", lambda _: ["a"]),
            (planner, "galera_databases", lambda points, _: ["shop"] if points else []),
            (planner, "tell", self.told.append),
            (planner, "settings", settings),
            (rebuild, "settings", settings),
        ):
            self.enterContext(patch.object(module, name, value))

    def test_a_wrong_time_or_member_does_not_turn_a_database_into_its_stack(self):
        for search in (Search(START + 20), Search(Keyword.LATEST, "vsp2")):
            self.assertIsNone(planner.stack_named(Target("shop"), search))

    def test_a_volume_that_came_later_stays(self):
        steps = str(planner._of_stack("shop", Search(START + 20)))
        self.assertIn(OLD.name, steps)
        self.assertNotIn(NEW.name, steps)
        self.assertIn(NEW.name, self.told[0])
        self.assertRaisesRegex(Failure, "no backup at that time", planner._of_stack, "shop", Search(START + 5))

    def test_the_migration_is_announced_and_run_before_the_stack_counts_as_healthy(self):
        group = planner._of_stack("shop", Search(START + 60))[0]
        steps = [Step.parse(step["value"]) for step in group["prepare"] + group["run"]]
        self.assertEqual([step.verb for step in steps if step.moments == {"shop": START + 10}], ["preview", "resume"])
        self.assertEqual([step.verb for step in steps[-4:]], ["resume", "require_migrated", "await", "announce"])

    def test_a_time_before_the_off_site_copy_is_refused(self):
        with patch.object(rebuild, "FETCHED", Path(__file__)), self.assertRaisesRegex(Failure, "only later backups"):
            rebuild._restoring(["shop"], [OLD, NEW], Search(START + 20), set(), [])

    def test_a_stack_on_a_replaced_node_is_admitted_only_with_a_backup(self):
        def steps(seconds):
            groups = rebuild._restoring(["shop"], [OLD], Search(START + seconds), set(), ["a"])
            return [Step.parse(step["value"]).verb for group in groups for step in group.get("prepare", []) + group["run"]]

        expected = "receive stage pause swap admit record resume require_migrated await announce discard"
        self.assertEqual(" ".join(steps(20)), expected)
        self.assertEqual(steps(5), [])

    def test_a_store_without_the_time_defers_unless_it_is_the_last(self):
        series = Mock(snapshots=lambda: [snapshot(10, OLD.name)])
        self.enterContext(patch.object(planner.store, "all_series", lambda: [series]))
        planner.defer_to_better_store(START + 5)
        with patch.dict("os.environ", WINDLASS_HAS_NEXT="yes"):
            planner.defer_to_better_store(START + 10)
            self.assertRaises(NotHere, planner.defer_to_better_store, START + 5)


class Survivors(unittest.TestCase):
    def test_a_volume_older_than_its_backup_is_kept_although_all_its_files_changed(self):
        folder, backed_up = Path(self.enterContext(tempfile.TemporaryDirectory())), int(time.time()) - 100
        (folder / "state.db").touch()
        self.enterContext(patch.object(datasets, "find", lambda name: datasets.Dataset(name, ["a"], "shop_old")))
        self.enterContext(patch.object(volumes, "locate", lambda _: folder))
        self.enterContext(patch.object(survivors, "RESTORED", folder / "missing"))
        self.assertFalse(survivors.has_data(OLD, backed_up, 1))
        # A birth time cannot be set.
        with patch.object(survivors, "run", lambda *words: str(backed_up - 1) if words[0] == "stat" else ""):
            self.assertTrue(survivors.has_data(OLD, backed_up, 1))
