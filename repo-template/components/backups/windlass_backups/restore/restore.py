"""One part of a restore, on the node that gets its data: it is received and described, staged, and swapped in."""

import hashlib
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from windlass_lib.errors import Failure, NotHere, printable
from windlass_lib.process import run

from .. import datasets, swarm, volumes
from ..copies import commands as copy_commands, containers, galera as galera_copies
from ..files import stream
from ..galera import restore as galera_restore
from ..servers import servers
from ..system import PROGRAM, STATE, Json, lock, read_json, remove, save_json, settings
from ..units import moment
from ..wal import restore as wal_restore
from . import defined, migrations, survivors
from .targets import Kind, Target


def _record(target: Target) -> Path:
    """Of what was received. A database or data set has one restore at a time."""
    name = target.database if target.kind is Kind.TABLES else target.name
    return STATE / f"restore-{hashlib.sha256(name.encode()).hexdigest()[:16]}.json"


def _is_of(record: Path, run_id: str) -> bool:
    try:
        return read_json(record).get("run") == run_id
    except FileNotFoundError:
        return False


def has_received(what: str, run_id: str) -> bool:
    return _is_of(_record(Target(what)), run_id)


def _discard(record: Path) -> None:
    if record.exists():
        pending = read_json(record)
        target = Target(pending["what"]) if "what" in pending else None
        if target and target.kind is Kind.DATABASE:
            wal_restore.discard(target)
        if target and target.kind is Kind.TABLES:
            galera_restore.discard(target, Path(pending["folder"], "files"))
        remove(Path(pending["folder"]))
        record.unlink()


def discard(run_id: str) -> None:
    for record in (record for record in STATE.glob("restore*.json") if _is_of(record, run_id)):
        # A swap that has outlived its command still has the lock.
        with lock(record.stem):
            if _is_of(record, run_id):
                _discard(record)


@contextmanager
def _received(target: Target, run_id: str) -> Iterator[tuple[Path, Json]]:
    record = _record(target)
    with lock(record.stem):
        if not _is_of(record, run_id):
            raise Failure("the received data has expired, or another restore was started since; nothing was changed")
        pending = read_json(record)
        yield Path(pending["folder"]), pending
        save_json(record, pending)


def _staging_folder(target: Target) -> Path:
    if target.kind is Kind.STACK:
        raise Failure("restoring a stack needs a newer `windlass`, and this release of the component on the store")
    if target.kind in (Kind.TABLES, Kind.GALERA_NODE):
        galera_restore.require_member(target)
        return _record(target).with_suffix("")
    if target.kind is Kind.DATABASE:
        wal_restore.require_member()
        return _record(target).with_suffix("")
    dataset = datasets.find(target.dataset)
    if not dataset.is_here:
        raise NotHere(f"{target.name} is on {', '.join(dataset.nodes)}")
    if target.kind is Kind.DUMP:
        servers.require_here(dataset)
        return _record(target).with_suffix("")
    return volumes.beside(volumes.locate(dataset, create=True), "restore")


def _describe(target: Target, folder: Path, source: str) -> list[str]:
    if target.kind is Kind.TABLES:
        return galera_restore.describe(target, folder / "files")
    if target.kind is Kind.DATABASE:
        return wal_restore.describe(target, folder / "files")
    if target.kind is Kind.DUMP and target.inner:
        return containers.describe(Target(source).database, target, folder / "files")
    if target.kind is Kind.DUMP:
        return servers.describe(datasets.find(target.name), folder / "files")
    return volumes.describe(volumes.of(target), folder)


