"""An encrypted copy of the newest snapshots, in a repository of restic."""

import os
import re
import subprocess

from . import store
from .datasets import KINDS
from .errors import Failure
from .system import ETC, lock, reading, run, settings, workspace
from .units import STAMP, counted

TAG = "--tag=windlass"


def _configure() -> None:
    credentials = ETC / "offsite.env"
    for number, line in enumerate(credentials.read_text("utf-8-sig").splitlines() if credentials.exists() else [], 1):
        if found := re.fullmatch(r"""\s*(?:export\s+)?(\w+)\s*=\s*(["']?)(.*?)\2(?:\s+#.*|\s*)""", line):
            os.environ[found[1]] = found[3]
        elif line.strip() and not line.lstrip().startswith("#"):
            raise Failure(f"line {number} of the secret in `credentials` is not NAME=VALUE")
    os.environ.setdefault("RESTIC_REPOSITORY", settings("offsite")["repository"])
    os.environ.update(RESTIC_PASSWORD_FILE=str(ETC / "offsite.password"), RESTIC_CACHE_DIR="/var/cache/windlass-restic")


def restic(words: list[str]) -> None:
    _configure()
    os.execvp("restic", ["restic", *words])


def _restic(*words: str) -> None:
    done = subprocess.run(["restic", *words], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        raise Failure(f"restic {words[0]} failed: {done.stderr.strip()[-400:]}")


def copy() -> None:
    _configure()
    os.chdir(store.root())
    try:
        # Removes only locks that a killed run has left.
        _restic("unlock")
    except Failure as unreadable:
        try:
            _restic("init")
        except Failure:
            raise unreadable from None
    with reading("store"):
        held = [loss.before for series in store.all_series() for loss in series.losses()]
        newest = [snapshot for series in store.all_series() for snapshot in series.snapshots()[-1:]]
        if not newest:
            raise Failure("the store has no snapshot to copy")
        _restic("backup", TAG, *(str(snapshot.path.relative_to(store.root())) for snapshot in (*held, *newest)))
    _restic("check", "--read-data-subset=5%")
    if settings("offsite")["prune"] and not held:
        keep = (f"--keep-{period}={count}" for period, count in settings("offsite")["keep"].items())
        _restic("forget", TAG, "--group-by=host", "--prune", "--keep-last=1", *keep)
    print(f"copied {counted(len(held) + len(newest), 'snapshot')}")


def fetch(snapshot: str) -> None:
    """Adds what the store lacks, and changes no snapshot that it has."""
    _configure()
    with lock("pull"), workspace(store.root() / ".fetched") as folder:
        _restic("restore", TAG, f"--target={folder}", snapshot)
        run("sync", "--file-system", folder)
        for path in (path for kind in KINDS for path in sorted(folder.glob(f"{kind}/*/*")) if re.fullmatch(STAMP, path.name)):
            target = store.root() / path.relative_to(folder)
            if not target.exists():
                target.parent.mkdir(exist_ok=True)
                print(f"fetched {path.rename(target)}")
