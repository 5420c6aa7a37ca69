"""Real PostgreSQL servers and a store as plain processes, each with the real `windlass-backups`. Needs root."""

import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from backup_machine import LAUNCHER, TODAY, Machine
from import_paths import LIBRARY

BIN = max(Path("/usr/lib/postgresql").glob("*/bin"))
AS_POSTGRES = "setpriv --reuid=postgres --regid=postgres --init-groups --pdeathsig=QUIT"
PATHS = """
from windlass_backups.wal import database as wal_database, member as wal_member, pull as wal_pull
wal_database.CHUNKS_BETWEEN_WAITS, wal_pull.LOGS_SECONDS = 1, 3
wal_member.ARCHIVE, wal_member.DATA, wal_member.SOCKETS = root / "pg/archive", root / "pg/data", root / "pg"
"""
# In place of systemd's sandbox. Its user has no name either, and it hides this machine's PostgreSQL and pgBackRest.
SANDBOX = f"""
mount -t tmpfs tmpfs /mnt
for word in "$@" --property=BindPaths={TODAY}:/mnt/program --property=BindPaths={LIBRARY}:/mnt/library; do
    [[ $word =~ ^--property=Bind[A-Za-z]*=(.*):(.*) ]] || continue
    (umask 22; mkdir -p "${{BASH_REMATCH[2]}}")
    mount --bind "${{BASH_REMATCH[1]}}" "${{BASH_REMATCH[2]}}"
done
for folder in /usr/lib/postgresql /usr/share/postgresql /tmp /dev/shm; do mount -t tmpfs -o ro tmpfs $folder; done
mount --bind /dev/null /usr/bin/pgbackrest
cd /mnt/program
PYTHONPATH=/mnt/library TMPDIR=/mnt/work exec setpriv --reuid=61999 --regid=61999 --clear-groups {sys.executable} -Bc \\
    'import sys, windlass_backups.cli as cli; sys.exit(cli.main(sys.argv[1:]))' "${{@: -1}}"
"""
# The component `databases`. Its own login uses the socket too, because the server listens on no port.
LOADER = f"""
import os, sys
sys.path[:0] = ["{TODAY.with_name("databases")}", "{LIBRARY}"]
from windlass_load import cli, postgresql
session = postgresql.Session
postgresql.Session = lambda database, **login: session(database, **login | dict(host=os.environ["PGHOST"]))
sys.exit(cli.main(sys.argv[1:]))
"""


def eventually(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.1)


class Node(Machine):
    def __init__(self, root: Path) -> None:
        root.mkdir()
        super().__init__(root)
        (root / "launch.py").write_text(LAUNCHER.replace("sys.exit(", f"{PATHS}sys.exit("))
        self.configure("node", name=root.name, members=["a", "b", "store"], postgresql=["a", "b"], folders=[], keep=3600)
        # The tests run under a limit that they do not reach.
        self.configure("node", disk_percent=90)
        self.configure("restore", managers=[], databases=[], postgresql={"shop": "shop", "stage": "staging"}, registries=[])


class Member(Node):
    def __init__(self, root: Path) -> None:
        super().__init__(root)
        self.folder = root / "pg"
        self.folder.mkdir()
        shutil.chown(self.folder, "postgres", "postgres")
        self.environment |= {"PGHOST": str(self.folder), "PGUSER": "postgres", "PATH": f"{root}/bin:{BIN}:{os.environ['PATH']}"}
        self.script("bin/windlass-postgresql", '"$@"')
        self.script("bin/windlass-load", f'exec {sys.executable} -Bc {shlex.quote(LOADER)} "$@"')
        self.script("bin/windlass-pg-databases", "true")
        self.server: subprocess.Popen[bytes] | None = None
        self.set_reserve(0)

    def set_reserve(self, reserve: int) -> None:
        self.configure("node", reserve=reserve)
        hook = (TODAY / "archive-wal.tera").read_text().replace("{{ vars.reserve }}", str(reserve))
        (self.root / "archive-wal").write_text(hook.replace("/var/backups/windlass-postgresql", f"{self.folder}/archive"))

    def start(self, primary: "Member | None" = None) -> None:
        create = f"pg_basebackup -Rc fast -h {primary.folder}" if primary else "initdb -k --wal-segsize=1 --locale=C.UTF-8"
        self.ok(f"rm -rf pg/data; {AS_POSTGRES} {create} --no-sync -D pg/data")
        options = ["--listen_addresses=", "--archive_mode=always", f"--archive_command=sh {self.root}/archive-wal %p"]
        command = [*AS_POSTGRES.split(), f"{BIN}/postgres", "-FD", "data", f"-k{self.folder}", "--wal_keep_size=64", *options]
        with (self.root / "server.log").open("ab") as log:
            self.server = subprocess.Popen(command, cwd=self.folder, stdout=log, stderr=log)
        eventually(lambda: self.sh("pg_isready").returncode == 0)

    def stop(self) -> None:
        if self.server and self.server.poll() is None:
            self.server.send_signal(signal.SIGQUIT)
            self.server.wait()

    def sql(self, script: str, database: str = "shop") -> str:
        return self.ok(f"PGDATABASE={shlex.quote(database)} psql -XqAt -v ON_ERROR_STOP=1 <<<{shlex.quote(script)}").strip()

    def close_log(self) -> None:
        self.sql("SELECT pg_switch_wal()")
        eventually(lambda: not any(self.folder.glob("data/pg_wal/archive_status/*.ready")))


class Store(Node):
    NAME = "postgresql/cluster"

    def __init__(self, root: Path) -> None:
        super().__init__(root)
        self.configure("store", nodes={"a": ["a", 22], "b": ["b", 22]})
        self.script("bin/ssh", f'PATH={BIN}:$PATH exec "{root.parent}/${{@: -2:1}}/program" serve')
        self.script("sandbox", f"set -e{SANDBOX}")
        self.script("bin/systemd-run", f'exec unshare --mount --net --ipc {root}/sandbox "$@"')

    def stage(self, member: Member, what: str, until: str, meanwhile: str = "true") -> str:
        """Takes a restore up to its swap, and returns the name of the new database."""
        group = json.loads(self.ok(f"./program plan {shlex.quote(what)} '{until}' ''"))["groups"][0]
        receive, stage = (shlex.quote(group[key][0]["value"]) for key in ("prepare", "run"))
        self.ok(f"{meanwhile}; ./program send {receive} >sent")
        member.ok(f"./program discard 1; ./program step {receive} 1 <{self.root}/sent; ./program step {stage} 1")
        return member.sql("SELECT datname FROM pg_database WHERE datname ~ '^windlass_restore_'", "postgres")
