"""A member of the PostgreSQL cluster: its archived logs, and the marks and base backups that the store requests.

Standbys archive too, so after a failover the new primary has the logs that the store could not pull from the old one.
"""

import glob
import hashlib
import json
import os
import re
import select
import shutil
import time
import uuid
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import asdict, replace
from itertools import takewhile
from pathlib import Path

from windlass_lib import locks
from windlass_lib.errors import Failure, NotHere
from windlass_lib.process import run

from .. import datasets, space, space_plan
from ..copies.postgresql_plan import IS_COPY
from ..errors import Stalled
from ..files import stream
from ..servers.postgres import INHERITED, PSQL
from ..system import STATE, WAL_ARCHIVE, Json, Watchdog, lock, process, read_json, require_room, runtime_file, save_json, settings
from ..units import moment
from . import plan, programs as wal_programs
from .plan import Base, Mark

ARCHIVE = WAL_ARCHIVE
DATA = Path("/var/lib/postgresql/windlass/data")
SOCKETS = Path("/run/postgresql")
BASE = STATE / "base-backup.json"
NOT_OF_A_BASE = ("./lock", "./backup/windlass/latest", "./backup/windlass/backup.history")
AS_POSTGRES = ("setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", "--pdeathsig=TERM", "env", "--chdir=/")
# PostgreSQL retries a failed archive_command every minute.
ARCHIVER_SECONDS = 90
ALERT_SECONDS = 600
# After a failed base backup, the next waits this many times as long as that one took.
BACKOFF = 10
# A guess at how much smaller a base backup is than its data.
COMPRESSION = 3
# The commit gives a replay something to stop at. It must not wait for a standby.
MARK = rf"""
SET synchronous_commit = local;
SELECT floor(extract(epoch FROM clock_timestamp()))::bigint AS time, pg_current_xact_id() \gset
SELECT pg_current_snapshot() AS transactions \gset
SELECT pg_create_restore_point(:'name') AS position \gset
SELECT pg_switch_wal() \gset
SELECT json_build_object('committed', :time, 'time', :time, 'transactions', :'transactions',
    'position', :'position'::pg_lsn - '0/0', 'databases', coalesce(json_agg(datname), '[]'),
    'data_size', greatest(sum(pg_database_size(oid) - pg_database_size('template0')) FILTER (WHERE NOT {IS_COPY}), 1))
FROM {plan.APPLICATION_DATABASES}
"""
SERVER = """
SELECT json_build_object('time', floor(extract(epoch FROM now())), 'transactions', pg_current_snapshot()::text,
    'system', system_identifier::text, 'segment_size', bytes_per_wal_segment, 'version', current_setting('server_version_num'),
    'timeline', ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int,
    'position', pg_current_wal_insert_lsn() - '0/0')
FROM pg_control_system(), pg_control_init()
"""


def _sql(script: str, *options: str) -> str:
    client = ("PGCONNECT_TIMEOUT=10", "PGOPTIONS=-c statement_timeout=0 -c default_transaction_read_only=off", *PSQL)
    return run(*AS_POSTGRES, *client, f"--host={SOCKETS}", "--port=5432", *options, given=script.encode(), name="psql")


def _require_primary() -> None:
    try:
        is_standby = _sql("SELECT pg_is_in_recovery()") == "t"
    except Failure as error:
        raise NotHere(str(error)) from error
    if is_standby:
        raise NotHere("it is a standby")


def _major() -> int:
    return int((DATA / "PG_VERSION").read_text())


def _repository(system: str) -> Path:
    return ARCHIVE / str(int(system))


def _logs(repository: Path) -> dict[str, str]:
    paths = glob.iglob("./archive/**", root_dir=repository, recursive=True)
    return {name: path for path in paths if (name := plan.log_name(path))}


def _delete(paths: list[Path]) -> None:
    """Not as root, because the folder's owner could redirect that."""
    if paths:
        run(*AS_POSTGRES, "xargs", "-0", "rm", "-rf", "--", given=b"\0".join(map(bytes, paths)))


def _kept_base() -> Base | None:
    with suppress(FileNotFoundError):
        return Base.parse(read_json(BASE))
    return None


def _delete_base() -> None:
    BASE.unlink(missing_ok=True)
    _delete([path for path in ARCHIVE.glob("*/backup/windlass/*") if not path.name.startswith("backup.info")])


