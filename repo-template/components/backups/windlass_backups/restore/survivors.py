"""Recognises data that a rebuild must not replace: its disk has outlived the system, or it was restored already."""

from windlass_lib.errors import Failure
from windlass_lib.process import run
from windlass_lib.sql.mariadb import text

from .. import datasets, volumes
from ..mariadb import GALERA
from ..system import REBUILD_MARK, STATE, Json, read_json, save_json, settings
from ..wal import restore as wal_restore
from .targets import Kind, Target

RESTORED = STATE / "replaced-in-rebuild.json"


def require_rebuild() -> None:
    if not REBUILD_MARK.exists():
        raise Failure(f"{settings()['name']} is not being rebuilt; this task is a step of `windlass rebuild`")


def _restored() -> Json:
    return read_json(RESTORED) if RESTORED.exists() else {}


def note_restore(target: Target) -> None:
    if REBUILD_MARK.exists():
        save_json(RESTORED, _restored() | {target.name: True})


def has_data(target: Target, backed_up: int, files_in_backup: int) -> bool:
    """Whatever is older than its backup was not created on the rebuilt machine."""
    if target.name in _restored():
        return True
    if target.kind is Kind.DATABASE:
        return wal_restore.has_survived(target, backed_up)
    if target.kind is Kind.TABLES:
        where = f"table_schema = {text(target.database)} AND create_time < FROM_UNIXTIME({int(backed_up)})"
        return bool(GALERA.select("table_name", f"information_schema.tables WHERE {where} LIMIT 1"))
    dataset = datasets.find(target.name)
    volume = datasets.volume_of(dataset) if target.kind is Kind.DUMP else dataset
    if not (path := volumes.locate(volume)).exists():
        return False
    # Starting the application may have rewritten every file. No system image brings a stack's own folders.
    is_of_stack = not volume.source.startswith("/") or volume.source.startswith(datasets.STACK_DATA)
    if is_of_stack and 0 < int(run("stat", "--format=%W", path)) < backed_up and path.is_dir() and any(path.iterdir()):
        return True
    older = len(run("find", path, "-ignore_readdir_race", "-type", "f", "!", "-newerct", f"@{int(backed_up)}", "-printf", "."))
    # A provider's system image brings old files to folders such as /root.
    return older > (files_in_backup / 2 if dataset.kind == "folder" else 0)
