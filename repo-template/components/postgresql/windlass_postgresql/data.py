"""Creates the data directory. It is prepared under another name, so that half of one never counts as data."""

import shutil
import subprocess
from pathlib import Path

from . import api, node, servers
from .config_plan import COPY, DATA, HOME, MIB
from .member_plan import disk_reserve
from .node import Failure
from .progress import Progress, transferred
from .servers import Primary

UNFINISHED = HOME / "unfinished"
DISCARDED = HOME / "discarded"


def clean_up() -> None:
    for folder in (UNFINISHED, DISCARDED):
        if folder.exists():
            shutil.rmtree(folder)


def prepare() -> None:
    if DATA.is_symlink() or DATA.is_mount():
        raise Failure(f"{DATA} must be a plain directory, so mount its disk at {HOME.parent} instead")
    HOME.mkdir(exist_ok=True)
    node.run("chown", "--no-dereference", "postgres:", HOME)
    clean_up()


def discard() -> None:
    for folder in (COPY, DATA):
        if folder.exists():
            shutil.rmtree(folder.rename(DISCARDED))


def initialise() -> None:
    if DATA.exists() and any(DATA.iterdir()):
        raise Failure(f"{DATA} has files but no PG_VERSION, so repair it or move it away")
    prepare()
    # C.UTF-8 sorts alike on every Debian release. Small segments make the backups' frequent log switches cheap.
    options = ["--encoding=UTF8", "--locale=C.UTF-8", "--data-checksums", "--wal-segsize=4", "--auth=reject"]
    node.run(node.newest_programs() / "initdb", *options, UNFINISHED, postgres=True)
    node.IDENTITY.unlink(missing_ok=True)
    UNFINISHED.rename(DATA)


def copy_from(primary: Primary, may_erase_first: bool) -> None:
    """Stops the member, and replaces its data once the copy is complete."""
    name = node.config().name
    if primary.name == name:
        raise Failure(f"{name} is the primary, so its data is not replaced")
    programs = node.programs_of(int(servers.query(primary.address, "SHOW server_version_num")) // 10000)
    size = int(servers.query(primary.address, "SELECT sum(pg_database_size(oid)) FROM pg_database", timeout=300))
    identity = node.poll(30, lambda: api.keys().get("id"))
    if not identity:
        raise Failure("etcd does not know the cluster yet")
    node.run("systemctl", "stop", node.UNIT)
    prepare()
    make_room(size, may_erase_first)
    node.report(f"copying {size // MIB} MiB from {primary.name}")
    try:
        base_backup(programs, primary)
        discard()
        node.LAST_NAME.unlink(missing_ok=True)
        node.write(node.IDENTITY, identity)
        UNFINISHED.rename(COPY)
        node.run("sync", HOME)
    finally:
        clean_up()


def make_room(size: int, may_erase: bool) -> None:
    def missing() -> int:
        total, free = node.disk()
        return size + disk_reserve(total) - free

    if missing() > 0 and may_erase:
        discard()
    if missing() > 0:
        hint = f"; `windlass resync postgresql {node.config().name}` erases the old data first" if node.data_folder() else ""
        raise Failure(f"a copy of the primary needs {missing() // MIB + 1} MiB more room in {HOME}{hint}")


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
                subprocess.run(["pkill", "-KILL", "--parent", str(copy.pid)], check=False)
                copy.kill()
                raise Failure(f"the copy from {primary.name} has made no progress for {patience} seconds")
    if copy.returncode:
        raise Failure(f"pg_basebackup could not copy from {primary.name}")
    node.run("sync", "--file-system", UNFINISHED)
