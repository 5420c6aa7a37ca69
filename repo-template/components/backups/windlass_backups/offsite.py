"""An encrypted copy of the newest snapshots, in a repository of restic."""

import hashlib
import json
import os
import re
import subprocess
import tempfile
from contextlib import ExitStack, suppress
from pathlib import Path

from windlass_lib.errors import Failure
from windlass_lib.process import run

from . import datasets
from .datasets import KINDS
from .errors import ProcessFailure
from .store import store
from .system import ETC, STATE, Watchdog, holding, lock, read_json, reading, save_json, settings, workspace
from .units import STAMP, counted

TAG = "--tag=windlass"
CACHE = Path("/var/cache/windlass-restic")
# The ID of the repository at each location that was ever used.
RECORDS = STATE / "offsite"
# Even a stalled restic reads and writes a little, as when it renews its lock.
PROGRESS_BYTES = 1 << 20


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


def _restic(*words: str) -> bytes:
    # Deleting old copies moves few bytes, so this gets the longer of the store's two limits.
    watchdog = Watchdog(settings("store")["timeout"])
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        child = subprocess.Popen(["restic", *words], stdout=output, stderr=errors)
        try:
            while child.poll() is None:
                with suppress(OSError):
                    watchdog.check(_progress(child.pid))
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
    return str(json.loads(_restic("cat", "config", "--no-lock", "--quiet"))["id"])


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
        _restic("init")
    except ProcessFailure:
        raise unreadable from None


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
    _remember()


def copy() -> None:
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
        _restic("backup", TAG, *(str(snapshot.path.relative_to(store.root())) for snapshot in (*held, *newest)))
    _restic("check", "--read-data-subset=5%")
    if settings("offsite")["prune"] and not held:
        keep = (f"--keep-{period}={count}" for period, count in settings("offsite")["keep"].items())
        # Otherwise a day's second copy, perhaps of damaged data or of an empty new store, would delete its first.
        recent = f"--keep-within={max(settings('offsite')['keep']['daily'] - 1, 1)}d"
        _restic("forget", TAG, "--group-by=host", "--prune", "--keep-last=1", recent, *keep)
    print(f"copied {counted(len(held) + len(newest), 'snapshot')}")


def fetch(snapshot: str) -> None:
    """Adds what the store lacks, and changes no snapshot that it has."""
    _configure()
    with lock("fetch"), workspace(store.root() / ".fetched") as folder:
        _restic("restore", TAG, f"--target={folder}", snapshot)
        _remember()
        run("sync", "--file-system", folder)
        for path in (path for kind in KINDS for path in sorted(folder.glob(f"{kind}/*/*")) if re.fullmatch(STAMP, path.name)):
            target = store.root() / path.relative_to(folder)
            if not target.exists():
                target.parent.mkdir(exist_ok=True)
                print(f"fetched {path.rename(target)}")
