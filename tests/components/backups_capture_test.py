"""Copies of databases that another process keeps writing. SIGSTOP stands for the pause of its container."""

import io
import os
import signal
import subprocess
import sys
import unittest
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

import import_paths  # noqa: F401
from windlass_backups import cli
from windlass_backups.datasets import Dataset
from windlass_backups.errors import ProcessFailure
from windlass_backups.files import capture, live_files, stream
from windlass_backups.store import pull
from windlass_lib.errors import Failure

# It writes each number to its log first, so no crash leaves the table ahead, or more than one behind.
IN_PLACE = """
import mmap, os, time
table, log = (mmap.mmap(os.open(f"db/{name}", os.O_RDWR), 8) for name in ("a-table", "z-log"))
print(flush=True)
for number in range(1, 10**9):
    log[:] = table[:] = number.to_bytes(8)
    os.utime("db/diagnostics")
    time.sleep(0.0005)
"""
APPENDING = """
import time
with open("db/appendonly.aof.1.incr.aof", "ab", 0) as log:
    print(flush=True)
    while True:
        log.write(b"x")
        time.sleep(0.0005)
"""


class Capture(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(TemporaryDirectory()))
        self.root, self.pauses, self.writer = self.folder / "volume", 0, None
        self.put("a-upload", "db.txt", "db/index/part", "uploads/photo")

    def put(self, *names: str, size: int = 8) -> None:
        for path in (self.root / name for name in names):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(bytes(size))

    def start(self, script: str) -> None:
        self.writer = self.enterContext(subprocess.Popen([sys.executable, "-c", script], cwd=self.root, stdout=subprocess.PIPE))
        self.addCleanup(self.writer.kill)
        self.assertTrue(self.writer.stdout.readline())

    def start_database(self) -> None:
        self.put("db/WiredTiger.wt", "db/a-table", "db/diagnostics", "db/z-log")
        self.put("db/m-large", size=20 << 20)
        self.start(IN_PLACE)

    @contextmanager
    def pause(self):
        self.pauses += bool(self.writer)
        if self.writer:
            self.writer.send_signal(signal.SIGSTOP)
            os.waitpid(self.writer.pid, os.WUNTRACED)
        try:
            yield bool(self.writer)
        finally:
            if self.writer:
                self.writer.send_signal(signal.SIGCONT)

    def items(self, reserve: int = 0, pause=None):
        source = capture.Source(self.root, [], self.folder, reserve, pause or self.pause, lambda: None)
        return capture.items(source, live_files.prefixes(Dataset("volume/v", []), self.root, [], lambda: None))

    def pull(self, **options) -> Path:
        snapshot, sent = Path(self.enterContext(TemporaryDirectory())), io.BytesIO()
        stream.send(sent, {}, self.items(**options))
        # The spaces are a node's signs of life.
        stream.receive(io.BytesIO(b"  " + sent.getvalue().partition(b"\n")[2]), snapshot, 0)
        return snapshot

    def test_the_files_of_a_database_are_of_one_moment_and_the_others_are_all_there(self) -> None:
        self.start_database()
        snapshot = self.pull()
        table, log = (int.from_bytes((snapshot / "files/db" / name).read_bytes()) for name in ("a-table", "z-log"))
        self.assertIn(log - table, (0, 1))
        self.assertEqual((self.pauses, live_files.problem(snapshot)), (1, None))
        entries = list(stream.manifest(snapshot))
        self.assertEqual([entry["path"] for entry in entries], [entry["path"] for entry, _ in stream.walk(self.root)])
        unmarked = [entry["path"] for entry in entries if entry["type"] == "file" and "consistent" not in entry]
        self.assertEqual(unmarked, ["./a-upload", "./db.txt", "./uploads/photo"])
        self.assertEqual(os.listdir(self.folder), ["volume"])

    @patch.object(capture, "SETTLED_SECONDS", 0)
    def test_the_pause_copies_only_what_has_changed(self) -> None:
        self.start_database()
        copied = []

        @contextmanager
        def pause():
            with self.pause(), patch.object(capture, "_copy_piece", wraps=capture._copy_piece) as piece:
                # On a busy machine, the writer may not have run since the last pass.
                self.put("db/index/part")
                yield True
                copied.extend(call.args[3] for call in piece.call_args_list)

        self.assertIsNone(live_files.problem(self.pull(pause=pause)))
        self.assertIn(sum(copied), range(1, 100))

    def test_the_log_of_redis_needs_neither_a_pause_nor_room(self) -> None:
        self.put("db/appendonly.aof.manifest", "db/appendonly.aof.1.base.rdb")
        (self.root / "db/index/part").unlink()
        self.start(APPENDING)
        items = self.items(reserve=1 << 60)
        first = next(items)
        # As when Redis rewrites its log during a slow transfer.
        (self.root / "db/appendonly.aof.1.base.rdb").unlink()
        sent = {entry["path"]: b"".join(content) for entry, content in items if entry.get("consistent")}
        self.assertEqual((sent["./db/appendonly.aof.1.base.rdb"], self.pauses, "problem" in first[0]), (bytes(8), 0, False))

    @patch.object(capture, "IDLE_SECONDS", -1)
    def test_an_idle_database_needs_no_room_and_must_stay_idle(self) -> None:
        self.put("db/MANIFEST-000004")
        self.assertIsNone(live_files.problem(self.pull(reserve=1 << 60)))
        items = self.items()
        next(items)
        os.utime(self.root / "db/index/part", (1, 1))
        self.assertRaisesRegex(Failure, "part changed while", stream.send, io.BytesIO(), {}, items)

    @patch.object(capture, "IDLE_SECONDS", -1)
    def test_the_store_pulls_again_only_after_an_idle_file_has_changed(self) -> None:
        def serve() -> None:
            items = self.items()
            next(items)
            os.utime(self.root / "db/index/part", (1, 1))
            stream.send(io.BytesIO(), {}, items)

        self.put("db/MANIFEST-000004")
        with patch.dict(cli.COMMANDS, serve=serve), patch("signal.signal"), patch("os.umask"), patch("sys.stderr"):
            changed = ProcessFailure("changed", cli.main(["serve"]))
        dataset = Dataset("volume/v", [])
        with patch.object(pull, "_fetch", side_effect=[changed, changed, "1 file"]):
            self.assertEqual(pull._fetch_settled(dataset, "a"), "1 file")
        for error, attempts in ((changed, pull.ATTEMPTS), (ProcessFailure("other", 1), 1)):
            with patch.object(pull, "_fetch", side_effect=error) as fetch:
                self.assertRaises(ProcessFailure, pull._fetch_settled, dataset, "a")
                self.assertEqual(fetch.call_count, attempts)

    @patch.multiple(capture, PATIENCE=0, MOST_PAUSES=1)
    def test_what_cannot_be_captured_is_sent_and_fails(self) -> None:
        @contextmanager
        def no_container():
            yield False

        self.start_database()
        for options, limit, reason in (
            ({"reserve": 1 << 60}, 4, "the disk is full"),
            ({"pause": no_container}, 4, "cannot be paused"),
            ({}, -1, "cannot be copied in a pause"),
        ):
            with self.subTest(reason), patch.multiple(capture, LONGEST_PASS=limit, SHORT_PASS=600):
                snapshot = self.pull(**options)
                self.assertRegex(live_files.failure(snapshot), f"^UNSAFE: .*{reason}")
                self.assertTrue((snapshot / "files/uploads/photo").exists())

    def test_the_drill_refuses_a_database_that_was_only_copied(self) -> None:
        self.put("db/WiredTiger.wt")
        with patch.object(live_files, "prefixes", return_value=set()):
            self.assertRegex(live_files.problem(self.pull()), r"^UNSAFE: .*MongoDB \(db/WiredTiger.wt\)")

    def test_only_an_encrypted_sqlite_is_captured(self) -> None:
        self.put("plain.db-wal", "locked.db", "locked.db-wal")
        (self.root / "plain.db").write_bytes(b"SQLite format 3\0".ljust(512))
        self.assertEqual(live_files.prefixes(Dataset("volume/v", []), self.root, [], lambda: None), {"./locked.db"})
