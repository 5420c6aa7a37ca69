"""Creates the data directory. It is prepared under another name, so that half of one never counts as data."""

import subprocess
from contextlib import suppress
from pathlib import Path

from windlass_lib.process import attempt

from . import api, collations, history, kept, node, replacement, servers
from .config_plan import COPY, DATA, DISCARDED, HOME, MIB, UNFINISHED
from .member_plan import OldData, disk_reserve, old_data_fate
from .node import Failure
from .progress import Progress, transferred
from .replacement import Replacement
from .servers import Primary


def prepare() -> None:
    if DATA.is_symlink() or DATA.is_mount():
        raise Failure(f"{DATA} must be a plain directory, so mount its disk at {HOME.parent} instead")
    node.run("chown", "--no-dereference", "postgres:", HOME)
    replacement.finish()


def has_files() -> bool:
    return DATA.exists() and any(DATA.iterdir())


def create_empty(programs: Path) -> None:
    """Creates an empty cluster in UNFINISHED."""
    prepare()
    # initdb makes a collation of each locale that it finds.
    collations.provide_default()
    # C.UTF-8 sorts alike on every Debian release. Small segments make the backups' frequent log switches cheap.
    options = ["--encoding=UTF8", "--locale=C.UTF-8", "--data-checksums", "--wal-segsize=4"]
    node.run(programs / "initdb", *options, "--auth-local=peer", "--auth-host=reject", UNFINISHED, postgres=True)


def initialise() -> None:
    if has_files():
        raise Failure(f"{DATA} has files but no PG_VERSION, so repair it or move it away")
    create_empty(node.newest_programs())
    node.IDENTITY.unlink(missing_ok=True)
    UNFINISHED.rename(DATA)


def copy_from(primary: Primary, is_given_up: bool) -> None:
    """Stops the member, and replaces its data once the copy is complete. The caller holds `node.data_lock`."""
    name = node.config().name
    if primary.name == name:
        raise Failure(f"{name} is the primary, so its data is not replaced")
    programs = node.programs_of(int(servers.query(primary.address, "SHOW server_version_num")) // 10000)
    size = copy_size(primary, timeout=300)
    identity = node.poll(30, lambda: api.keys().get("id"))
    if not identity:
        raise Failure("etcd does not know the cluster yet")
    node.run("systemctl", "stop", node.UNIT)
    prepare()
    old_data = make_room(size, is_given_up)
    node.report(f"copying {size // MIB} MiB from {primary.name} to {name}")
    try:
        base_backup(programs, primary)
        replacement.stage(Replacement(UNFINISHED.name, old_data.name, identity, is_copy=True))
    finally:
        replacement.finish()


def copy_size(primary: Primary, timeout: float) -> int:
    return int(servers.query(primary.address, "SELECT sum(pg_database_size(oid)) FROM pg_database", timeout=timeout))


def preview_erasure() -> None:
    """Prints what `make_room` would decide in a resync. Without a primary, this member's size stands for the copy's."""
    if not has_files() or node.UNUSED.exists():
        print("it has no data of its own")
        return
    own_size = size = kept.size(DATA)
    with suppress(Failure):
        if primary := servers.find_primary():
            size = copy_size(primary, timeout=10)
    missing = missing_room(size)
    lack = f"{HOME} lacks {missing // MIB + 1} MiB for both the old and the new data"
    match old_data_fate(missing, own_size, is_redundant=False, is_given_up=True, has_kept=bool(kept.folders())):
        case OldData.KEEP:
            print(f"a copy is kept in {HOME} if the new data fits beside it, as it does now; see {kept.LIST_COMMAND}")
        case OldData.ERASE_FIRST:
            print(f"NO copy is kept, because {lack}")
        case _:
            print(f"it will wait for room, because {lack}{kept.hint()}")


def missing_room(size: int) -> int:
    total, free = node.disk()
    return size + disk_reserve(total) - free


def make_room(size: int, is_given_up: bool) -> Path:
    """Returns where the old data goes after the copy, and reports that."""
    name = node.config().name
    missing = missing_room(size)
    lack = f"a copy of the primary needs {missing // MIB + 1} MiB more room in {HOME}"
    is_redundant = not has_files() or node.UNUSED.exists() or (not is_given_up and history.is_shared())
    match old_data_fate(missing, kept.size(DATA) + kept.size(COPY), is_redundant, is_given_up, bool(kept.folders())):
        case OldData.KEEP:
            path = kept.new_path(kept.Kind.REPLACED)
            node.report(f"{name} keeps its former data in {path}")
            return path
        case OldData.ERASE_AFTERWARDS if has_files():
            node.report(f"{name} keeps no copy of its former data, because the primary has all its acknowledged commits")
        case OldData.ERASE_FIRST:
            node.report(f"{name} keeps no copy of its former data, because {lack}")
            kept.erase(COPY)
            kept.erase(DATA)
        case None:
            resync = f"; `windlass resync postgresql {name}` erases the old data first"
            raise Failure(lack + (kept.hint() or (resync if is_redundant and not is_given_up else "")))
    return DISCARDED


def base_backup(programs: Path, primary: Primary) -> None:
    patience = node.config().stall_timeout
    source = f"{servers.conninfo(primary.address)} options=-cwal_sender_timeout={patience}s"
    options = ["--no-password", "--checkpoint=fast", "--compress=server-zstd:1", "--no-manifest", "--no-sync"]
    command = [str(programs / "pg_basebackup"), *options, f"--dbname={source}", f"--pgdata={UNFINISHED}"]
    progress = Progress()
    with subprocess.Popen(command, cwd="/", env=node.ENVIRONMENT, **node.as_postgres()) as copy:
        while not node.poll(5, lambda: copy.poll() is not None):
            if progress.idle_seconds({transferred(Path(f"/proc/{copy.pid}"))}) > patience:
                # Its child, which streams the log, would outlive it.
                attempt("pkill", "-KILL", "--parent", str(copy.pid))
                copy.kill()
                raise Failure(f"the copy from {primary.name} has made no progress for {patience} seconds")
    if copy.returncode:
        raise Failure(f"pg_basebackup could not copy from {primary.name}")
    node.run("sync", "--file-system", UNFINISHED)
