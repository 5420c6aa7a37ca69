"""Both ends of a pull. The store connects to the nodes; no node has a login on the store."""

import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from . import datasets, galera_backup, postgres, store, stream, volumes
from .chains import chains
from .datasets import Dataset
from .errors import EXPECTED, Failure, ProcessFailure
from .store import Series
from .system import ETC, PROGRAM, SPOOL, expire, lock, process, publish, reading, require_room, save_json, settings, workspace
from .units import counted, moment, size, stamp

PARALLEL = 4
SSH_OPTIONS = (
    "BatchMode=yes",
    "IdentitiesOnly=yes",
    f"IdentityFile={ETC}/key",
    "StrictHostKeyChecking=yes",
    f"UserKnownHostsFile={ETC}/known_hosts",
    "UpdateHostKeys=no",
    "ConnectTimeout=20",
    "ServerAliveInterval=20",
    "User=windlass-backup",
)
# A node's messages are cut, or it could fill the disk with them.
LIMITED = """
set -o pipefail
{ timeout --foreground "$@" 2>&1 >&3 | tail -c 4096 >&2 3>&-; } 3>&1 ||
    { status=$?; [ $status != 124 ] || echo "timed out" >&2; exit $status; }
"""
# The exit statuses of a node that is not ready, and of SSH itself. A new or replaced node refuses the key at first.
UNAVAILABLE = (75, 255)


def serve() -> None:
    """All that the store's key can run."""
    request = json.loads(sys.stdin.readline())
    dataset = datasets.find(request["dataset"])
    if not dataset.is_here:
        raise Failure(f"{dataset.name} is not on this node")
    with reading("spool"):
        if dataset.kind == "galera":
            path, origin, skip = galera_backup.FOLDER, galera_backup.origin(), "."
        elif dataset.kind == "postgres":
            path, origin, skip = SPOOL / dataset.name, postgres.origin(dataset), "."
        else:
            path, origin, skip = volumes.locate(dataset), volumes.origin(dataset), stream.RESERVED
        # Docker creates a volume only when its service first runs.
        is_unused = dataset.kind != "folder" and not path.exists()
        stream.send(sys.stdout.buffer, {"origin": origin}, [] if is_unused else stream.walk(path, request["known"], skip))


def _command(node: str) -> list[str]:
    command = [PROGRAM, "serve"]
    if node != settings()["name"]:
        address, port = settings("store")["nodes"][node]
        options = [f"-o{option}" for option in (*SSH_OPTIONS, f"HostKeyAlias={node}", f"Port={port}")]
        command = ["ssh", "-T", "-F", "/dev/null", *options, address, "serve"]
    return ["bash", "-c", LIMITED, "bash", str(settings("store")["timeout"]), *command]


def _data_size(dataset: Dataset, files: Path, total: int) -> int:
    """Of a database only the newest dump counts: logs and older dumps come and go."""
    if dataset.kind == "galera":
        # This also refuses impossible times in names, before they are stored.
        ends = [chain.end() for chain in chains(files)]
        return chains(files)[-1].data_size() if ends else 0
    if dataset.kind == "postgres":
        return sum(path.stat().st_size for dump in postgres.dumps(files)[-1:] for path in dump.iterdir())
    return total


def _fetch(dataset: Dataset, node: str) -> str:
    series, reserve = Series(dataset.name), settings("store")["reserve"]
    newest, damaged = series.snapshots()[-1:], series.path / "damaged"
    if newest and newest[0].time >= int(time.time()):
        time.sleep(1)
        if newest[0].time >= int(time.time()):
            raise Failure(f"the snapshot {newest[0].path} is ahead of this machine's clock")
    previous = newest[0].path if newest and not damaged.exists() else None
    known = {entry["path"]: entry["version"] for entry in stream.manifest(previous) if "sha256" in entry} if previous else {}
    require_room(store.root(), reserve)
    with workspace(series.path / ".new") as folder:
        with process(*_command(node), name=f"the pull from {node}") as (given, printed):
            given.write(json.dumps({"dataset": dataset.name, "known": known}).encode() + b"\n")
            given.close()
            origin = str(stream.read_line(printed)["origin"])[:100]
            count, total = stream.receive(printed, folder, reserve, previous)
        save_json(
            folder / "snapshot.json", {"node": node, "origin": origin, "size": _data_size(dataset, folder / "files", total)}
        )
        # Named by its end, so that it holds nothing later than its name says.
        publish(folder, stamp(time.time()))
    if not previous:
        damaged.unlink(missing_ok=True)
    return f"{counted(count, 'file')}, {size(total)}"


def _check_logs(series: Series) -> None:
    if not (found := chains(series.snapshots()[-1].files)):
        raise Failure("the node sent no dump")
    if found[-1].has_gap():
        raise Failure(f"the binary logs have a gap after {moment(found[-1].end())}: log {found[-1].next_number()} is missing")


def _pull(dataset: Dataset) -> str:
    for node in dataset.nodes:
        try:
            result = _fetch(dataset, node)
            break
        except EXPECTED:
            if node == dataset.nodes[-1]:
                raise
    if dataset.kind == "galera":
        _check_logs(Series(dataset.name))
    return result


def pull() -> None:
    store.root()
    with lock("pull"), ThreadPoolExecutor(PARALLEL) as pool:
        pulls = {dataset.name: pool.submit(_pull, dataset) for dataset in datasets.defined()}

        def finish(dataset: Dataset) -> str:
            try:
                return pulls[dataset.name].result()
            except ProcessFailure as error:
                # Under the timer, this would be a second alert for an outage, and outlast it. `max_age` still applies.
                if error.status in UNAVAILABLE and "INVOCATION_ID" in os.environ:
                    return f"skipped, because {error}"
                raise
            finally:
                expire("store", Series(dataset.name).expired())

        datasets.for_each(datasets.defined(), finish)
