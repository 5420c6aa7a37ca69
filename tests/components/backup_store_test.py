"""What the store accepts and what it keeps, without machines."""

import io
import os
import sys
import tempfile
import unittest
from contextlib import nullcontext, redirect_stdout
from pathlib import Path
from unittest.mock import patch

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "repo-template/components/backups"))

from windlass_backups import datasets, pull, store, stream
from windlass_backups.errors import Failure
from windlass_backups.system import save_json
from windlass_backups.units import parse_time, stamp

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

    def test_shrinking_in_steps_and_a_new_machine_are_losses(self) -> None:
        for day, size in enumerate((8, 5, 3)):
            self.pull(day, size * MIB)
        self.pull(3, origin="new")
        reasons = [str(loss.reason) for loss in self.series.losses()]
        self.assertEqual(reasons, ["shrank from 8.0 MiB to 3.0 MiB", "was started anew"])


class Pulls(unittest.TestCase):
    def pull(self, status: int, message: str, *, scheduled: bool) -> str:
        """Returns the output of a pull whose SSH command fails in this way."""
        settings = {"reserve": 0, "keep": dict.fromkeys(store.PERIODS, 1)}
        with (
            tempfile.TemporaryDirectory() as root,
            patch.multiple(store, root=lambda: Path(root), settings=lambda _: settings),
            patch.multiple(pull, settings=lambda _: settings, lock=nullcontext, expire=lambda *_: None),
            patch.object(pull, "_command", lambda _: ["sh", "-c", f"echo '{message}' >&2; exit {status}"]),
            patch.object(datasets, "defined", lambda: [datasets.Dataset("folder/a", ["vps1"])]),
            patch.dict(os.environ, INVOCATION_ID="1"),
            redirect_stdout(io.StringIO()) as output,
        ):
            if not scheduled:
                del os.environ["INVOCATION_ID"]
            pull.pull()
        return output.getvalue()

    def test_only_a_scheduled_pull_skips_an_unavailable_node(self) -> None:
        for status, message in ((255, "Network is unreachable"), (255, "Permission denied"), (75, "not ready")):
            with self.subTest(message):
                self.assertRegex(self.pull(status, message, scheduled=True), f"folder/a: skipped, .*{message}")
                with self.assertRaisesRegex(Failure, message):
                    self.pull(status, message, scheduled=False)

    def test_other_errors_fail_a_scheduled_pull(self) -> None:
        with self.assertRaisesRegex(Failure, "Input/output error"):
            self.pull(1, "Input/output error", scheduled=True)
