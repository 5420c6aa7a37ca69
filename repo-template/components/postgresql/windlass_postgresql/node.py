"""This node's files, programs and units."""

import json
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import fields
from pathlib import Path
from typing import TypeVar

from windlass_lib import locks

# windlass-patroni imports it from here, and a change to that file restarts PostgreSQL.
from windlass_lib.errors import Failure as Failure
from windlass_lib.process import attempt

from .config_plan import COPY, DATA, HOME, READY, Config, Json, roster
from .member_plan import disk_reserve

T = TypeVar("T")

ETC = Path("/etc/windlass/postgresql")
VERSIONS = Path("/usr/lib/postgresql")
IDENTITY = HOME / "id"
LAST_NAME = HOME / "name"
# Exists while the data is a copy that has not been active yet.
UNUSED = HOME / "unused"
UNIT = "windlass-patroni.service"
GUARD = "windlass-postgresql-guard.service"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8", "TZ": "UTC"}


class NotYet(Failure):
    """It may work later, or on another node."""


def config() -> Config:
    values = json.loads((ETC / "server.json").read_text()) | json.loads((ETC / "live.json").read_text())
    # A running Patroni may meet the files of a newer release.
    return Config(**{field.name: values[field.name] for field in fields(Config)})


def as_postgres() -> Json:
    return {"user": "postgres", "group": "postgres", "extra_groups": ["etcd"]} if os.geteuid() == 0 else {}


def run(*command: str | Path, postgres: bool = False, timeout: float | None = None) -> str:
    user = as_postgres() if postgres else {}
    name = Path(command[0]).name
    try:
        done = attempt(*command, cwd="/", env=ENVIRONMENT, timeout=timeout, **user)
    except subprocess.TimeoutExpired as error:
        raise Failure(f"{name} did not finish within {timeout} seconds") from error
    if done.returncode:
        raise Failure(" ".join(done.stderr.split()) or f"{name} exited with {done.returncode}")
    return done.stdout.strip()


def unit_property(name: str, unit: str = UNIT) -> str:
    return run("systemctl", "show", "--value", "--property", name, unit)


def is_running() -> bool:
    return unit_property("ActiveState") in ("active", "reloading")


def poll(seconds: float, condition: Callable[[], T]) -> T:
    """The condition's first true result, or its last."""
    deadline = time.monotonic() + seconds
    while not (result := condition()) and time.monotonic() < deadline:
        time.sleep(0.5)
    return result


def report(text: str) -> None:
    print(text, flush=True)
    if path := os.environ.get("WINDLASS_PROGRESS"):
        with suppress(OSError), open(path, "a") as progress:
            print(text, file=progress)


def write(path: Path, text: str) -> None:
    with tempfile.NamedTemporaryFile("w", dir=path.parent, delete=False) as file:
        file.write(text)
        file.flush()
        os.fchmod(file.fileno(), 0o644)
        os.fsync(file.fileno())
    os.replace(file.name, path)
    run("sync", path.parent)


@contextmanager
def data_lock() -> Iterator[None]:
    """Held while data directories are made or moved. Patroni does not start meanwhile."""
    HOME.mkdir(exist_ok=True)
    with locks.on_folder(HOME):
        yield


def data_folder() -> Path | None:
    return next((folder for folder in (COPY, DATA, READY) if (folder / "PG_VERSION").exists()), None)


def programs_of(major: int) -> Path:
    folder = VERSIONS / str(major) / "bin"
    if not (folder / "postgres").exists():
        raise Failure(f"the data needs PostgreSQL {major}, so install postgresql-{major} here; see `windlass help node-upgrades`")
    return folder


def newest_programs() -> Path:
    installed = [path.parts[-3] for path in VERSIONS.glob("*/bin/postgres")]
    majors = [int(version) for version in installed if version.isdigit()]
    if not majors:
        raise Failure("the package postgresql is not installed")
    return programs_of(max(majors))


def programs() -> Path:
    """The data decides the major version, whatever else is installed."""
    folder = data_folder()
    return programs_of(major_of(folder)) if folder else newest_programs()


def major_of(folder: Path) -> int:
    major = (folder / "PG_VERSION").read_text().strip()
    if not major.isdigit():
        raise Failure(f"{folder}/PG_VERSION is damaged")
    return int(major)


def system_identifier(folder: Path | None = None) -> str:
    # The first field of the control file, in every version.
    control = ((folder or data_folder() or DATA) / "global/pg_control").read_bytes()
    return str(memoryview(control[:8].ljust(8, b"\0")).cast("Q")[0])


def identity() -> str:
    """Names the data's history. Unlike the system identifier, it changes with a manual override."""
    return IDENTITY.read_text().strip() if IDENTITY.exists() else system_identifier()


def new_identity(system: str) -> str:
    return f"{system}-{os.urandom(4).hex()}"


def cached_config() -> Json:
    """The shared configuration that Patroni last loaded, which is also there while etcd is down."""
    try:
        return dict(json.loads((DATA / "patroni.dynamic.json").read_text()))
    except (OSError, ValueError):
        return {}


def members() -> set[str]:
    return roster(cached_config())


def disk() -> tuple[int, int]:
    """The size and free space of the data's disk."""
    usage = shutil.disk_usage(next(folder for folder in (DATA, *DATA.parents) if folder.exists()))
    return usage.total, usage.free


def is_short_of_room() -> bool:
    total, free = disk()
    return free < disk_reserve(total)
