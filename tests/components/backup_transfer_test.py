"""Pulls, restores and off-site copies with the real program, over lines that break, crawl or hang."""

import os
import re
import tempfile
import time
import unittest
from pathlib import Path
from unittest.mock import patch

from backup_machine import TODAY, Machine
from windlass_backups import volumes
from windlass_backups.copies import leftovers
from windlass_backups.datasets import Dataset

MIB = 1 << 20
PULL = "./program pull"
LISTING = "find data -printf '%p %y %m %T@ %l\\n' | sort; find data -type f -exec sha256sum {} + | sort"


class WithMachine(unittest.TestCase):
    def setUp(self) -> None:
        self.machine = Machine(Path(self.enterContext(tempfile.TemporaryDirectory())))

    def write(self, name: str, length: int) -> None:
        path = self.machine.data / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(os.urandom(length))

    def assert_restores(self) -> None:
        before = self.machine.ok(LISTING)
        self.machine.ok("rm -r data")
        self.machine.restore()
        self.assertEqual(self.machine.ok(LISTING), before)

    def pulled_bytes(self, **versions: Path) -> int:
        self.machine.install(**versions, line="| tee sent")
        self.machine.ok(PULL)
        return (self.machine.root / "sent").stat().st_size


class Interruptions(WithMachine):
    def cut_after(self, mib: float) -> None:
        self.machine.install(line=f"| stdbuf -o0 head -c {int(mib * MIB)}")
        self.machine.fails(PULL)

    def test_a_huge_file_arrives_over_a_line_that_keeps_breaking(self) -> None:
        self.write("a/small", MIB)
        self.write("huge", 7 * MIB + 5)
        for mib in (3.5, 0.0001, 3.5):
            self.cut_after(mib)
        self.assertEqual(self.machine.snapshots(), [])
        self.assertLess(self.pulled_bytes(), 2.1 * MIB)
        self.assertEqual(list(self.machine.series.glob(".*")), [])
        self.assert_restores()

    def test_either_side_may_change_between_attempts(self) -> None:
        for name in ("file", "folder/file", "gone", "rotten", "shorter"):
            self.write(name, 100)
        self.write("z", 8 * MIB)
        self.cut_after(6.5)
        self.machine.ok("cd data; mv file x; mv folder file; mv x folder; rm gone; truncate -s 9 shorter; echo new 1<>z")
        self.machine.ok(f"cd {self.machine.series}/.partial; chmod +w rotten; echo rot 1<>rotten")
        self.cut_after(0.5)
        self.assertFalse((self.machine.series / ".partial/gone").exists())
        self.assertLess(self.pulled_bytes(), 3.1 * MIB)
        self.assert_restores()

    def test_resuming_never_writes_to_a_snapshot(self) -> None:
        self.machine.ok(f"echo one >data/a; {PULL}; touch data/a")
        self.write("z", 2 * MIB)
        self.cut_after(1.5)
        self.machine.ok("echo two >data/a")
        self.pulled_bytes()
        self.assertEqual([(path / "files/a").read_text() for path in self.machine.snapshots()], ["one\n", "two\n"])

    def test_a_full_disk_or_an_exclusion_frees_the_received_data(self) -> None:
        self.write("z", 2 * MIB)
        for file, change in (("store", {"reserve": 1 << 60}), ("node", {"folders": []})):
            self.machine.configure("store", reserve=0)
            self.cut_after(1.5)
            self.machine.configure(file, **change)
            self.machine.sh(PULL)
            self.assertEqual(os.listdir(self.machine.series), [])

    def test_only_a_transfer_without_progress_times_out(self) -> None:
        self.write("z", MIB)
        self.machine.configure("store", timeout=5)
        self.machine.install(line="| { for _ in {1..12}; do dd bs=1k count=1; sleep 0.5; done; cat; }")
        self.machine.ok(PULL)
        self.machine.configure("store", max_stall=1)
        self.machine.install(line="| while echo noise >&2; do sleep 0.1; done")
        self.assertIn("without progress", self.machine.fails(PULL))


