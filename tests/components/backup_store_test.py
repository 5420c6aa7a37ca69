"""What the store accepts and what it keeps, without machines."""

import io
import os
import sys
import tempfile
import tracemalloc
import unittest
from pathlib import Path
from unittest.mock import patch

import import_paths  # noqa: F401
from windlass_backups import datasets, spool, system, volumes
from windlass_backups.files import inventory, order, stream
from windlass_backups.galera.chains import chains
from windlass_backups.store import store
from windlass_backups.system import save_json
from windlass_backups.units import parse_time, stamp
from windlass_lib.errors import Failure

START, DAY, MIB = parse_time("2026-01-01"), 86400, 1 << 20


def item(path: str, kind: str = "file", **more: object) -> stream.Item:
    entry = {"path": path, "type": kind, "mode": 0o700, "uid": os.getuid(), "gid": os.getgid(), "mtime": 0}
    return entry | {"version": "", "link": "", "xattrs": {}} | more, [b"content"] if kind == "file" else None


def packed(*items: stream.Item) -> bytes:
    out = io.BytesIO()
    stream.send(out, {}, [item(".", "folder"), *items])
    return out.getvalue()


class Streams(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def receive(self, data: bytes) -> Path:
        source, folder = io.BytesIO(data), Path(tempfile.mkdtemp(dir=self.root))
        stream.read_line(source)
        stream.receive(source, folder, 0)
        return folder

    def test_no_path_leads_out(self) -> None:
        link = item("./link", "link", link=str(self.root))
        for items in (
            [item("../../out")],
            [item(f"{self.root}/out")],
            [item("./..", "folder")],
            [link, item("./link/out")],
            [link, item("./link", "folder")],
            [link, item("./m"), item("./link", "folder")],
            [item("./a", "folder"), item("./a/../../out")],
            [item("./ab", "folder"), item("./abc/out")],
            [item("./a"), item("./a")],
            [(item("./unsent")[0], None)],
            [(item("./unsent")[0], [stream.KnownChunk(b"x")])],
            [item("./disk", "device")],
            [item("./file", mode="rw")],
        ):
            with self.subTest(items), self.assertRaises(Failure):
                self.receive(packed(*items))
        self.assertFalse((self.root / "out").exists())

    def test_every_truncation_and_a_changed_byte_are_noticed(self) -> None:
        data = packed(item("./a"), item("./b"))
        for length in range(len(data)):
            with self.assertRaises(EOFError):
                self.receive(data[:length])
        with self.assertRaises(Failure):
            self.receive(data.replace(b"\x07content", b"\x07CONTENT"))

    def test_odd_names_return_and_set_user_id_does_not(self) -> None:
        name = os.fsdecode(b"-a\n\xff")
        folder = self.receive(packed(item(f"./{name}", mode=0o6755)))
        stream.unpack(folder)
        self.assertEqual((folder / "files" / name).stat().st_mode, 0o100755)

    def peak_memory(self, files: int) -> int:
        """Of a second pull, a preview and a restore, with all files in one folder."""
        live, first, second = (Path(tempfile.mkdtemp(dir=self.root)) for _ in range(3))
        for number in range(files):
            (live / f"{number:0200}").touch()
        # pathlib interns names, and Python resizes that table at any moment.
        with patch.object(order, "NAMES_IN_MEMORY", 500), patch.object(sys, "intern", str):
            for folder, previous in ((first, None), (second, first)):
                if previous:
                    tracemalloc.start()
                    self.addCleanup(tracemalloc.stop)
                with tempfile.TemporaryFile() as line:
                    known = inventory.read(map(str.encode, inventory.write(previous, self.root / "none")))
                    stream.send(line, {}, inventory.subtract(stream.walk(live), known))
                    line.seek(0)
                    stream.read_line(line)
                    self.assertEqual(stream.receive(line, folder, 0, previous), (files, 0))
            self.assertEqual(
                len(volumes.differences(live, (entry for entry, _ in stream.walk(live)), stream.manifest(second))), 1
            )
            stream.unpack(second)
        peak = tracemalloc.get_traced_memory()[1]
        tracemalloc.stop()
        return peak

    def test_memory_does_not_grow_with_the_files(self) -> None:
        self.assertLess(self.peak_memory(2500), 1.25 * self.peak_memory(500))

    def test_a_failure_at_the_end_of_a_swap_undoes_it(self) -> None:
        self.enterContext(patch.object(volumes, "settings", lambda: {"shared_folder": "", "reserve": 0}))
        (self.root / "folder").mkdir()
        for source, file, name in (("folder", "folder/a", "a"), ("file", "file", stream.SINGLE_FILE)):
            (self.root / file).write_text("live")
            dataset = datasets.Dataset("volume/a", [], str(self.root / source))
            with self.assertRaises(Failure), patch.object(stream, "set_attributes", side_effect=[Failure, None]):
                volumes.replace(dataset, self.receive(packed(item(f"./{name}"))), self.root / f"kept-{source}")
            self.assertEqual((self.root / file).read_text(), "live")

    def test_a_swap_spares_a_dumped_database(self) -> None:
        self.enterContext(patch.object(volumes, "settings", lambda: {"shared_folder": ""}))
        (table := self.root / "live/18/docker/table").parent.mkdir(parents=True)
        table.touch()
        dataset = datasets.Dataset("volume/a", [], str(self.root / "live"), databases={"./18/docker": "postgres/a"})
        stream.unpack(staged := self.receive(packed(item("./18", "link", link=str(self.root)))))
        with self.assertRaisesRegex(Failure, "symbolic link"):
            volumes.replace(dataset, staged, self.root / "refused")
        staged = self.receive(packed(item("./a")))
        self.assertEqual(volumes.describe(dataset, staged)[1:], ["1 brought back: a"])
        volumes.replace(dataset, staged, self.root / "kept")
        self.assertTrue(table.exists())


class Retention(unittest.TestCase):
    def setUp(self) -> None:
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(patch.object(store, "root", lambda: root))
        self.enterContext(patch.object(store, "settings", lambda _: {"keep": {"last": 2, "daily": 3, "weekly": 0, "monthly": 2}}))
        self.series = store.Series("volume/a")

    def pull(self, day: int, size: int = 8 * MIB, origin: str = "") -> list[int]:
        """Returns the days that are kept."""
        folder = self.series.path / stamp(START + day * DAY)
        folder.mkdir(parents=True)
        save_json(folder / "snapshot.json", {"size": size, "origin": origin})
        for path in self.series.expired():
            (path / "snapshot.json").unlink()
            path.rmdir()
        return [(snapshot.time - START) // DAY for snapshot in self.series.snapshots()]

    def test_periods_and_the_last_drill_are_kept(self) -> None:
        self.pull(0)
        save_json(self.series.path / "drill.json", {"snapshot": START})
        self.assertEqual([self.pull(day) for day in range(1, 70)][-1], [0, 58, 67, 68, 69])
        self.assertEqual(self.pull(5000), [0, 68, 69, 5000])

    def test_an_emptied_source_ages_nothing_out_until_it_is_accepted(self) -> None:
        kept = [self.pull(day, 100 if day < 3 else 0) for day in range(100)][-1]
        self.assertEqual(kept, [0, 1, 2, 3, 89, 97, 98, 99])
        save_json(self.series.path / "accepted.json", {"snapshot": START + 3 * DAY})
        self.assertEqual(self.pull(100, 0), [89, 98, 99, 100])

    def test_the_snapshot_before_an_accepted_loss_expires_after_its_grace(self) -> None:
        self.pull(0)
        self.pull(1, 0)
        end = self.series.accept(self.series.losses())
        self.assertEqual([self.pull(day, 0) for day in range(2, 6)][-1], [0, 3, 4, 5])
        with patch.object(store.time, "time", lambda: end):
            self.assertEqual(self.pull(6, 0), [4, 5, 6])

    def test_shrinking_in_steps_and_a_new_machine_are_losses(self) -> None:
        for day, size in enumerate((8, 5, 3)):
            self.pull(day, size * MIB)
        self.pull(3, origin="new")
        reasons = [str(loss.reason) for loss in self.series.losses()]
        self.assertEqual(reasons, ["shrank from 8.0 MiB to 3.0 MiB", "was started anew"])


class Expiry(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        keep = {"last": 1, "daily": 14, "weekly": 8, "monthly": 6}
        self.enterContext(patch.object(system, "RUN", self.root))
        self.enterContext(patch.multiple(store, root=lambda: self.root, settings=lambda _: {"keep": keep}))
        self.series = store.Series("galera/a")

    def test_a_pull_keeps_only_its_dumps_and_only_until_it_ends(self) -> None:
        folder = self.root / "spool"
        (folder / "1").mkdir(parents=True)
        with spool.current(folder):
            for name in "23":
                (folder / name).mkdir()
            spool.expire([folder / "1", folder / "2"])
            with spool.current(folder) as of_another_store:
                self.assertEqual(of_another_store, ["3"])
            self.assertEqual(sorted(os.listdir(folder)), ["1", "3"])
        self.assertEqual(os.listdir(folder), ["3"])

    def pull(self, day: int, *, may_thin: bool = True) -> Path:
        """At 23:46, from a node that has its last four dumps of 02:00."""
        now, items = START + day * DAY + DAY - 840, []
        for start in (START + dumped * DAY + 7200 for dumped in range(day - 3, day + 1)):
            chain = f"./{stamp(start)}-1"
            items += [item(chain, "folder"), item(f"{chain}/log-1-{stamp(min(start + DAY, now))}.gz")]
        folder, source = self.series.path / stamp(now), io.BytesIO(packed(*items))
        folder.mkdir(parents=True)
        stream.read_line(source)
        stream.receive(source, folder, 0)
        save_json(folder / "snapshot.json", {"size": 1, "origin": ""} | ({"may_thin": True} if may_thin else {}))
        return folder

    def test_old_snapshots_keep_one_chain_and_fourteen_days_stay_covered(self) -> None:
        for day in range(200):
            self.pull(day)
            if day > 190:
                self.series.apply_retention()
        snapshots = self.series.snapshots()
        found = [chains(snapshot.files) for snapshot in snapshots]
        self.assertEqual({len(of_one) for of_one in found[:-14]}, {1})
        self.assertLessEqual(len({chain.start for of_one in found for chain in of_one}), 14 + 8 + 6 + 3)
        covered = snapshots[-1].time - 14 * DAY
        for start, end in sorted((chain.start, chain.end()) for of_one in found for chain in of_one):
            covered = max(covered, end) if start <= covered else covered
        self.assertEqual(covered, snapshots[-1].time)
        self.assertEqual(found[0][0].end(), snapshots[0].time)
        self.assertEqual([b"".join(content) for _, content in stream.stored(snapshots[0].path) if content], [b"content"])

    def test_a_reader_keeps_only_its_snapshot_and_earlier_versions_stay_whole(self) -> None:
        folders = [self.pull(day, may_thin=day > 3) for day in range(30)]
        with system.holding(folders[0]):
            self.series.apply_retention()
        self.assertEqual([len(chains(folders[day] / "files")) for day in (0, 1, 3, 10)], [4, 0, 4, 1])
        self.series.apply_retention()
        self.assertFalse(folders[0].exists())
