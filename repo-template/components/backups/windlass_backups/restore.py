"""A restore on the node that gets the data: `prepare` receives and describes it, `apply` replaces the live data."""

import sys
from pathlib import Path

from . import datasets, galera_restore, servers, stream, volumes
from .errors import Failure, NotHere, printable
from .system import PROGRAM, STATE, lock, read_json, remove, run, save_json, settings
from .targets import Kind, Target
from .units import moment

# The one restore that waits for its confirmation on this node.
PENDING = STATE / "restore.json"


def _discard() -> None:
    if PENDING.exists():
        remove(Path(read_json(PENDING)["folder"]))
        PENDING.unlink()


def discard(run_id: str) -> None:
    with lock("restore"):
        if PENDING.exists() and read_json(PENDING).get("run") == run_id:
            _discard()


def _staging_folder(target: Target) -> Path:
    if target.kind in (Kind.TABLES, Kind.GALERA_NODE):
        galera_restore.require_member(target)
        return STATE / "restore"
    dataset = datasets.find(target.name)
    if not dataset.is_here:
        raise NotHere(f"{target.name} is on {', '.join(dataset.nodes)}")
    return STATE / "restore" if dataset.is_dumped else volumes.beside(volumes.locate(dataset, create=True), "restore")


def prepare(what: str, run_id: str) -> None:
    target = Target(what)
    folder = _staging_folder(target)
    STATE.mkdir(exist_ok=True)
    header = stream.read_line(sys.stdin.buffer)
    with lock("restore"):
        _discard()
        # Another node may have prepared a restore of the same shared volume.
        folder = folder.with_name(f"{folder.name}-{run_id}")
        save_json(PENDING, {"folder": str(folder)})
        try:
            folder.mkdir()
            stream.receive(sys.stdin.buffer, folder, settings()["reserve"])
            # The input ends only after the store has reported success.
            sys.stdin.buffer.read(1)
            if target.kind is Kind.TABLES:
                lines = galera_restore.describe(target, folder / "files")
            elif target.kind is Kind.DUMP:
                lines = servers.describe(datasets.find(what), folder / "files")
            else:
                lines = volumes.describe(datasets.find(what), folder)
        except BaseException:
            _discard()
            raise
        save_json(PENDING, {"folder": str(folder), "run": run_id})
    run("systemd-run", "--collect", "--on-active=6h", PROGRAM, "discard", run_id)
    print(f"{what} as of {moment(header['time'])}, from the backup of {header['node']}:", *map(printable, lines), sep="\n    ")


def apply(what: str, run_id: str) -> None:
    target = Target(what)
    with lock("restore"):
        if not PENDING.exists() or read_json(PENDING).get("run") != run_id:
            raise Failure("the received data has expired, or another restore was started since; nothing was changed")
        folder = Path(read_json(PENDING)["folder"])
        if target.kind is Kind.TABLES:
            kept = galera_restore.apply(target, folder / "files")
        elif target.kind is Kind.DUMP:
            kept = servers.apply(datasets.find(what), folder / "files")
        else:
            kept = volumes.apply(datasets.find(what), folder)
        # Not after an interruption: the swap may still need the files.
        _discard()
    print(f"Restored {what} on {settings()['name']}. {kept}")
