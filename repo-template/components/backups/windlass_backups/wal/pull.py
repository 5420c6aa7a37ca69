"""Pulls the PostgreSQL cluster. Only the store knows which logs it has, so it finds the gaps and requests the base backups.

A snapshot links the files of the one before, and a member can only add the logs that were requested.
"""

import io
import json
import re
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict
from pathlib import Path
from typing import IO

from windlass_lib.errors import Failure

from .. import datasets, space
from ..datasets import POSTGRESQL
from ..errors import EXPECTED, DiskFull, ProcessFailure, Stalled
from ..files import inventory, stream
from ..store import pull, rebuilds, store
from ..store.connection import UNAVAILABLE, connect
from ..store.store import Series, Snapshot
from ..system import Json, lock, publish, remove, require_room, save_json, settings, workspace
from ..units import moment, size, stamp
from . import plan
from .plan import Archive, Base, Due, Mark

SERIES = Series(POSTGRESQL)
# For an older copy of the component backup-store.
BASE_EVERY = 7 * 24 * 3600
LOGS_SECONDS = 60
REASONS = {
    Due.FIRST: "the cluster had none",
    Due.GAP: "the logs have a gap",
    Due.DAMAGE: "the last is damaged",
    Due.PROGRAMS: "PostgreSQL's programs have changed",
    Due.AGE: "the last is older than `base_every`",
    Due.LOGS: "the logs have outgrown the last",
}

# Entries of manifests by their paths, each with the folder that has it.
Files = dict[str, tuple[Path, Json]]


@contextmanager
def _request(node: str, request: Json, partial: Path | None = None) -> Iterator[tuple[Json, IO[bytes]]]:
    with connect(node, store.stall_seconds()) as connection, io.BufferedReader(connection) as source:
        connection.send([json.dumps(request | {"dataset": POSTGRESQL}), "\n"], is_last=False)
        connection.send(inventory.write(None, partial) if partial else [], is_last=True)
        while not (answer := stream.read_line(source)):
            pass
        rebuilds.note(node, answer)
        yield answer, source
        # This waits for the node's exit status.
        if source.read(1):
            raise Failure("the sender's data is malformed")


def _newest() -> Snapshot | None:
    return next(reversed(SERIES.snapshots()), None)


def _stored() -> Archive | None:
    return Archive.parse(newest.facts) if (newest := _newest()) else None


def _members(first: str) -> list[str]:
    return sorted(datasets.find(POSTGRESQL).nodes, key=lambda node: node != first)


def _mark(*, may_repeat: bool = True) -> tuple[str, Mark]:
    """With the primary's name."""
    facts = newest.facts if (newest := _newest()) else {}
    last, label = facts.get("mark") if may_repeat else None, facts.get("base", {}).get("label", "")
    failures = []
    for node in _members(facts.get("node", "")):
        try:
            with _request(node, {"ask": "mark", "last": last, "stored_label": label}) as (answer, _):
                return node, Mark.parse(answer)
        except ProcessFailure as failure:
            failures.append(failure)
        except Stalled as stall:
            failures.append(ProcessFailure(f"{node} {stall}", UNAVAILABLE[0]))
    outage = ProcessFailure(f"no primary is reachable: {'; '.join(map(str, failures))}", UNAVAILABLE[0])
    raise next((failure for failure in failures if failure.status not in UNAVAILABLE), outage)


def _files(folder: Path) -> Files:
    return {entry["path"]: (folder, entry) for entry in stream.manifest(folder)}


def _receive(node: str, request: Json, folder: Path, partial: Path) -> Files:
    folder.mkdir(parents=True, exist_ok=True)
    with _request(node, request, partial) as (_, source):
        stream.receive(source, folder, settings("store")["reserve"], partial=partial, max_entries=plan.MOST_LOGS)
    return _files(folder)


def _receive_base(primary: str, base: Base, system: str, folder: Path) -> Files:
    if not re.fullmatch(plan.LABEL, base.label):
        raise Failure("the sender's data is malformed")
    if not (partial := SERIES.partial / "base" / base.label).exists():
        remove(partial.parent)
        require_room(store.root(), settings("store")["reserve"] + base.size)
    return _receive(primary, {"system": system, "label": base.label}, folder, partial)


def _only_logs(files: Files, names: list[str]) -> Files:
    """With their folders."""
    wanted = {*names}
    logs = [path for path in files if plan.log_name(path) in wanted]
    folders = {"." if above == Path() else f"./{above}" for path in logs for above in Path(path).parents}
    return {path: files[path] for path in (*logs, *folders)}


def _receive_logs(primary: str, system: str, missing: list[str]) -> Files:
    """From the first member that has the first of them."""
    for node in _members(primary):
        folder = SERIES.unfinished / "received" / f"{node}-{len(missing)}"
        try:
            received = _receive(node, {"system": system, "logs": missing}, folder, SERIES.partial / "logs")
        except (ProcessFailure, Stalled):
            if node == primary:
                raise
            continue
        if logs := _only_logs(received, missing):
            return logs
    return {}


