"""Real members of Galera on loopback, and the backups' program around them. Bubblewrap replaces systemd's sandbox.

WINDLASS_STORE_USR names the /usr of another Debian release for the scratch server.
"""

import getpass
import json
import os
import shutil
import socket
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import patch

from import_paths import LIBRARY
from windlass_backups import space, system
from windlass_backups.copies import galera as galera_copies
from windlass_backups.galera import backup as galera_backup, chains, restore as galera_restore
from windlass_backups.mariadb import Server
from windlass_backups.restore.targets import Target
from windlass_lib.errors import Failure, last_line

os.environ["PATH"] += ":/usr/sbin"

# As in Debian's packages and the component galera.
SETTINGS = """
    character_set_server=utf8mb4 binlog_format=ROW innodb_autoinc_lock_mode=2 log_bin=mariadb-bin log_slave_updates=ON
    log_bin_trust_function_creators=ON wsrep_on=ON wsrep_provider=/usr/lib/galera/libgalera_smm.so
"""
SMALL = ("--innodb-log-file-size=32M", "--innodb-flush-log-at-trx-commit=0", "--debug-no-sync")


def wait_until(condition) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.2)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


class Member:
    """Joins `first` without a state transfer, so that one must still be empty."""

    def __init__(self, stack: ExitStack, folder: Path, first: "Member | None" = None, *further: str) -> None:
        folder.mkdir()
        self.folder, self.address = folder, f"127.0.0.1:{free_port()}"
        self.server = Server(("--no-defaults", f"--socket={folder}/socket", "--user=root"))
        options = ["--no-defaults", f"--datadir={folder}/data", f"--tmpdir={folder}", *SMALL]
        system.run("mariadb-install-db", *options, "--skip-test-db", "--auth-root-authentication-method=normal")
        provider = f"gmcast.listen_addr=tcp://{self.address};ist.recv_addr=127.0.0.1:{free_port()};gcache.size=16M"
        options += [f"--{setting}" for setting in SETTINGS.split()]
        options += [f"--user={getpass.getuser()}", f"--socket={folder}/socket", "--skip-networking", *further]
        options += [f"--wsrep-node-address={self.address}", f"--wsrep-provider-options={provider}"]
        options += [f"--wsrep-cluster-address=gcomm://{first.address if first else ''}", "--wsrep-sst-method=skip"]
        if first:
            status = dict(first.server.select("variable_name, variable_value", "information_schema.global_status"))
            uuid, number = status["WSREP_CLUSTER_STATE_UUID"], status["WSREP_LAST_COMMITTED"]
            (folder / "data/grastate.dat").write_text(f"version: 2.1\nuuid: {uuid}\nseqno: {number}\n")
        with (folder / "log").open("wb") as log:
            self.process = stack.enter_context(subprocess.Popen(["mariadbd", *options], stdout=log, stderr=log))
        stack.callback(self.process.kill)
        wait_until(self._is_ready)

    def _is_ready(self) -> bool:
        assert self.process.poll() is None, (self.folder / "log").read_text()[-2000:]
        try:
            return self.sql("SHOW STATUS LIKE 'wsrep_ready'").endswith("ON")
        except Failure:
            return False

    def sql(self, *statements: str) -> str:
        return self.server.sql(*statements)


class Backups:
    """Points the program at a member and a folder."""

    def __init__(self, stack: ExitStack, folder: Path, server: Server) -> None:
        self.folder = folder
        settings = {"name": "vps1", "galera": ["vps1", "vps2"], "reserve": 0, "keep": 3600}
        shared = {"GALERA": server, "settings": lambda: settings, "patiently": lambda step: step()}
        node = {"FOLDER": folder / "spool", "_server_run": lambda: "1"}
        stack.enter_context(patch.object(system, "RUN", folder))
        stack.enter_context(patch.multiple(space, settings=lambda: settings, ETC=folder, RUN=folder, SPOOL=folder / "spool"))
        stack.enter_context(patch.multiple(galera_backup, **shared, **node))
        stack.enter_context(patch.multiple(galera_restore, **shared, STATE=folder))
        stack.enter_context(patch.object(galera_copies, "GALERA", server))

    @property
    def chain(self) -> Path:
        return chains.chains(self.folder / "spool")[-1].path

    def scratch(self, **request) -> str:
        """The drill, or with `what` the store's half of a restore."""
        work, program = self.folder / "work", Path(system.__file__).parents[1]
        shutil.rmtree(work, ignore_errors=True)
        work.mkdir()
        (work / "request.json").write_text(json.dumps(request))
        command = ["bwrap", "--unshare-all", "--die-with-parent", "--uid", "65534", "--ro-bind", "/", "/", "--dev", "/dev"]
        command += ["--ro-bind", os.environ.get("WINDLASS_STORE_USR", "/usr"), "/usr", "--proc", "/proc", "--tmpfs", "/mnt"]
        command += ["--bind", work, "/mnt/work", "--ro-bind", self.chain, f"/mnt/backup/{self.chain.name}"]
        command += ["--ro-bind", program, "/mnt/program", "--ro-bind", LIBRARY, "/mnt/library", "--chdir", "/mnt/program"]
        command += ["python3", "-Bc", "from windlass_backups.cli import main; exit(main(['scratch']))"]
        environment = {"PATH": "/usr/bin:/usr/sbin", "TZ": "UTC", "TMPDIR": "/mnt/work", "PYTHONPATH": "/mnt/library"}
        done = subprocess.run(command, env=environment, capture_output=True, check=False)
        assert b"Traceback" not in done.stderr, done.stderr.decode()
        if done.returncode:
            raise Failure(last_line(done.stderr))
        return done.stdout.decode().strip()

    def prepare(self, what: str, **request) -> str:
        self.scratch(**{"what": what, "until": None} | request)
        return "\n".join(galera_restore.describe(Target(what), self.folder / "work/out"))

    def restore_as(self, what: str, name: str, is_defined: bool = False, **request) -> str:
        self.scratch(**{"what": what, "until": None} | request)
        galera_copies.stage(what, Target(name), self.folder / "work/out", is_defined)
        return galera_restore.apply(Target(name), self.folder / "work/out")

    def apply(self, what: str) -> str:
        galera_restore.stage(Target(what), self.folder / "work/out")
        return galera_restore.apply(Target(what), self.folder / "work/out")

    def restore(self, what: str, **request) -> str:
        return f"{self.prepare(what, **request)}\n{self.apply(what)}"
