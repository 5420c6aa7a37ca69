"""The backups' share of a disk, with the real program on a machine that is its own store."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest.mock import patch

from backup_machine import Machine
from windlass_backups import space, system
from windlass_backups.errors import OverLimit
from windlass_backups.files import usage
from windlass_backups.space_plan import Grant, Usage, grant
from windlass_backups.store import store
from windlass_backups.system import save, save_json
from windlass_backups.units import parse_time, stamp

MIB, DAY, START = 1 << 20, 86400, parse_time("2026-01-01")


def percent(folder: Path, limit: float) -> float:
    return limit * MIB * 100 / shutil.disk_usage(folder).total


def du(*folders: Path) -> int:
    return int(subprocess.check_output(["du", "-scB1", *folders]).splitlines()[-1].split()[0])


class Plan(unittest.TestCase):
    def test_grants(self) -> None:
        for name, total, indispensable, expected, granted in [
            ("there is room", 50, 20, 10, Grant(90, 80)),
            ("the oldest make room", 95, 20, 30, Grant(70, 80)),
            ("it just fits", 95, 20, 80, Grant(20, 80)),
            ("nothing goes in vain", 95, 20, 81, Grant(95, 5)),
            ("a lowered limit", 150, 20, 0, Grant(100, 80)),
            ("what must stay is too much", 150, 120, 0, Grant(150, -50)),
        ]:
            with self.subTest(name):
                self.assertEqual(grant(100, Usage(total, indispensable), expected), granted)


class Jobs(unittest.TestCase):
    """The limit is 10.5 MiB, and each snapshot has 1 MiB of its own."""

    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.store, self.spool, self.work = self.root / "store", self.root / "spool", self.root / "work"
        for folder in (self.store, self.spool, self.work):
            folder.mkdir()
        (self.store / store.MARKER).touch()
        (self.root / "store.json").touch()
        self.settings = {"name": "a", "galera": [], "path": str(self.store), "disk_percent": percent(self.root, 10.5)}
        folders = {"SPOOL": self.spool, "WAL_ARCHIVE": self.root / "wal", "RESTIC_CACHE": self.root / "cache"}
        self.enterContext(patch.multiple(space, settings=lambda *_: self.settings, ETC=self.root, RUN=self.root, **folders))
        self.enterContext(patch.multiple(space, DELETE_PAUSE=0, print=lambda *_, **__: None, create=True))
        self.enterContext(patch.object(system, "RUN", self.root))
        self.enterContext(patch.object(store, "root", lambda: self.store))

    def write(self, path: Path, mib: int = 1) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        save(path, (os.urandom(MIB) for _ in range(mib)))

    def add(self, name: str, *days: int, size: int = 8) -> None:
        for day in days:
            folder = self.store / name / stamp(START + day * DAY)
            self.write(folder / "files/data")
            save_json(folder / "snapshot.json", {"size": size * MIB, "origin": ""})

    def days(self, name: str) -> list[int]:
        return [(snapshot.time - START) // DAY for snapshot in store.Series(name).snapshots()]

    def test_the_oldest_of_all_data_sets_go_first_but_no_newest_or_last_verified(self) -> None:
        self.add("volume/a", 1, 3, 5, 7, 9)
        self.add("volume/b", 2, 4, 6, 8)
        self.add("volume/removed", 0)
        save_json(self.store / "volume/b/drill.json", {"snapshot": START + 2 * DAY})
        with space.limited(self.work, 3 * MIB):
            self.assertEqual([self.days(f"volume/{it}") for it in ("a", "b", "removed")], [[5, 7, 9], [2, 6, 8], [0]])
        with space.limited(self.work, 6 * MIB):
            self.assertEqual([self.days(f"volume/{it}") for it in ("a", "b", "removed")], [[9], [2, 8], [0]])

    def test_a_job_that_outgrows_the_limit_deletes_nothing(self) -> None:
        self.add("volume/a", *range(9))
        for expected, most in ((MIB, 11), (20 * MIB, 3)):
            written = self.work / "dump"
            with self.subTest(expected), self.assertRaises(OverLimit), space.limited(self.work, expected, self.work):
                self.write(written, most + 1)
            self.assertEqual(self.days("volume/a"), [*range(9)])

    def test_a_job_that_outgrows_its_estimate_gets_its_room_afterwards(self) -> None:
        self.add("volume/a", *range(9))
        with space.limited(self.spool, MIB, self.spool / "dump"):
            self.write(self.spool / "dump/data", 5)
            space.settle(self.spool)
            self.assertEqual(len(self.days("volume/a")), 9)
        space.settle(self.spool)
        self.assertEqual(self.days("volume/a"), [4, 5, 6, 7, 8])

    def test_running_jobs_logs_caches_and_interrupted_pulls_count(self) -> None:
        self.add("volume/a", *range(10))
        for folder in ("wal", "cache", "spool/postgres/b", "store/volume/a/.partial"):
            self.write(self.root / folder / "data")
        with space.limited(self.work, 2 * MIB, self.work), space.limited(self.work, MIB):
            self.assertEqual(self.days("volume/a"), [7, 8, 9])

    def test_a_suspected_loss_keeps_its_evidence(self) -> None:
        for day, size in enumerate((7, 8, 6, 5, 3, 3, 3)):
            self.add("volume/a", day, size=size)
        losses = store.Series("volume/a").losses()
        with space.limited(self.work, 6 * MIB):
            self.assertEqual(self.days("volume/a"), [1, 3, 4, 6])
        self.assertEqual(store.Series("volume/a").losses(), losses)

    def test_no_newer_snapshot_goes_for_one_that_a_restore_reads(self) -> None:
        self.add("volume/a", *range(12))
        with system.holding(store.Series("volume/a").snapshots()[0].path):
            space.settle(self.store)
        self.assertEqual(len(self.days("volume/a")), 12)

    def test_dumps_that_the_store_has_leave_the_node_first(self) -> None:
        self.settings["galera"] = ["a"]
        self.add("volume/a", 0, 1)
        self.add("galera/a", 9)
        names = [f"{stamp(START + day * DAY)}-1" for day in range(5, 9)]
        for name in names:
            self.write(self.spool / "galera" / name / "dump.sql.gz")
        for name in names[1:]:
            (store.Series("galera/a").snapshots()[0].files / name).mkdir()
        with space.limited(self.work, 7 * MIB // 2):
            self.assertEqual(sorted(os.listdir(self.spool / "galera")), [names[0], *names[2:]])
            self.assertEqual(self.days("volume/a"), [0, 1])

    def test_without_a_limit_or_on_a_disk_of_its_own_nothing_goes(self) -> None:
        self.add("volume/a", *range(12))
        with patch.object(Path, "is_mount", lambda _: True):
            space.settle(self.store)
        del self.settings["disk_percent"]
        space.settle(self.store)
        self.assertEqual(len(self.days("volume/a")), 12)


class Pulls(unittest.TestCase):
    def test_pulls_stay_within_the_limit_and_one_that_cannot_fails_without_harm(self) -> None:
        machine = Machine(Path(self.enterContext(tempfile.TemporaryDirectory())))
        machine.configure("node", disk_percent=percent(machine.root, 13))
        (machine.data / "constant").write_bytes(os.urandom(3 * MIB))
        pulled = []
        for number in range(6):
            (machine.data / "changing").write_bytes(os.urandom(2 * MIB))
            machine.ok("./program pull" if number else "./program pull; ./program drill")
            pulled.append(machine.snapshots()[-1])
            self.assertLessEqual(du(machine.root / "store"), 13 * MIB)
        kept = machine.snapshots()
        self.assertEqual(kept, [pulled[0], *pulled[3:]])
        self.assertEqual(usage.of_snapshots(machine.series, kept), [du(*kept)])

        (machine.data / "huge").write_bytes(os.urandom(8 * MIB))
        self.assertIn("does not fit: backups may use 13.0 MiB", machine.fails("./program pull"))
        self.assertEqual(machine.snapshots(), kept)
        self.assertLessEqual(du(machine.root / "store"), 13 * MIB)
        machine.restore()
        self.assertEqual(sorted(os.listdir(machine.data)), ["changing", "constant"])
        machine.ok("./program pull")

    def test_a_rewritten_log_of_redis_is_no_loss(self) -> None:
        machine = Machine(Path(self.enterContext(tempfile.TemporaryDirectory())))
        machine.ok("mkdir data/appendonlydir; head -c 4M /dev/zero >data/appendonlydir/1.incr.aof; ./program pull")
        machine.ok("echo short >data/appendonlydir/1.incr.aof; ./program pull; ./program losses")
        self.assertIn("shrank", machine.fails("rm -r data/appendonlydir; ./program pull; ./program losses"))
