"""An encrypted copy of the newest snapshots, in a repository of restic."""

import hashlib
import json
import math
import os
import re
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, suppress
from datetime import datetime
from pathlib import Path
from typing import IO

from windlass_lib import locks
from windlass_lib.errors import Failure, printable
from windlass_lib.process import run

from . import datasets, git_repository, system
from .datasets import KINDS
from .errors import ProcessFailure
from .store import store
from .store.store import Series, Snapshot
from .system import ETC, REBUILD_MARK, STATE, Json, Watchdog, holding, lock, read_json, reading, save_json, settings, workspace
from .units import STAMP, counted

TAG = "--tag=windlass"
# For copies of the Git repository alone. `windlass rebuild --offsite` reads both tags.
GIT_TAG = "--tag=windlass-git"
CACHE = system.RESTIC_CACHE
# The ID of the repository at each location that was ever used.
RECORDS = STATE / "offsite"
# Even a stalled restic reads and writes a little, as when it renews its lock.
PROGRESS_BYTES = 1 << 20
# restic retries a wrong address, login or bucket for a quarter of an hour. The first contact gives up sooner.
FIRST_CONTACT_SECONDS = 30
REMINDER_SECONDS = 45


def _configure() -> None:
    credentials = ETC / "offsite.env"
    for number, line in enumerate(credentials.read_text("utf-8-sig").splitlines() if credentials.exists() else [], 1):
        if found := re.fullmatch(r"""\s*(?:export\s+)?(\w+)\s*=\s*(["']?)(.*?)\2(?:\s+#.*|\s*)""", line):
            os.environ[found[1]] = found[3]
        elif line.strip() and not line.lstrip().startswith("#"):
            raise Failure(f"line {number} of the secret in `credentials` is not NAME=VALUE")
    os.environ.setdefault("RESTIC_REPOSITORY", settings("offsite")["repository"])
    os.environ.update(RESTIC_PASSWORD_FILE=str(ETC / "offsite.password"), RESTIC_CACHE_DIR=str(CACHE))


def restic(words: list[str]) -> None:
    _configure()
    os.execvp("restic", ["restic", *words])


def _progress(pid: int) -> int:
    """These counters include sockets and pipes."""
    return sum(map(int, re.findall(r"[rw]char: (\d+)", Path(f"/proc/{pid}/io").read_text()))) // PROGRESS_BYTES


def _without_login(text: str) -> str:
    return re.sub(r"//[^/\s]*@", "//", text)


def _last_retry(errors: IO[bytes]) -> str:
    """The cause for which restic has last repeated a request. Reading must not move the offset at which it writes."""
    end = os.pread(errors.fileno(), 2000, max(os.fstat(errors.fileno()).st_size - 2000, 0))
    causes = re.findall(r"returned error, retrying after \S+ (.*)\n", end.decode(errors="replace"))
    return _without_login(causes[-1]) if causes else ""


def _restic(*words: str, retry_seconds: float = math.inf) -> bytes:
    # Deleting old copies moves few bytes, so this gets the longer of the store's two limits.
    watchdog = Watchdog(settings("store")["timeout"])
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        child = subprocess.Popen(["restic", *words], stdout=output, stderr=errors)
        began = reminded = time.monotonic()
        shown = ""
        try:
            while child.poll() is None:
                with suppress(OSError):
                    watchdog.check(_progress(child.pid))
                now, cause = time.monotonic(), _last_retry(errors)
                if cause and now - began > retry_seconds:
                    raise ProcessFailure(f"restic {words[0]} failed: {cause}", 1)
                if cause and not shown:
                    print(printable(f"restic is retrying: {cause}"), file=sys.stderr, flush=True)
                    shown = cause
                elif now - reminded > REMINDER_SECONDS:
                    retry = f"; its last retry was for: {cause}" if cause else ""
                    print(printable(f"waiting for restic {words[0]} at {_location()}{retry}"), file=sys.stderr, flush=True)
                    reminded = now
                with suppress(subprocess.TimeoutExpired):
                    child.wait(1)
        finally:
            child.kill()
            child.wait()
        output.seek(0)
        errors.seek(max(errors.tell() - 400, 0))
        if child.returncode:
            raise ProcessFailure(f"restic {words[0]} failed: {errors.read().decode(errors='replace').strip()}", child.returncode)
        return output.read()