def _snapshot(primary: str, base: Base, mark: Mark, files: Files) -> bool:
    """Adds the missing logs to the files. Returns false if they do not reach the mark."""
    if not (needed := plan.needed_logs(base, mark)):
        return False
    require_room(store.root(), settings("store")["reserve"])
    with workspace(SERIES.unfinished) as folder:
        present = {plan.log_name(path): path for path in files}
        while missing := [name for name in needed if name not in present]:
            if not (logs := _receive_logs(primary, mark.system, missing)):
                return False
            present |= {plan.log_name(path): path for path in logs}
            files = logs | files
        stream.assemble(folder, files.values())
        remove(folder / "received")
        log_bytes = sum((folder / "files" / present[name]).stat().st_size for name in needed)
        facts = {"node": primary, "origin": mark.system, "size": mark.data_size}
        save_json(folder / "snapshot.json", facts | asdict(Archive(base, mark, log_bytes)))
        pull.await_unused_name(SERIES)
        publish(folder, stamp(time.time()))
    remove(SERIES.partial / "logs")
    return True


def _is_damaged() -> bool:
    return (SERIES.path / "damaged").exists()


def _stored_files() -> Files:
    return _files(SERIES.snapshots()[-1].path)


def _extend(primary: str, mark: Mark) -> Archive | None:
    """Returns what is stored afterwards."""
    if (stored := _stored()) and plan.continues(stored.mark, mark):
        try:
            _snapshot(primary, stored.base, mark, _stored_files())
        except FileNotFoundError:
            (SERIES.path / "damaged").touch()
        except EXPECTED:
            # Its manifest may be what is damaged.
            if not _is_damaged():
                raise
    return _stored()


def pull_logs() -> tuple[str, Mark, Archive | None]:
    """With a lock of its own, so that it never waits for a base backup."""
    with lock("wal"), space.limited(store.root(), 0, SERIES.unfinished, SERIES.partial / "logs"):
        primary, mark = _mark()
        return primary, mark, _extend(primary, mark)


@contextmanager
def _pulling_logs() -> Iterator[None]:
    """A base backup can take hours, and the timer starts no second pull."""
    has_ended = threading.Event()

    def repeat() -> None:
        while not has_ended.wait(LOGS_SECONDS):
            # `max_age` reports a lasting failure.
            with suppress(*EXPECTED):
                pull_logs()
                SERIES.apply_retention()

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        has_ended.set()
    thread.join()


def _switch_to(base: Base, system: str, files: Files) -> None:
    primary, mark = _mark(may_repeat=False)
    # So that the old base backup covers every second up to the new one.
    old = _extend(primary, mark)
    if old and plan.continues(old.mark, mark) and not _is_damaged():
        files = files | _only_logs(_stored_files(), plan.needed_logs(base, mark) or [])
    if mark.system != system or not _snapshot(primary, base, mark, files):
        raise Failure("the logs of the new base backup were not archived; see `windlass status`")
    remove(SERIES.partial)
    (SERIES.path / "damaged").unlink(missing_ok=True)
    if old and old.mark.system == mark.system and old.mark.time < (end := min(base.time, int(time.time()))):
        save_json(SERIES.path / "gap.json", {"start": old.mark.time, "end": end, "healed": time.time()})


def _renew(primary: str, mark: Mark, after: int) -> Base:
    with workspace(SERIES.path / ".base") as folder:
        with _pulling_logs():
            with _request(primary, {"ask": "base", "mark": asdict(mark), "after": after}) as (answer, _):
                base = Base.parse(answer)
            with space.limited(folder, base.size, folder, SERIES.partial / "base"):
                files = _receive_base(primary, base, mark.system, folder)
        with lock("wal"):
            _switch_to(base, mark.system, files)
    return base


def _pull() -> str:
    primary, mark, stored = pull_logs()
    if not (due := plan.base_due(stored, mark, _is_damaged(), settings("store").get("base_every", BASE_EVERY))):
        return f"logs until {moment(mark.time)}, from {primary}"
    try:
        base = _renew(primary, mark, stored.base.time if stored else 0)
    except ProcessFailure as error:
        raise ProcessFailure(f"a base backup is due, because {REASONS[due]}, but {error}", error.status) from error
    return f"a base backup of {size(base.size)} from {primary}, because {REASONS[due]}"


def pull_cluster() -> str:
    try:
        return _pull()
    except DiskFull:
        with lock("wal"):
            SERIES.discard_unfinished()
        raise
    finally:
        space.tidy(SERIES)


def is_behind(until: int) -> bool:
    stored = _stored()
    return bool(stored and stored.mark.time < until)
