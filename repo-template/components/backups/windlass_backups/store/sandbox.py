"""Runs `scratch` without privileges, without a network, and without sight of the other backups."""

import json
import subprocess
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from pathlib import Path

from windlass_lib import systemd
from windlass_lib.errors import Failure, last_line

from .. import datasets, space, space_plan
from ..errors import ProcessFailure
from ..galera.chains import Chain
from ..galera.divergence_plan import Checksum, Tables
from ..galera.scratch import BACKUP, WORK
from ..system import CHUNK, PROGRAM, Json, Watchdog, lock, read_json, require_room, settings, workspace
from ..wal.programs import LOCALES
from . import pull, store
from .store import Snapshot

UNIT = "windlass-backups-scratch"
PROPERTIES = (
    "DynamicUser=yes",
    "PrivateNetwork=yes",
    "PrivateDevices=yes",
    "PrivateIPC=yes",
    "ProtectHome=yes",
    "ProtectProc=invisible",
    "RestrictAddressFamilies=AF_UNIX",
    "RestrictNamespaces=yes",
    "CapabilityBoundingSet=",
    "TemporaryFileSystem=/mnt:ro /run:ro /srv:ro /var/lib:ro",
    "InaccessiblePaths=/dev/shm /tmp /var/tmp /etc/windlass -/media -/opt -/var/log -/var/backups",
    f"Environment=TZ=UTC TMPDIR={WORK}",
    "MemoryMax=60%",
    # If memory runs out, the live servers must survive.
    "OOMScoreAdjust=1000",
    "TasksMax=512",
    "KillSignal=SIGKILL",
)


@contextmanager
def _run(verb: str, backup: Path, request: Json, drilled_bytes: int | None) -> Iterator[tuple[Path, str]]:
    """The folder with the exported files, and the last line. By then no process of the sandbox is left.

    A drill gives the size of its data, and stays within the backups' share of the disk. A restore may exceed that.
    """
    with lock("scratch"):
        systemd.stop(UNIT)
        with (
            workspace(store.root() / ".scratch") as folder,
            nullcontext() if drilled_bytes is None else space.limited(folder, space_plan.scratch_bytes(drilled_bytes), folder),
            (folder / "log").open("w+b") as log,
        ):
            work, locales = folder / "work", folder / "locales"
            for writable in (work, locales):
                writable.mkdir()
                writable.chmod(0o777)
            properties = [*PROPERTIES, f"BindPaths={work}:{WORK}", f"BindReadOnlyPaths={backup}:{BACKUP / backup.name}"]
            properties += [f"BindPaths={locales}:{LOCALES}"] if "archive" in request else []
            command = ["systemd-run", "--quiet", "--pipe", "--wait", "--collect", f"--unit={UNIT}"]
            command += [*(f"--property={it}" for it in properties), PROGRAM, verb]
            (work / "request.json").write_text(json.dumps(request))
            (work / "request.json").chmod(0o444)
            try:
                status = _supervise(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log), folder)
            finally:
                systemd.stop(UNIT)
            log.seek(0)
            line = last_line(log.read(CHUNK))
            if status:
                raise ProcessFailure(
                    line if log.tell() else f"the scratch server was stopped; see `journalctl -u {UNIT}`", status
                )
            yield work / "out", line


def restored(chain: Chain, request: Json) -> AbstractContextManager[tuple[Path, str]]:
    # Every member gets the rows, and only the store can query them all.
    room = {node: pull.room(node) for node in settings()["galera"] if "what" in request}
    return _run("scratch", chain.path, request | {"room": room}, None)


def replayed(snapshot: Snapshot, request: Json) -> AbstractContextManager[tuple[Path, str]]:
    """The same for the PostgreSQL cluster."""
    room = {node: pull.room(node, "postgresql") for node in datasets.postgresql_members() if "database" in request}
    return _run("scratch-postgresql", snapshot.files, request | {"archive": snapshot.facts, "room": room}, None)


def drill_postgresql(snapshot: Snapshot) -> str:
    request = {"archive": snapshot.facts, "room": {}}
    with _run("scratch-postgresql", snapshot.files, request, snapshot.facts["size"]) as (_, line):
        return line


def _activity() -> list[str]:
    """How much the sandbox's processes have read and written. An idle MariaDB does neither."""
    counters = []
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if f"/{UNIT}.service" in (folder / "cgroup").read_text():
                counters.append((folder / "io").read_text())
    return counters


def _supervise(child: "subprocess.Popen[bytes]", folder: Path) -> int:
    watchdog = Watchdog(settings("store")["timeout"])
    while True:
        for _ in range(20):
            with suppress(subprocess.TimeoutExpired):
                return child.wait(0.5)
            require_room(folder, settings("store")["reserve"])
        # A kernel that keeps no counters shows no stall either.
        watchdog.check(_activity() or time.monotonic())


def _result(out: Path) -> Json:
    path = out / "names.json"
    # The dump may have written these.
    if out.is_symlink() or path.is_symlink() or not path.is_file():
        raise Failure("the scratch server left no result")
    return read_json(path)


def _names(out: Path) -> list[str]:
    return [str(name) for name in _result(out)["names"]]


def at_mark(out: Path) -> Tables | None:
    """A drill's checksums at the mark; None if its logs lack the mark."""
    if (found := _result(out).get("at_mark")) is None:
        return None
    return {str(table): Checksum(int(value[0]), str(value[1])) if value else None for table, value in dict(found).items()}


def drill(chain: Chain, mark: str | None) -> tuple[str, list[str], Tables | None]:
    """The result, the tables that were not compared, and the checksums at the mark."""
    with _run("scratch", chain.path, {"mark": mark, "room": {}}, chain.data_size()) as (out, line):
        return line, _names(out), at_mark(out)


def databases(chain: Chain, until: int | None) -> list[str]:
    """The applications' databases at that time."""
    with restored(chain, {"list": True, "until": until}) as (out, _):
        return _names(out)


def postgresql_databases(snapshot: Snapshot, until: int | None) -> list[str]:
    if until is None or until >= snapshot.facts["mark"]["time"]:
        return sorted(map(str, snapshot.facts["mark"]["databases"]))
    with replayed(snapshot, {"list": True, "until": until}) as (out, _):
        return _names(out)
