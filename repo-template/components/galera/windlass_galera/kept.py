"""Keeps the data that a state transfer would delete, and gets rows back from it.

DATADIR.kept/TIME/      a data directory
DATADIR.kept/TIME.none  why there is no copy
"""

import os
import re
import shutil
from contextlib import suppress
from pathlib import Path

from windlass_lib.errors import Failure
from windlass_lib.process import attempt, require

from . import kept_plan, rows, rows_plan
from .defaults_plan import setting
from .kept_plan import Verdict
from .server import Server, configured_options, private_server
from .sql import Table

# Links to the folder of the copies, which is beside the data so that keeping is a rename.
FOLDER = Path("/var/lib/windlass-galera/kept")
# Exists from a transfer until the next successful start. What a repeated transfer deletes came from the donor.
TRANSFERRING = FOLDER / ".transferring"
PARTIAL = FOLDER / ".partial"
# The cluster's id in grastate.dat before this start. Galera clears it when it requests a transfer.
SAVED_STATE = Path("/run/windlass-galera.grastate")
TRANSFER_SCRIPT = Path("/usr/bin/wsrep_sst_mariabackup")
# Settings without which the files cannot be read.
FORMAT = re.compile(r"lower_case_table_names|innodb_(page_size|data_file_path)|aria_block_size|plugin_load.*|file_key_man.*")
# Logs and caches, which are not kept.
UNNEEDED = ("mariadb-bin.*", "galera.cache", "gcache.page.*", "ibtmp1", ".sst")


def has_data(data: Path) -> bool:
    return (data / "grastate.dat").exists() or bool(kept_plan.table_files(data.glob("*/*")))


def before_start(data: Path) -> None:
    """Prepares for `keep`, which runs as MariaDB's user."""
    saved = data / "grastate.dat"
    SAVED_STATE.write_text("".join(re.findall(r"(?m)^uuid: *(\S+)", saved.read_text())) if saved.exists() else "")
    folder = Path(f"{data.resolve()}.kept")
    folder.mkdir(mode=0o700, exist_ok=True)
    shutil.chown(folder, "mysql", "mysql")
    if FOLDER.resolve() != folder.resolve():
        FOLDER.parent.mkdir(exist_ok=True)
        FOLDER.unlink(missing_ok=True)
        FOLDER.symlink_to(folder)


def _size(folder: Path) -> int:
    command = ["du", "--summarize", "--block-size=1", *(f"--exclude={pattern}" for pattern in UNNEEDED), f"{folder}/"]
    # It fails for a file that vanishes, and still prints the sum.
    return int(attempt(*command).stdout.split()[0])


def _judge(data: Path, is_only_behind: bool) -> tuple[Verdict, str]:
    """The verdict, and the figures about the disk."""
    folder = Path(f"{data.resolve()}.kept")
    disk = shutil.disk_usage(folder if folder.exists() else folder.parent)
    needed = kept_plan.needed_room(_size(data), disk.total)
    verdict = kept_plan.verdict(kept_plan.table_files(data.glob("*/*")), is_only_behind, disk.free >= needed)
    return verdict, f"{folder} needs {needed >> 20} MiB free, and has {disk.free >> 20} MiB"


def preview(data: Path) -> str:
    verdict, room = _judge(data, is_only_behind=False) if data.exists() else (Verdict.NO_TABLES, "")
    if verdict is Verdict.NO_TABLES or TRANSFERRING.exists():
        return "No copy is kept, because it has no tables of its own."
    if verdict is Verdict.NO_ROOM:
        return f"NO copy is kept unless you make room first: {room}."
    if not re.search(r"-exec rm -rf \{\} (>&2 )?\\?\+", TRANSFER_SCRIPT.read_text()):
        return f"NO copy is kept, because this MariaDB version deletes its files in an unknown way. Copy {data} first."
    return f"A copy is kept in {data.resolve()}.kept; `windlass run galera salvage` reads it."