def _expire_base(stored_label: str = "") -> None:
    with suppress(BlockingIOError), lock("base", locks.EXCLUSIVE | locks.AT_ONCE):
        if not (base := _kept_base()) or base.label == stored_label or base.time < time.time() - settings()["keep"]:
            _delete_base()


def _enable() -> None:
    ARCHIVE.mkdir(exist_ok=True)
    shutil.chown(ARCHIVE, "postgres", "postgres")


def trim() -> None:
    """Also turns archiving on or off."""
    if not any(dataset.name == datasets.POSTGRESQL and dataset.is_here for dataset in datasets.defined()):
        shutil.rmtree(ARCHIVE, ignore_errors=True)
        return
    _enable()
    _expire_base()
    logs = []
    for path in ARCHIVE.glob("*/archive/windlass/*/*/*"):
        # pgBackRest renames the file that it is writing.
        with suppress(FileNotFoundError):
            logs.append((time.time() - path.lstat().st_mtime, path.lstat().st_size, path))
    logs.sort(reverse=True)
    disk = shutil.disk_usage(ARCHIVE)
    left = disk.free - settings()["reserve"]
    if limited := space.disk_of(ARCHIVE):
        left = min(left, int(limited.limit * space_plan.ARCHIVE_SHARE) - sum(log[1] for log in logs))
    count = plan.surplus_logs([log[:2] for log in logs], settings()["keep"], disk.total, left)
    _delete([path for _, _, path in logs[:count]])


def check() -> None:
    with suppress(FileNotFoundError):
        if (ARCHIVE / "dropped").stat().st_mtime > time.time() - ALERT_SECONDS:
            raise Failure("logs are discarded, because the disk is nearly full")
    # A stopped server has an alert of its own.
    with suppress(FileNotFoundError):
        waiting = [path.stat().st_mtime for path in DATA.glob("pg_wal/archive_status/*.ready")]
        if waiting and max(min(waiting), (DATA / "postmaster.pid").stat().st_mtime) < time.time() - ALERT_SECONDS:
            raise Failure(f"logs have waited since {moment(min(waiting))}; see `journalctl -u windlass-patroni`")


def room() -> int:
    """The bytes that a restore may use on this member."""
    return shutil.disk_usage(DATA.parent).free - int(settings()["reserve"])


def _report_progress() -> None:
    """The store waits for as long as empty answers arrive."""
    print("{}", flush=True)


def _await_archiver(log: str) -> None:
    folder, watchdog = DATA / "pg_wal/archive_status", Watchdog(ARCHIVER_SECONDS)
    while (folder / f"{log}.ready").exists():
        try:
            watchdog.check(min(folder.glob("*.ready"), default=None))
        except Stalled:
            raise Failure("PostgreSQL cannot archive its logs; see `journalctl -u windlass-patroni`") from None
        _report_progress()
        time.sleep(0.2)


def _mark(request: Json) -> Mark:
    _enable()
    _expire_base(request["stored_label"])
    server = json.loads(_sql(SERVER))
    # Each closed log travels to the standbys at its full size, so an idle cluster closes none.
    # With several stores, the newest mark may be that of another.
    newest = runtime_file("mark.json")
    for last in [request["last"], newest.exists() and read_json(newest)] if request["last"] else []:
        if last and plan.is_idle(Mark.parse(last), server):
            return replace(Mark.parse(last), time=server["time"])
    history = (DATA / f"pg_wal/{server['timeline']:08X}.history").read_text() if server["timeline"] > 1 else ""
    programs = [server["version"], *(module.name for module in wal_programs.modules(_major()))]
    # A database that is created later may need a locale that the base backup lacks.
    programs += sorted(locale.name for locale in wal_programs.LOCALES.iterdir())
    server |= {"forks": plan.parse_history(history), "programs": hashlib.sha256(" ".join(programs).encode()).hexdigest()}
    name = f"windlass-{uuid.uuid4().hex}"
    made = Mark.parse(server | json.loads(_sql(MARK, f"--set=name={name}")) | {"name": name})
    _await_archiver(plan.log_at(made, made.position - 1))
    save_json(newest, asdict(made))
    return made


