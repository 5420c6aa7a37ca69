"""Copies of real SQLite databases, while another process writes to them."""

import sqlite3
import subprocess
import sys
import unittest
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

import import_paths  # noqa: F401
from windlass_backups.files import sqlite, stream

SETUP = """
import sqlite3, sys, time
app = sqlite3.connect("app.db", timeout=60)
app.executescript(sys.argv[1] + '''; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 50; PRAGMA cache_size = 5;
    CREATE TABLE accounts AS WITH n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n LIMIT 1000)
        SELECT 0 balance, zeroblob(3000) FROM n;
    UPDATE accounts SET balance = 1''')
"""
TRANSFERS = """
print(flush=True)
for turn in range(10**9):
    app.execute("UPDATE accounts SET balance = balance + iif(rowid > 500, 1, -1) WHERE rowid % 50 = ?", [turn % 50])
    app.commit()
    time.sleep(0.001)
"""
UNCOMMITTED = "app.execute('UPDATE accounts SET balance = 9'); print(flush=True); input()"
WAL, ROLLBACK, EXCLUSIVE = "PRAGMA journal_mode = WAL", "PRAGMA journal_mode = DELETE", "PRAGMA locking_mode = EXCLUSIVE"


class Sqlite(unittest.TestCase):
    def start(self, mode: str, work: str) -> subprocess.Popen:
        self.volume = Path(self.enterContext(TemporaryDirectory()))
        command, pipe = [sys.executable, "-c", SETUP + work, mode], subprocess.PIPE
        writer = self.enterContext(subprocess.Popen(command, cwd=self.volume, stdin=pipe, stdout=pipe))
        self.addCleanup(writer.kill)
        self.assertTrue(writer.stdout.readline())
        return writer

    def marks(self, name: str = "", reserve: int = 0) -> dict[str, bool]:
        items = stream.walk(self.volume / name, copy=sqlite.Copier(reserve))
        return {entry["path"]: "consistent" in entry for entry, content in items if content}

    def assert_consistent_copy(self) -> None:
        items = stream.walk(self.volume, copy=sqlite.Copier(0))
        [(entry, content)] = [(entry, b"".join(content)) for entry, content in items if content]
        self.assertTrue(entry["consistent"])
        with TemporaryDirectory() as folder:
            Path(folder, "copy").write_bytes(content)
            with closing(sqlite3.connect(f"{folder}/copy")) as copy:
                self.assertEqual(copy.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
                self.assertEqual(copy.execute("SELECT sum(balance) FROM accounts").fetchall(), [(1000,)])

    def test_copies_under_load_have_whole_transactions(self) -> None:
        for mode in (WAL, ROLLBACK, "PRAGMA journal_mode = PERSIST"):
            with self.subTest(mode):
                writer = self.start(mode, TRANSFERS)
                for _ in range(10):
                    self.assert_consistent_copy()
                self.assertIsNone(writer.poll())
                writer.kill()

    @patch.object(sqlite, "LOCK_SECONDS", 0.05)
    def test_an_open_or_crashed_transaction_is_left_out_and_the_volume_untouched(self) -> None:
        for mode in (WAL, ROLLBACK, f"{EXCLUSIVE}; {WAL}"):
            with self.subTest(mode):
                writer = self.start(mode, UNCOMMITTED)
                before = {path: path.read_bytes() for path in self.volume.iterdir()}
                self.assert_consistent_copy()
                writer.kill()
                writer.wait()
                self.assert_consistent_copy()
                self.assertTrue(before == {path: path.read_bytes() for path in self.volume.iterdir()})

    def test_what_cannot_be_copied_safely_is_sent_unmarked(self) -> None:
        self.start(WAL, UNCOMMITTED)
        self.assertEqual(self.marks(reserve=1 << 60), {"./app.db": False, "./app.db-shm": False, "./app.db-wal": False})
        self.assertEqual([*self.marks("app.db").values()], [False])
        (self.volume / "app.db-wal").symlink_to((self.volume / "app.db-wal").rename(self.volume / "elsewhere"))
        self.assertFalse(self.marks()["./app.db"])

    @patch.object(sqlite, "IDLE_SECONDS", -1)
    def test_an_idle_database_needs_no_room(self) -> None:
        self.start(WAL, "app.close(); print()")
        self.assertEqual(self.marks(reserve=1 << 60), {"./app.db": True})
        self.assert_consistent_copy()