def _move(doomed: list[Path]) -> None:
    """Continues an interrupted move. Files that MariaDB has created since then do not replace the old ones."""
    PARTIAL.mkdir(exist_ok=True)
    for path in doomed:
        # What MariaDB's user cannot read, such as lost+found, is not its data.
        if not (PARTIAL / path.name).exists() and os.access(path, os.R_OK) and not any(map(path.match, UNNEEDED)):
            try:
                path.rename(PARTIAL / path.name)
            except OSError:
                # Another file system. The transfer deletes the original.
                require("rm", "-rf", PARTIAL / ".next")
                problem = f"cannot copy {path} to {PARTIAL.resolve()}; check the room and the permissions"
                require("cp", "-a", path, PARTIAL / ".next", problem=problem)
                (PARTIAL / ".next").rename(PARTIAL / path.name)
    # These point to tables outside the data directory, which the live server uses.
    for link in PARTIAL.glob("*/*.isl"):
        link.unlink()
    require("sync", "--file-system", PARTIAL)


def keep(data: Path, donor_state: str, doomed: list[Path]) -> None:
    if TRANSFERRING.exists():
        return
    cluster = SAVED_STATE.read_text()
    verdict, room = _judge(data, is_only_behind=bool(cluster) and cluster in donor_state)
    if verdict is Verdict.KEEP or PARTIAL.exists():
        _move(doomed)
        print(f"the replaced data is in {PARTIAL.rename(FOLDER / rows.stamp()).resolve()}")
    elif verdict is Verdict.NO_ROOM:
        print(f"no copy is kept: {room}")
        # A full disk, or one that is not the data's, must not fail the transfer.
        with suppress(OSError):
            (FOLDER / f"{rows.stamp()}.none").write_text(room)
    with suppress(OSError):
        TRANSFERRING.touch()


def _entries() -> list[Path]:
    return sorted(FOLDER.resolve().glob("[0-9]*"))


def summary() -> str:
    """The value for `watch`."""
    entries = _entries()
    copies = [entry for entry in entries if entry.is_dir()]
    newest = entries[-1]
    latest = f"the newest is {newest}" if newest.is_dir() else f"none of {newest.stem} ({newest.read_text()})"
    return f"{len(copies)}: {latest}. See `windlass run galera salvage`, and then `delete-kept`"


def _copy(name: str) -> Path:
    copies = [entry for entry in _entries() if entry.is_dir()]
    if found := [copy for copy in copies if name in ("", copy.name)]:
        return found[-1]
    raise Failure(f"this node has no such copy; it has: {', '.join(copy.name for copy in copies) or 'none'}")


def salvage(cluster: Server, what: str, name: str) -> None:
    """Lists the copy's tables, or loads some of them into a new database."""
    copy = _copy(name)
    options = ["--no-defaults", f"--datadir={copy}", "--innodb-buffer-pool-size=64M", "--max-allowed-packet=1G"]
    options += [option for option in configured_options() if FORMAT.fullmatch(setting(option))]
    # After a crash, only the deleted binary log knew which prepared transactions were committed. This start then ends.
    with suppress(Failure), private_server(*options, "--tc-heuristic-recover=COMMIT"):
        pass
    print(f"Reading {copy} ({_size(copy) >> 20} MiB) on {os.uname().nodename}.", flush=True)
    stamp = rows.stamp()
    failures = []
    with private_server(*options) as server:
        tables = [table for table in server.tables() if not what or table.is_named_by(what)]
        if not tables:
            raise Failure(f"the copy has no table {what}; write DATABASE.TABLE or DATABASE")
        for table in tables:
            target = Table(rows_plan.kept_database(stamp, table.database), table.name)
            try:
                if what:
                    print(f"Loaded {rows.save(server, table, cluster, target)} of {table} into {target}", flush=True)
                else:
                    print(f"Rows of {table}: {server.select('COUNT(*)', table.sql)[0][0]}", flush=True)
            except Failure as failure:
                failures.append(f"{table}: {failure}")
    if failures:
        raise Failure("\n".join(failures))


def delete(name: str) -> None:
    entries = [entry for entry in _entries() if entry.stem == name]
    require("rm", "-rf", "--one-file-system", *entries)
    print(f"Deleted {', '.join(map(str, entries))}.")


def has(name: str) -> bool:
    """Whether this node has the entry with this name, or without a name any copy."""
    return any(entry.stem == name if name else entry.is_dir() for entry in _entries())