def _backup_bytes(repository: Path) -> int:
    total = 0
    for path in repository.glob("backup/**/*"):
        with suppress(FileNotFoundError):
            total += path.lstat().st_size
    return total


def _back_up(repository: Path, programs: str) -> Base:
    require_room(ARCHIVE, settings()["reserve"])
    command = [*AS_POSTGRES, "nice", *plan.PGBACKREST, f"--repo1-path={repository}"]
    options = [f"--pg1-path={DATA}", f"--pg1-socket-path={SOCKETS}", f"--lock-path={repository}/lock"]
    options += ["--type=full", "--start-fast", "--compress-type=zst", "--repo1-bundle", "--no-resume", "--no-expire-auto"]
    # The store checks the logs, and may get them from any member.
    options += ["--no-archive-check", "--log-level-console=off", "--log-level-stderr=error"]
    with process(*command, *options, "backup", name="pgbackrest") as (_, printed):
        written = 0
        while not select.select([printed], [], [], 1)[0]:
            require_room(ARCHIVE, settings()["reserve"])
            if written != (written := _backup_bytes(repository)):
                _report_progress()
    made = json.loads(run(*command, "--output=json", "info"))[0]["backup"][-1]
    return Base(
        label=made["label"],
        timeline=int(made["archive"]["start"][:8], 16),
        start=plan.parse_position(made["lsn"]["start"]),
        stop=plan.parse_position(made["lsn"]["stop"]),
        time=made["timestamp"]["stop"] + 1,
        size=_backup_bytes(repository),
        programs=programs,
        machine=os.uname().machine,
        settings=_sql(INHERITED),
    )


def _reusable(current: Mark, after: int) -> Base | None:
    """After an interrupted transfer, or for a second store."""
    base, repository = _kept_base(), _repository(current.system)
    if base and base.time > after and (repository / "backup/windlass" / base.label).exists():
        needed = plan.needed_logs(base, current)
        if needed and {*needed} <= {*_logs(repository)}:
            return base
    return None


def _base(request: Json) -> Base:
    current, failed = Mark.parse(request["mark"]), runtime_file("base-failure")
    if found := _reusable(current, request["after"]):
        return found
    if failed.exists() and (failure := read_json(failed))["retry"] > time.time():
        raise Failure(f"{failure['text']}. To try again before {moment(failure['retry'])}, delete {failed}")
    earlier = _kept_base()
    with lock("base"):
        # Another store has requested one meanwhile, and is about to pull it.
        if (kept := _kept_base()) and kept != earlier:
            time.sleep(max(kept.time - time.time(), 0))
            return kept
        _delete_base()
        began = time.time()
        try:
            repository = _repository(current.system)
            with space.limited(ARCHIVE, current.data_size // COMPRESSION, repository / "backup"):
                made = _back_up(repository, current.programs)
        except Failure as error:
            _delete_base()
            _require_primary()
            save_json(failed, {"text": str(error), "retry": began + BACKOFF * (time.time() - began)})
            raise
        STATE.mkdir(exist_ok=True)
        save_json(BASE, asdict(made))
    time.sleep(max(made.time - time.time(), 0))
    return made


def answer(request: Json) -> Json:
    _require_primary()
    try:
        if request["ask"] == "base":
            return asdict(_base(request))
        with lock("mark"):
            return asdict(_mark(request))
    except Failure:
        # A failover has an alert of its own.
        _require_primary()
        raise


def items(request: Json) -> Iterator[stream.Item]:
    """A base backup, or the requested logs up to the first that is missing."""
    repository = _repository(request["system"])
    if "logs" in request:
        logs = _logs(repository)
        if wanted := {logs[name] for name in takewhile(logs.__contains__, request["logs"])}:
            yield from stream.walk(repository, omit={"./backup", "./lock", *logs.values()} - wanted)
        return
    with lock("base", locks.SHARED):
        if not (found := _kept_base()) or found.label != request["label"]:
            raise NotHere("its base backup was deleted meanwhile")
        for entry, content in stream.walk(repository, skip=(), omit=NOT_OF_A_BASE):
            if not re.match(r"\./archive/windlass/\d", entry["path"]):
                yield entry, content
        yield stream.generated(f"./{plan.PROGRAMS}", wal_programs.pack(_major()))
