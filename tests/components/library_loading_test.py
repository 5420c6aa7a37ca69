"""A program's imports and the agent's replacement of files exclude each other."""

import fcntl
import os
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

from import_paths import COMPONENTS, LIBRARY

AGENT = COMPONENTS.parents[1] / "worker/node/agent"
REPLACE = 'root=$1 scratch=$1; . "$2/01-answers.sh"; . "$2/06-files.sh"; replace_files "$1/remove"'
# Runs a launcher, which stops at its first import of anything else of ours until it gets a line.
LAUNCH = """
import runpy, sys
from windlass_lib import loading
loading.AGENT_FOLDER = sys.argv.pop(1)
class Pause:
    def find_spec(self, name, *_):
        if name.startswith("windlass_"):
            print("importing", flush=True)
            input()
            sys.exit(open(loading.AGENT_FOLDER + "/module").read())
sys.meta_path.insert(0, Pause())
runpy.run_path(sys.argv.pop(1))
"""
LAUNCHERS = ("backups/windlass-backups", "registry/windlass-registry-gc", "stacks/windlass-stacks")


class Loading(unittest.TestCase):
    def prepare(self) -> Path:
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / ".windlass-new").mkdir()
        files = {"module": "old", ".windlass-new/module": "new", "gone": "", "dirs": f"{root}\n", "remove": f"{root}/gone\n"}
        for name, text in files.items():
            (root / name).write_text(text)
        return root

    def launch(self, root: Path, launcher: str) -> subprocess.Popen:
        command = [sys.executable, "-Bc", LAUNCH, root, COMPONENTS / launcher]
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        return self.enterContext(subprocess.Popen(command, cwd=LIBRARY, text=True, **pipes))

    def await_blocked(self, root: Path) -> None:
        deadline, place = time.monotonic() + 30, f":{root.stat().st_ino} "
        while not any("->" in line and place in line for line in Path("/proc/locks").read_text().splitlines()):
            self.assertLess(time.monotonic(), deadline, "nothing waits for the lock")
            time.sleep(0.01)

    def test_the_agent_waits_for_a_program_that_is_loading(self) -> None:
        for launcher in LAUNCHERS:
            with self.subTest(launcher):
                root = self.prepare()
                program = self.launch(root, launcher)
                self.assertEqual(program.stdout.readline(), "importing\n")
                agent = self.enterContext(subprocess.Popen(["sh", "-uc", REPLACE, "agent", root, AGENT]))
                self.await_blocked(root)
                self.assertEqual(program.communicate("\n")[1], "old\n")
                self.assertEqual((agent.wait(), (root / "module").read_text(), (root / "gone").exists()), (0, "new", False))

    def test_a_program_waits_while_files_are_replaced(self) -> None:
        root = self.prepare()
        folder = os.open(root, os.O_RDONLY)
        try:
            fcntl.flock(folder, fcntl.LOCK_EX)
            program = self.launch(root, LAUNCHERS[0])
            self.await_blocked(root)
            (root / "module").write_text("new")
        finally:
            os.close(folder)
        self.assertEqual(program.communicate("\n")[1], "new\n")
