"""The dumps of a stack's database, in its node's spool and in snapshots.

TIME/      dump.json, the engine's files, and `tested` or `rejected` once a scratch server has tried them
failure/   failure.json, while the database cannot be dumped
"""

import re
from pathlib import Path

from windlass_lib.errors import NotHere

from .. import datasets
from ..datasets import Dataset
from ..system import SPOOL, read_json, settings
from ..units import STAMP

TESTED, REJECTED = "tested", "rejected"
FAILURE = "failure/failure.json"


def spool(dataset: Dataset) -> Path:
    """A server on a shared volume may move, so its dumps are shared too."""
    if not dataset.is_shared:
        return SPOOL / dataset.name
    if not (shared := Path(settings()["shared_folder"])).is_mount():
        raise NotHere(f"{shared} is not mounted")
    return shared / ".windlass-dumps" / dataset.name


def dumps(folder: Path) -> list[Path]:
    return sorted(path for path in folder.glob("*") if re.fullmatch(STAMP, path.name))


def tested(folder: Path) -> list[Path]:
    return [path for path in dumps(folder) if (path / TESTED).exists()]


def needed(folder: Path) -> list[Path]:
    """The last tested dump, and the last scheduled one, which a manual dump must not delete before the store has it."""
    scheduled = [path for path in dumps(folder) if not read_json(path / "dump.json").get("is_manual")]
    return [*tested(folder)[-1:], *scheduled[-1:]]


def origin(dataset: Dataset) -> str:
    """Empty before the first dump."""
    return "".join(read_json(path / "dump.json")["cluster"] for path in dumps(spool(dataset))[-1:])


def _keeps_failing(folder: Path) -> bool:
    """A single failure may be a restart."""
    return (folder / FAILURE).exists() and (bool(read_json(folder / FAILURE)["is_repeated"]) or not tested(folder))


def covered(volume: Dataset) -> list[str]:
    """The data folders within a volume that need no copy."""
    within = {path: datasets.find(name) for path, name in volume.databases.items() if path != "."}
    return [path for path, server in within.items() if not _keeps_failing(spool(server))]


def fallback(dataset: Dataset, files: Path) -> Dataset | None:
    """The volume to pull as well, because an untested copy is better than none."""
    volume = datasets.volume_of(dataset)
    return volume if _keeps_failing(files) and "." in volume.databases and not datasets.is_excluded(volume.name) else None


def problem(files: Path) -> str | None:
    """An older dump must not pass the drill in place of the newest."""
    if not (files / FAILURE).exists():
        return None
    failure = read_json(files / FAILURE)
    if _keeps_failing(files):
        return f"only its files are backed up, because the dump fails: {failure['error']}"
    return f"the newest dump failed its test: {failure['error']}" if dumps(files)[-1].name >= failure["began"] else None


def warnings(dump: Path) -> list[str]:
    verdicts = ["this dump FAILED its test restore"] if (dump / REJECTED).exists() else []
    return verdicts + [str(warning) for warning in read_json(dump / "dump.json").get("warnings", [])]


def verdict(dump: Path) -> str:
    return "; ".join(["the dump that its node restored is intact", *warnings(dump)])
