"""Sends the worker's bare repository, with its stored sources, as files that `git clone` accepts.

Git never changes an object's file, so a pull transfers only the new ones. Hooks and settings stay behind.
"""

from collections.abc import Iterator
from pathlib import Path

from windlass_lib.errors import NotHere
from windlass_lib.process import run

from .files import stream
from .system import REBUILD_MARK, settings

BARE = Path("/srv/windlass/cluster.git")
WORKER_CONFIG = Path("/etc/windlass/worker.yaml")
REFS = "packed-refs"


def _is_watched() -> bool:
    """A repository that the worker has left for a forge is outdated."""
    if not WORKER_CONFIG.exists():
        # An empty snapshot would hide the repository that another worker has, or that a rebuild brings back.
        if REBUILD_MARK.exists() or len(settings()["workers"]) > 1:
            raise NotHere(f"there is no {WORKER_CONFIG}; run `windlass worker install`, or add git/cluster to `exclude`")
        return False
    return any(str(BARE) in line.partition("#")[0] for line in WORKER_CONFIG.read_text().splitlines())


def items() -> Iterator[stream.Item]:
    """Nothing if the repository is at a forge."""
    if not _is_watched():
        return
    head = (BARE / "HEAD").read_text()
    # Before the objects, so that a push meanwhile adds only unused files.
    refs = run("git", f"--git-dir={BARE}", "for-each-ref", "--format=%(objectname) %(refname)", "refs/heads", "refs/tags")
    if head.split()[-1] not in refs.split():
        raise NotHere("the repository has no commit yet; run `git push`")
    packs = [*BARE.glob("objects/pack/*.pack")]

    def folder(path: str) -> stream.Item:
        return stream.generated(path, ())[0] | {"type": "folder", "mode": 0o700}, None

    yield folder(".")
    yield stream.generated("./HEAD", [head.encode()])
    for entry, content in stream.walk(BARE / "objects", skip=("tmp_", ".tmp")):
        yield entry | {"path": "./objects" + entry["path"].removeprefix(".")}, content
    if not all(pack.exists() for pack in packs):
        raise NotHere("the repository was repacked meanwhile; the next pull gets it")
    yield stream.generated(f"./{REFS}", [f"{refs.strip()}\n".encode()])
    yield folder("./refs")