class Pulls(WithMachine):
    def test_versions_mix_and_build_on_each_other(self) -> None:
        for name in ("a/b", "a.b", "a b/c", "a0", "é", os.fsdecode(b"\xff\n")):
            self.write(name, MIB)
        self.machine.ok("ln -s /etc data/a/link")
        # Younger files are always sent.
        time.sleep(2.1)
        old = self.machine.released("0.7.0")
        self.assertGreater(self.pulled_bytes(store=old, node=old), 6 * MIB)
        pairs = ((TODAY, TODAY), (TODAY, old), (old, TODAY))
        for store, node in pairs:
            self.assertLess(self.pulled_bytes(store=store, node=node), MIB)
        for store, node in pairs:
            self.machine.install(store, node)
            self.assert_restores()

    def test_snapshots_outlast_an_update_from_a_release_without_inventories(self) -> None:
        self.write("a/b", 2 * MIB)
        # Younger files are always sent.
        time.sleep(2.1)
        old = self.machine.released("0.3.0")
        self.assertGreater(self.pulled_bytes(store=old, node=old), 2 * MIB)
        # While the update is rolled out, a pull either copies everything or stores nothing.
        self.assertGreater(self.pulled_bytes(store=old, node=TODAY), 2 * MIB)
        before = self.machine.snapshots()
        self.machine.install(TODAY, old)
        self.assertNotEqual(self.machine.sh(PULL).returncode, 0)
        self.assertEqual(self.machine.snapshots(), before)
        self.assertLess(self.pulled_bytes(store=TODAY, node=TODAY), MIB)
        self.assert_restores()

    def test_the_limit_of_entries_is_a_variable(self) -> None:
        self.machine.ok("touch data/{1..3}")
        self.machine.configure("store", max_entries=3)
        self.assertIn("raise `max_entries`", self.machine.fails(PULL))
        self.machine.configure("store", max_entries=4)
        self.machine.ok(PULL)

    def test_only_a_scheduled_pull_skips_an_unavailable_node(self) -> None:
        self.machine.script("bin/systemd-run", 'while [[ $1 = -* ]]; do shift; done; exec "$@"')
        for status in (255, 75, 1):
            self.machine.install(line=f"</dev/null &>/dev/null; echo no way >&2; exit {status}")
            self.assertIn("no way", self.machine.fails(PULL))
            if status == 1:
                self.assertIn("no way", self.machine.fails(f"INVOCATION_ID=1 {PULL}"))
            else:
                self.assertRegex(self.machine.ok(f"INVOCATION_ID=1 {PULL}"), "skipped, .*no way")

    def test_a_single_file_returns_whatever_took_its_place(self) -> None:
        self.machine.ok(f"rmdir data; echo one >data; chmod 640 data; ln data mounted; {PULL}; ./program drill")
        before = self.machine.ok(LISTING)
        self.machine.ok("echo longer >data; chmod 600 data")
        self.assertIn("1 modified since: data", self.machine.restore())
        self.assertEqual(self.machine.ok("cat mounted .windlass-replaced-*/data"), "one\nlonger\n")
        self.assertEqual(self.machine.ok(LISTING), before)
        self.machine.ok("rm data; mkdir data")
        self.machine.restore()
        self.assertEqual(self.machine.ok(LISTING), before)
        self.assert_restores()


class Offsite(WithMachine):
    def test_copies_go_only_to_the_repository_of_the_first(self) -> None:
        machine, copy = self.machine, "./program copy"
        machine.configure("offsite", repository=f"{machine.root}/disk/restic", prune=False)
        machine.ok(f"echo secret >etc/offsite.password; {PULL}")
        machine.script("bin/findmnt", f"[ $1 = --fstab ] && echo {machine.root}/disk")
        self.assertIn("is not mounted", machine.fails(copy))
        machine.ok(f"rm bin/findmnt; {copy}; mv disk away")
        self.assertIn("Mount its disk", machine.fails(copy))
        # As version 0.3.0 left it.
        self.assertIn("Mount its disk", machine.fails(f"mv state/offsite records; {copy}"))
        self.assertFalse((machine.root / "disk").exists())
        machine.ok("mv records state/offsite; ./program restic init")
        self.assertIn("earlier copies went to", machine.fails(copy))
        machine.ok(f"rm -r disk; mv away disk; {copy}")

    def test_a_hung_restic_is_ended(self) -> None:
        self.machine.configure("offsite", repository="/nowhere")
        self.machine.configure("store", timeout=1)
        self.machine.script("bin/restic", "exec sleep 60")
        self.assertIn("without progress", self.machine.fails("./program copy"))


class UnderAnotherName(WithMachine):
    def test_a_file_returns_from_a_copy_and_another_folder_is_filled(self) -> None:
        machine, root = self.machine, self.machine.root
        machine.configure("node", folders=[{"node": "a", "name": name, "path": str(root / name)} for name in ("data", "next")])
        machine.configure("restore", managers=[], databases=[])
        machine.ok(
            "mkdir next; echo old | tee data/lost data/edited next/mine; ./program pull; rm data/lost; echo new >data/edited"
        )
        self.enterContext(patch.object(volumes, "settings", lambda: {"shared_folder": ""}))

        def listed() -> list[tuple[str, str]]:
            return [(it.name, it.verdict.kind) for it in leftovers._files(Dataset(machine.NAME, ["a"], str(machine.data)))]

        said = machine.restore_as(machine, machine.NAME, "old", "")
        self.assertEqual((machine.ok("cat data/*"), listed()), ("new\n", [("folder/a_data/old", "kept")]))
        machine.ok(re.search("cp -.*", said)[0].replace("FILE", "lost"))
        self.assertEqual((machine.ok("cat data/*"), listed()), ("new\nold\n", [("folder/a_data/old", "replaced")]))
        for name in ("folder/a_data", "folder/a_data/..", "folder/a_data/new"):
            machine.fails(f"./program drop-copy {name}")
        machine.ok("./program " + re.search("drop-copy .*", said)[0])
        self.assertEqual([*root.glob(".windlass-*")], [])

        self.assertNotIn("drop-copy", machine.restore_as(machine, machine.NAME, "a_next", ""))
        self.assertEqual(machine.ok("cat data/* next/* .windlass-replaced-*/mine").split(), ["new", *["old"] * 4])
