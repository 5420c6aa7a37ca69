"""Dumps, test-restores and restores the database servers of stacks.

Often nobody knows the superuser's password. A scratch container then runs the server: on a copy of the files for a dump,
and on the stopped service's files for a restore.
"""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from windlass_lib import docker
from windlass_lib.errors import Failure, NotHere, printable
from windlass_lib.process import run

from .. import datasets, space, space_plan, spool, swarm, volumes
from ..datasets import Dataset
from ..errors import EXPECTED
from ..files import usage
from ..system import Json, lock, publish, read_json, remove, require_room, save_json, settings, uninterrupted, workspace
from ..units import moment, parse_time, stamp
from . import container, dumps, frozen, plan
from .container import Container
from .engine import Access, Engine, Setup
from .mysql import Mysql
from .postgres import Postgres

ENGINES: dict[str, type[Engine]] = {"postgres": Postgres, "mariadb": Mysql, "mysql": Mysql}
# For all engines, because there is one scratch container.
LOCK = "postgres"
TEST_INTERVAL = 12 * 3600
# Seconds to wait for a container, and then for its server.
RESTART, STARTUP = 30, 300


@dataclass(frozen=True)
class Live:
    server: Engine
    access: Access
    image: str
    setup: Setup


def _container(dataset: Dataset) -> Container | None:
    return container.running(*dataset.users[0], dataset.source)


def require_here(dataset: Dataset) -> None:
    if len(dataset.nodes) > 1 and not _container(dataset):
        raise NotHere(f"{dataset.users[0][1]} does not run on {settings()['name']}")


def connect(dataset: Dataset) -> Live:
    """Waits for a server that is starting."""
    (stack, service), start = dataset.users[0], time.monotonic()
    while True:
        found, waited = _container(dataset), time.monotonic() - start
        if found:
            is_starting = max(found.age, waited) < STARTUP
            if not (is_starting and found.is_initialising()):
                server, access = ENGINES[dataset.kind].connect(found)
                if access is not Access.DOWN:
                    return Live(server, access, found.facts["Image"], server.setup(access))
                if not is_starting:
                    raise Failure(f"{service} does not accept connections. If it is no database, add {dataset.name} to `exclude`")
        elif waited > RESTART:
            raise Failure(
                f"{service} is not running. If you have stopped it, run `windlass app start {stack} {service}`. "
                f"On a new machine, run `windlass run stacks moved {stack}` first"
            )
        time.sleep(1)


def _data_folder(dataset: Dataset) -> Path:
    volume = datasets.volume_of(dataset)
    below = next((path for path, name in volume.databases.items() if name == dataset.name), ".")
    folder = volumes.locate(volume) / below
    # An image without a version in its tag does not tell which layout it has.
    found = [path.parent for pattern in ("", "data/", "*/docker/") for path in folder.glob(f"{pattern}postmaster.pid")]
    return found[0] if found else folder


@contextmanager
def _in_scratch(live: Live, data: Path | None) -> Iterator[Engine]:
    with container.scratch(live.image, live.setup.environment, data) as scratch:
        run(*scratch.shell(live.server.START, *live.setup.options))
        server, access = live.server.connect(scratch)
        if access is not Access.FULL:
            raise Failure("the scratch server has no known superuser")
        yield server


def _dump_into(folder: Path, dataset: Dataset, live: Live) -> Json:
    if live.access is Access.FULL:
        return live.server.dump(folder, live.access)
    if live.access is Access.LIMITED:
        # It fails if the database has something that the application's account cannot read.
        with suppress(Failure):
            facts = live.server.dump(folder, live.access)
            return facts | {"warnings": [*facts["warnings"], "logins other than the application's are not included"]}
    with (
        workspace(docker.root_folder() / container.SCRATCH) as private,
        space.limited(private, usage.of_folder(_data_folder(dataset)), private),
    ):
        try:
            frozen.copy(live.server.container.id, _data_folder(dataset), private / "data", settings()["reserve"])
        except Failure as error:
            raise Failure(f"the service's environment has no valid superuser password, and {error}") from None
        copied = time.time()
        with _in_scratch(live, private / "data") as server:
            return server.dump(folder, Access.FULL) | {"time": copied}


def _identity(dataset: Dataset) -> str:
    """For MariaDB, which has no id for its data."""
    system = _data_folder(dataset) / "mysql"
    created = run("stat", "--format=%W", system) if system.exists() else ""
    return f"{volumes.origin(datasets.volume_of(dataset))} {created}"


def _table_names(dump: Path) -> set[tuple[str, str]]:
    return {(database["name"], table) for database in read_json(dump / "dump.json")["databases"] for table in database["tables"]}


