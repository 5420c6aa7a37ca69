"""Replays a snapshot of the PostgreSQL cluster in a scratch server. Runs only within the sandbox, with a node's programs."""

import re
import shlex
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from windlass_lib.errors import Failure
from windlass_lib.process import attempt, run

from ..errors import Unreplayable
from ..galera.scratch import BACKUP, WORK, require_isolation
from ..system import Json, save_json, workspace
from ..units import counted, moment
from . import plan, programs as wal_programs
from .database import Server
from .plan import Archive

REPOSITORY, DATA, OUT, LOG = BACKUP / "files", WORK / "data", WORK / "out", WORK / "server.log"
PGBACKREST = (*plan.PGBACKREST, f"--repo1-path={REPOSITORY}", f"--pg1-path={DATA}", f"--lock-path={WORK}")
SERVER = Server(("env", f"PGHOST={WORK}", "PGUSER=postgres"))
REHEARSAL = "windlass_restore_drill"
# Without hot_standby, no limit has to match the primary's. Without workers, no extension changes the data.
SETTINGS = f"""
listen_addresses = ''
unix_socket_directories = '{WORK}'
restore_command = '{shlex.join(PGBACKREST)} archive-get %f %p'
recovery_target_action = promote
recovery_target_inclusive = off
hot_standby = off
max_worker_processes = 0
max_prepared_transactions = 1000
max_connections = 10
dynamic_shared_memory_type = mmap
shared_buffers = 64MB
max_wal_size = 256MB
autovacuum = off
fsync = off
jit = off
"""


def _log() -> str:
    return LOG.read_text(errors="replace")


def _is_ready() -> bool:
    with suppress(FileNotFoundError):
        return (DATA / "postmaster.pid").read_text().split()[-1:] == ["ready"]
    return False


@contextmanager
def _replayed(archive: Archive, target: str) -> Iterator[None]:
    """PostgreSQL refuses to start if the logs end before the target."""
    with workspace(DATA), workspace(WORK / "tablespaces") as tablespaces, LOG.open("wb") as log:
        options = (f"--set={archive.base.label}", f"--tablespace-map-all={tablespaces}", "--type=immediate", "--cmd=pgbackrest")
        run(*PGBACKREST, *options, f"--spool-path={WORK}", "--log-level-console=off", "--log-level-stderr=error", "restore")
        timeline = "current" if archive.mark.timeline == archive.base.timeline else archive.mark.timeline
        (DATA / "postgresql.conf").write_text(f"{archive.base.settings}{SETTINGS}")
        (DATA / "postgresql.auto.conf").write_text(f"{target}\nrecovery_target_timeline = '{timeline}'\n")
        (DATA / "pg_hba.conf").write_text("local all all trust\n")
        server = subprocess.Popen(["postgres", "-D", DATA], stdout=log, stderr=log)
        try:
            while not _is_ready():
                if server.poll() is not None:
                    causes = re.findall(r"(?:ERROR|FATAL|PANIC): +(.*)", _log())
                    causes = causes or [f"the server ended with status {server.returncode}", *_log().splitlines()[-1:]]
                    raise Unreplayable(f"the logs cannot be replayed: {'; '.join(causes[:2])}")
                time.sleep(0.1)
            yield
        finally:
            server.send_signal(signal.SIGQUIT)
            server.wait()


def _before_drop(archive: Archive, oid: str) -> str:
    """DROP DATABASE deletes the files before it commits, and a replay to a time stops only at a commit."""
    end = re.findall(r"redo done at (\w+/\w+)", _log())[-1]
    log = WORK / plan.log_at(archive.mark, plan.parse_position(end))
    run(*PGBACKREST, "archive-get", log.name, log)
    records = attempt("pg_waldump", "--rmgr=Database", log).stdout
    drops = re.findall(rf"lsn: (\w+/\w+),.* DROP dir.*/{oid}\b", records)
    if not drops:
        raise Failure("the database was being dropped at that time; name an earlier time")
    return f"recovery_target_lsn = '{drops[0]}'"


def _export(name: str) -> None:
    # An unfinished DROP DATABASE marks it as invalid.
    SERVER.sql("UPDATE pg_database SET datconnlimit = -1 WHERE datname = :'name'", name=name)
    if name not in (names := SERVER.databases()):
        raise Failure(f"there was no database {name} at that time. There were: {', '.join(names) or 'none'}")
    SERVER.export(name, OUT)


def _restore(archive: Archive, target: str, name: str) -> None:
    with _replayed(archive, target):
        oid = SERVER.sql("SELECT oid FROM pg_database WHERE datname = :'name' AND datconnlimit = -2", name=name)
        if not oid or (DATA / "base" / oid).exists():
            _export(name)
            return
        target = _before_drop(archive, oid)
    with _replayed(archive, target):
        _export(name)


def _drill() -> str:
    names, rows = SERVER.databases(), []
    for name in names:
        with workspace(WORK / "export") as folder:
            try:
                rows += [count for count, _ in SERVER.export(name, folder)["tables"].values()]
                # This frees the room for its copy. A subscription prevents it.
                with suppress(Failure):
                    SERVER.drop(name)
                SERVER.load(folder, REHEARSAL)
            except Failure as error:
                raise Failure(f"a restore of {name} would fail: {error}") from error
            SERVER.drop(REHEARSAL)
    return f"restored {counted(len(names), 'database')} with {counted(len(rows), 'table')} and {counted(sum(rows), 'row')}"


def main(request: Json) -> None:
    require_isolation()
    archive, until = Archive.parse(request["archive"]), request.get("until")
    wal_programs.install(REPOSITORY / plan.PROGRAMS, archive.base.machine, WORK / "programs")
    OUT.mkdir()
    target = f"recovery_target_name = '{archive.mark.name}'"
    # A time needs a later commit to stop at.
    if until and until <= archive.mark.committed:
        target = f"recovery_target_time = '{moment(until).removesuffix(' UTC')}+00'"
    if "database" in request:
        _restore(archive, target, request["database"])
        save_json(OUT / "room.json", request["room"])
        return
    with _replayed(archive, target):
        save_json(OUT / "names.json", {"names": SERVER.databases()})
        if not request.get("list"):
            print(_drill())