def _repository_id() -> str:
    return str(json.loads(_restic("cat", "config", "--no-lock", "--quiet", retry_seconds=FIRST_CONTACT_SECONDS))["id"])


def _location() -> str:
    """Without a login, which may change."""
    return re.sub(r"//[^/]*@", "//", os.environ["RESTIC_REPOSITORY"]).removeprefix("local:").rstrip("/")


def _record() -> Path:
    return RECORDS / f"{hashlib.sha256(_location().encode()).hexdigest()[:12]}.json"


def is_unused() -> bool:
    """Whether a repository is configured, but this store has never opened one."""
    return (ETC / "offsite.json").exists() and not RECORDS.exists()


def _remember() -> None:
    if not _record().exists():
        found = _repository_id()
        RECORDS.mkdir(parents=True, exist_ok=True)
        save_json(_record(), {"id": found})


def _mount_points(table: str) -> set[str]:
    # findmnt fails for an empty table.
    with suppress(Failure):
        return set(run("findmnt", table, "--list", "--noheadings", "--output=TARGET").splitlines())
    return set()


def _create(unreadable: Failure) -> None:
    # Version 0.3.0 recorded no ID, but restic's cache has a folder for each repository.
    if not RECORDS.exists() and any(CACHE.glob("?" * 64)):
        advice = "Mount its disk, or start a new one with `windlass run backup-offsite restic -- init`"
        raise Failure(f"the repository of earlier copies cannot be opened. {advice}. {unreadable}")
    for folder in _mount_points("--fstab") - _mount_points("--kernel") - {"/"}:
        if Path(_location()).resolve().is_relative_to(folder):
            raise Failure(f"{folder} is not mounted, so the repository was not created")
    try:
        _restic("init", retry_seconds=FIRST_CONTACT_SECONDS)
    except ProcessFailure:
        raise unreadable from None


def _copies() -> list[tuple[float, Json]]:
    """With their times, the oldest first."""
    listed = json.loads(_restic("snapshots", TAG, "--json", "--no-lock", "--quiet")) or []
    return sorted(((datetime.fromisoformat(it["time"]).timestamp(), it) for it in listed), key=lambda pair: pair[0])


def _refuse_emptied() -> None:
    """A new store of reinstalled nodes must not make its empty data the newest copy."""
    defined = {dataset.name for dataset in datasets.defined()} - {datasets.GIT}
    for _, newest in _copies()[-1:]:
        for path in newest["paths"]:
            kind, name, stamp = Path(path).parts[-3:]
            if (series := Series(f"{kind}/{name}")).name in defined:
                facts = json.loads(_restic("dump", "--no-lock", "--quiet", newest["id"], f"/{series.name}/{stamp}/snapshot.json"))
                if facts["size"] > 2 * max((snapshot.facts["size"] for snapshot in series.snapshots()), default=0):
                    advice = "Run `windlass run backup-offsite fetch`, and restore it or accept the loss"
                    raise Failure(f"nothing was copied: this store has under half of the last copy's {series.name}. {advice}")


def _open() -> None:
    """Only the first copy creates a repository. A later one would land below the mount point of a missing disk."""
    expected = read_json(_record())["id"] if _record().exists() else None
    try:
        found = _repository_id()
    except ProcessFailure as unreadable:
        if expected:
            advice = f"Mount its disk; if it is lost, delete {_record()} to start a new one"
            raise Failure(f"the repository {expected[:8]} cannot be opened. {advice}. {unreadable}") from None
        _create(unreadable)
    else:
        if expected and found != expected:
            advice = f"Mount the right disk, or delete {_record()} to use this repository"
            raise Failure(f"found the repository {found[:8]}, but earlier copies went to {expected[:8]}. {advice}")
        if not expected:
            _refuse_emptied()
    _remember()