def _test(live: Live, dump: Path) -> None:
    """The steps of a restore. Here rather than on the store, which has neither this version nor its extensions."""
    facts = read_json(dump / "dump.json")
    require_room(docker.root_folder(), settings()["reserve"] + facts["size"])
    expected = space_plan.EMPTY_SERVER_BYTES + facts["size"]
    with space.limited(docker.root_folder(), expected, must_fit=True), _in_scratch(live, None) as server:
        try:
            facts["warnings"] += server.rehearse(dump)
        except Failure:
            (dump / dumps.REJECTED).touch()
            raise
    save_json(dump / "dump.json", facts)
    (dump / dumps.TESTED).touch()


def _dump_and_test(dataset: Dataset, folder: Path) -> Path:
    live = connect(dataset)
    expected = sum(map(usage.of_folder, dumps.dumps(folder)[-1:]))
    with workspace(folder / ".new") as new, space.limited(new, expected, new):
        facts = _dump_into(new, dataset, live)
        facts["is_manual"] = "INVOCATION_ID" not in os.environ
        save_json(new / "dump.json", facts | {"cluster": facts.get("cluster") or _identity(dataset)})
        # Not by its start: a dump that has yielded to a migration contains that migration.
        made = publish(new, stamp(facts["time"]))
    last = dumps.tested(folder)[-1:]
    try:
        is_due = not last or time.time() - parse_time(last[0].name) > TEST_INTERVAL or (folder / dumps.FAILURE).exists()
        # The test of another schema says little about this dump.
        if is_due or _table_names(last[0]) != _table_names(made):
            _test(live, made)
    finally:
        spool.expire({*dumps.dumps(folder)} - {made, *dumps.needed(folder)})
    return made


def dump(dataset: Dataset) -> str:
    if len(dataset.nodes) > 1 and not _container(dataset):
        return "skipped, because it does not run on this node"
    folder = dumps.spool(dataset)
    failure = folder / dumps.FAILURE
    with lock(LOCK):
        began = stamp(time.time())
        try:
            made = _dump_and_test(dataset, folder)
        except EXPECTED as error:
            failure.parent.mkdir(parents=True, exist_ok=True)
            save_json(failure, {"began": began, "error": printable(error), "is_repeated": failure.exists()})
            raise
        remove(failure.parent)
        outcome = ", and restored in a scratch container" if made in dumps.tested(folder) else ""
        return "; ".join([f"dumped as of {moment(parse_time(made.name))}{outcome}", *dumps.warnings(made)])


def describe(dataset: Dataset, files: Path) -> list[str]:
    live, (stack, service), found = connect(dataset), dataset.users[0], None
    facts = read_json(files / "dump.json")
    require_room(volumes.locate(datasets.volume_of(dataset)), settings()["reserve"] + facts["size"])
    if live.access is not Access.DENIED:
        # Damaged tables are a reason to restore.
        with suppress(Failure):
            found = {name: live.server.rows(name) for name in live.server.databases()}
    dumped = {database["name"]: [rows for rows, _ in database["tables"].values()] for database in facts["databases"]}
    restart = [] if live.access is Access.FULL else [f"{service} is restarted, because its superuser's password is unknown"]
    stopped = f"the other services of the stack {stack} are stopped meanwhile"
    return [*plan.preview(found, dumped), *dumps.warnings(files), *restart, stopped]


@contextmanager
def _as_superuser(dataset: Dataset) -> Iterator[Engine]:
    live = connect(dataset)
    if live.access is Access.FULL:
        yield live.server
        return
    folder = _data_folder(dataset)
    with swarm.stopped(lambda user: user == dataset.users[0], always_resume=True), container.in_place_of(*dataset.users[0]):
        if folder.resolve() != folder:
            raise Failure(f"{folder} is behind a symbolic link")
        with _in_scratch(live, folder) as server:
            try:
                yield server
            except BaseException:
                with suppress(Failure):
                    server.stop()
                raise
            server.stop()
    # The application starts next. A server on a shared volume may have moved.
    if len(dataset.nodes) == 1:
        connect(dataset)


def apply(dataset: Dataset, files: Path, moments: swarm.Moments) -> str:
    prefix = plan.kept_prefix(time.time())
    servers = [other.users[0] for other in datasets.defined() if other.is_dumped]

    def swap() -> None:
        with (
            lock(LOCK),
            swarm.stopped(lambda user: plan.is_stopped(dataset.users[0], user, servers), moments),
            _as_superuser(dataset) as server,
        ):
            server.replace(files, prefix)

    uninterrupted(swap)
    return f"The replaced databases are kept as {prefix}*."
