"""The real `windlass-backups` in a temporary folder, on a machine that is its own store. Needs neither root nor systemd."""

import json
import os
import shlex
import subprocess
import sys
import tarfile
from pathlib import Path

from import_paths import LIBRARY

CHECKOUT = Path(__file__).resolve().parents[2]
TODAY = CHECKOUT / "repo-template/components/backups"
LAUNCHER = f"""
import sys
from pathlib import Path

root = Path(__file__).parent
sys.path[:0] = [sys.argv[1], "{LIBRARY}"]
from windlass_backups import system

system.ETC, system.SPOOL, system.STATE, system.RUN = (root / name for name in ("etc", "spool", "state", "run"))
system.REBUILD_MARK = root / "windlass-rebuild"
system.PROGRAM = str(root / "program")
# Version 0.3.0 has no constant for its locks.
system.open = lambda path, mode: open(root / "run" / Path(path).name, mode)
from windlass_backups import cli, offsite, volumes

offsite.CACHE = root / "cache"
volumes.origin = lambda _: "machine"
# Version 0.3.0 lacks this module.
if git := sys.modules.get("windlass_backups.git_repository"):
    git.BARE, git.WORKER_CONFIG = root / "cluster.git", root / "worker.yaml"
if keys := sys.modules.get("windlass_backups.offsite_keys"):
    keys.CONFIRMED = root / "confirmed"
sys.exit(cli.main(sys.argv[2:]))
"""


class Machine:
    """Backs up `data` as the data set NAME."""

    NAME = "folder/a_data"

    def __init__(self, root: Path) -> None:
        self.root, self.data, self.series = root, root / "data", root / "store" / self.NAME
        for name in ("etc", "run", "bin", "data"):
            (root / name).mkdir()
        (root / "launch.py").write_text(LAUNCHER)
        for name in ("systemd-run", "systemctl"):
            self.script(f"bin/{name}", "true")
        self.environment = {"PATH": f"{root}/bin:{os.environ['PATH']}"}
        self.configure("node", name="a", members=["a"], reserve=0, galera=[], shared_folder="", excluded=[], mounts=[])
        self.configure("node", folders=[{"node": "a", "name": "data", "path": str(self.data)}])
        keep = {"last": 9, "daily": 0, "weekly": 0, "monthly": 0}
        self.configure("store", path=str(root / "store"), reserve=0, timeout=600, keep=keep)
        self.install()

    def configure(self, file: str, **values: object) -> None:
        path = self.root / "etc" / f"{file}.json"
        path.write_text(json.dumps((json.loads(path.read_text()) if path.exists() else {}) | values))

    def script(self, name: str, text: str) -> None:
        (self.root / name).unlink(missing_ok=True)
        (self.root / name).write_text(f"#!/bin/bash\nset -o pipefail\n{text}\n")
        (self.root / name).chmod(0o755)

    def released(self, release: str) -> Path:
        with tarfile.open(next(CHECKOUT.glob(f"worker/catalog/releases/*-{release}.tar.gz"))) as archive:
            archive.extractall(self.root / release, [member for member in archive if member.name.startswith("backups/")])
        return self.root / release / "backups"

    def install(self, store: Path = TODAY, node: Path = TODAY, line: str = "") -> None:
        """`line` continues the node's shell command, as in `| head`."""
        launch = f"{sys.executable} -IB {self.root}/launch.py"
        cases = f"serve) {launch} '{node}' serve {line} ;; prepare | apply) exec {launch} '{node}' \"$@\" ;;"
        self.script("program", f"case $1 in {cases} *) exec {launch} '{store}' \"$@\" ;; esac")

    def sh(self, script: str) -> "subprocess.CompletedProcess[str]":
        command = ["bash", "-eo", "pipefail", "-c", script]
        return subprocess.run(command, cwd=self.root, env=self.environment, capture_output=True, text=True, errors="replace")

    def ok(self, script: str) -> str:
        done = self.sh(script)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def fails(self, script: str) -> str:
        done = self.sh(script)
        assert done.returncode == 1 and "Traceback" not in done.stderr, done
        return done.stderr

    PREVIEW = f"./program extract {NAME} latest '' | ./program prepare {NAME} 1"
    APPLY = f"./program apply {NAME} 1"

    def restore(self) -> str:
        return self.ok(f"rm -rf .windlass-replaced-*; {self.PREVIEW}; {self.APPLY}")

    def restore_as(self, member: "Machine", what: str, name: str, until: str) -> str:
        """Runs every step, and returns what they print."""
        group, cleanup = json.loads(self.ok(f"./program plan-as {what} {name} '{until}' ''"))["groups"]
        receive, *rest = (shlex.quote(step["value"]) for step in (*group["prepare"], *group["run"], *cleanup["run"]))
        self.ok(f"./program send {receive} >sent")
        return member.ok(f"./program step {receive} 1 <{self.root}/sent; " + "; ".join(f"./program step {it} 1" for it in rest))

    def snapshots(self) -> list[Path]:
        return sorted(self.series.glob("2*"))