def _refs(snapshots: list[Snapshot]) -> str:
    """Identifies the commits of the Git repository among these snapshots."""
    files = [snapshot.files / git_repository.REFS for snapshot in snapshots if snapshot.kind == "git"]
    return hashlib.sha256(b"".join(file.read_bytes() for file in files if file.exists())).hexdigest()


def _send(tag: str, snapshots: list[Snapshot]) -> None:
    _restic("backup", tag, *(str(snapshot.path.relative_to(store.root())) for snapshot in snapshots))
    save_json(_record(), read_json(_record()) | {"refs": _refs(snapshots)})


def copy_git() -> None:
    """Keeps the copy's code current between two daily copies. It contacts the repository only after a commit."""
    _configure()
    # The daily copy creates and checks the repository, and keeps other runs out with restic's lock.
    if REBUILD_MARK.exists() or not _record().exists():
        return
    with suppress(BlockingIOError), lock("offsite", locks.EXCLUSIVE | locks.AT_ONCE), ExitStack() as copying:
        with reading("store"):
            newest = Series(datasets.GIT).snapshots()[-1:]
            for snapshot in newest:
                copying.enter_context(holding(snapshot.path))
        if newest and _refs(newest) != read_json(_record()).get("refs"):
            os.chdir(store.root())
            _open()
            _restic("unlock")
            _send(GIT_TAG, newest)
            print(f"copied {datasets.GIT}")


def copy() -> None:
    if REBUILD_MARK.exists():
        raise Failure("nothing is copied until `windlass rebuild` or `windlass node replace` has finished")
    with lock("offsite"):
        _copy()


def _copy() -> None:
    _configure()
    os.chdir(store.root())
    _open()
    # Removes only locks that a killed run has left.
    _restic("unlock")
    with ExitStack() as copying:
        with reading("store"):
            held = [loss.before for series in store.all_series() for loss in series.losses()]
            newest = [snapshot for series in store.all_series() for snapshot in series.snapshots()[-1:]]
            for snapshot in (*held, *newest):
                copying.enter_context(holding(snapshot.path))
        if not newest and not datasets.defined():
            print("there is no data to copy")
            return
        if not newest:
            raise Failure("the store has no snapshot to copy")
        _send(TAG, [*held, *newest])
    _restic("check", "--read-data-subset=5%")
    if settings("offsite")["prune"] and not held:
        keep = (f"--keep-{period}={count}" for period, count in settings("offsite")["keep"].items())
        # Otherwise a day's second copy, perhaps of damaged data or of an empty new store, would delete its first.
        recent = f"--keep-within={max(settings('offsite')['keep']['daily'] - 1, 1)}d"
        _restic("forget", TAG, GIT_TAG, "--group-by=host,tags", "--prune", "--keep-last=1", recent, *keep)
    print(f"copied {counted(len(held) + len(newest), 'snapshot')}")


def around(times: list[float], until: float) -> list[int]:
    """Among the sorted times of copies, the last up to `until` has its files, and the next has its databases' logs."""
    later = sum(taken <= until for taken in times)
    return [index for index in (later - 1, later) if 0 <= index < len(times)]


def fetch_before(loss: float, until: int | None) -> None:
    """Later copies are those of rebuilt machines."""
    _configure()
    _repository_id()
    if not (copies := [(taken, it["id"]) for taken, it in _copies() if int(taken) <= loss]):
        raise Failure("the off-site repository has no copy from before the loss")
    for index in around([taken for taken, _ in copies], until or loss + 1):
        fetch(copies[index][1])


def fetch(snapshot: str) -> None:
    """Adds what the store lacks, and changes no snapshot that it has."""
    _configure()
    _repository_id()
    with lock("fetch"), workspace(store.root() / ".fetched") as folder:
        _restic("restore", TAG, f"--target={folder}", snapshot)
        _remember()
        run("sync", "--file-system", folder)
        for path in (path for kind in KINDS for path in sorted(folder.glob(f"{kind}/*/*")) if re.fullmatch(STAMP, path.name)):
            target = store.root() / path.relative_to(folder)
            if not target.exists():
                target.parent.mkdir(exist_ok=True)
                print(f"fetched {path.rename(target)}")