def prepare(
    what: str, run_id: str, lifetime: str = "6h", only_if_lost: bool = False, source: str = "", is_alone: bool = True
) -> None:
    """With a source, `what` gets the backup of that other name. Unless it is alone, other steps see to its stacks."""
    target = Target(what)
    folder, record = _staging_folder(target), _record(target)
    STATE.mkdir(exist_ok=True)
    header = stream.read_line(sys.stdin.buffer)
    with lock(record.stem):
        _discard(record)
        # Another node may have prepared a restore of the same shared volume.
        folder = folder.with_name(f"{folder.name}-{run_id}")
        save_json(record, {"folder": str(folder), "run": run_id})
        try:
            folder.mkdir()
            count, _ = stream.receive(sys.stdin.buffer, folder, settings()["reserve"])
            # The input ends only after the store has reported success.
            sys.stdin.buffer.read(1)
            is_skipped = only_if_lost and survivors.has_data(target, header["time"], count)
            lines = ["it has its data already, and is left alone"] if is_skipped else _describe(target, folder, source)
            has_stacks = is_alone and target.kind in (Kind.DUMP, Kind.FILES)
            moments = migrations.of_one(target, int(header["time"])) if has_stacks else {}
            lines += swarm.consequences(moments)
        except BaseException:
            _discard(record)
            raise
        pending = {"what": what, "is_skipped": is_skipped, "source": source, "moments": moments}
        save_json(record, {"folder": str(folder), "run": run_id} | pending)
    run("systemd-run", "--collect", f"--on-active={lifetime}", PROGRAM, "discard", run_id)
    subject = f"{what} gets {source}" if source else what
    heading = f"{subject} as of {moment(header['time'])}, from the backup of {header['node']}:"
    print(*map(printable, [heading, *lines]), sep="\n    ")


def stage(what: str, run_id: str) -> None:
    """All that is slow or can fail, as far as it leaves the live data alone."""
    target = Target(what)
    with _received(target, run_id) as (folder, pending):
        if pending["is_skipped"]:
            return
        source = pending.get("source", "")
        if target.kind is Kind.TABLES and source:
            galera_copies.stage(Target(source).database, target, folder / "files", defined.has(target))
        elif target.kind is Kind.TABLES:
            galera_restore.stage(target, folder / "files")
        elif target.kind is Kind.DATABASE and source:
            wal_restore.stage_as(target, folder / "files", defined.has(target))
        elif target.kind is Kind.DATABASE:
            wal_restore.stage(target, folder / "files")
        elif target.kind is Kind.DUMP:
            # Its server must still answer, and have room now that all parts have arrived.
            _describe(target, folder, source)
        else:
            # While dumps fail, the volume's snapshots have the server's files. They must not replace a loaded dump.
            databases = volumes.of(target).databases.items()
            volumes.stage(folder, [path for path, dump in databases if path != "." and has_received(dump, run_id)])


def swap(what: str, run_id: str) -> None:
    target = Target(what)
    with _received(target, run_id) as (folder, pending):
        if pending["is_skipped"]:
            print(f"Left alone: {what} has its data already. `windlass backup restore` replaces it.")
            return
        pending["has_begun"], source = True, pending.get("source", "")
        save_json(_record(target), pending)
        try:
            if target.kind is Kind.TABLES:
                kept = galera_restore.apply(target, folder / "files")
            elif target.kind is Kind.DATABASE:
                kept = wal_restore.apply(target)
            elif target.kind is Kind.DUMP and target.inner:
                kept = containers.apply(Target(source).database, target, folder / "files")
            elif target.kind is Kind.DUMP:
                kept = servers.apply(datasets.find(what), folder / "files", pending.get("moments", {}))
            else:
                kept = volumes.apply(volumes.of(target), folder, pending.get("moments", {}))
        except galera_restore.Incomplete as error:
            kept, pending["omissions"] = "It is INCOMPLETE.", str(error)
        survivors.note_restore(target)
    print(f"Restored {what} on {settings()['name']}. {kept}".rstrip(), flush=True)
    for line in copy_commands.advice(Target(source), target) if source else []:
        print(printable(line))


def require_unchanged(what: str, run_id: str) -> None:
    """It fails silently, because the plan tells where things stand."""
    with _received(Target(what), run_id) as (_, pending):
        if pending.get("has_begun"):
            raise SystemExit(1)


def require_complete(what: str, run_id: str) -> None:
    """Apart from `swap`, so that an omitted table or a failed job does not keep the stack down."""
    with _received(Target(what), run_id) as (_, pending):
        if "omissions" in pending:
            raise Failure(pending["omissions"])
        swarm.require_migrated(pending.get("moments", {}))


def apply(what: str, run_id: str) -> None:
    stage(what, run_id)
    swap(what, run_id)
    try:
        require_complete(what, run_id)
    finally:
        discard(run_id)
