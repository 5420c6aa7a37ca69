"""What is backed up. The store derives the list from Git too, so no node can add to it or drop out of it."""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cache
from posixpath import normpath

from windlass_lib.errors import Failure, printable

from .errors import EXPECTED
from .system import Json, settings

ENGINES = ("postgres", "mariadb", "mysql")
KINDS = ("galera", "postgresql", *ENGINES, "volume", "folder", "git")
POSTGRESQL = "postgresql/cluster"
# The workers' bare repository.
GIT = "git/cluster"
# As in `windlass check`.
SYSTEM_PATH = re.compile(
    r"/$|/(dev|proc|sys|run|var/run|tmp|lib/modules|var/lib/docker|etc/localtime|etc/timezone)(/|$)|/.*[.]sock$"
)
STACK_DATA = "/var/lib/windlass-stacks/data"
POSTGRES_HOME = "/var/lib/postgresql"
# The name of a volume or folder that has a namesake of the other kind on its node.
NAMESAKE = re.compile(r"(?P<on_node>(?P<alone>[^@]+)@.+)\.(folder|volume)")
# These reveal the server in an unknown image.
DATA_FOLDERS = {"postgres": rf"{POSTGRES_HOME}(/[\d.]+)?(/(data|docker|main|pgdata))*", "mysql": "/var/lib/mysql"}


@dataclass
class Dataset:
    name: str
    # Each of them has all its data.
    nodes: list[str]
    # An absolute path, or the name of a Docker volume. For a dumped server, the data folder in its container.
    source: str = ""
    is_shared: bool = False
    # The stacks and services that use it.
    users: list[tuple[str, str]] = field(default_factory=list)
    # For a dumped server, the volume with its files.
    volume: "Dataset | None" = None
    # For a volume, the data folders in it (`.` or `./PATH`) with the data sets that dump them.
    databases: dict[str, str] = field(default_factory=dict)
    # For a volume, the database services whose files are copied in use.
    undumped: list[str] = field(default_factory=list)

    @property
    def kind(self) -> str:
        return self.name.partition("/")[0]

    @property
    def is_dumped(self) -> bool:
        return self.kind in ENGINES

    @property
    def is_here(self) -> bool:
        return settings()["name"] in self.nodes

    @property
    def place(self) -> tuple[str, str]:
        return self.source, "" if self.is_shared else self.nodes[0]


@dataclass(frozen=True)
class Server:
    engine: str
    # The data folder in the container, and the mount that has it.
    data: str
    mount: Json
    # Otherwise the mount may hold something else, and is copied as well.
    is_certain: bool = True


def _below(path: str, folder: str) -> str | None:
    """As in a manifest: `.` or `./PATH`."""
    path, folder = normpath(path), normpath(folder)
    return f".{path.removeprefix(folder)}" if f"{path}/".startswith(f"{folder}/") else None


def _volume(mount: Json) -> Dataset | None:
    name = source = mount["source"]
    if mount["type"] == "shared":
        source = f"{settings()['shared_folder']}/{source}"
    elif len(mount["nodes"]) != 1 or SYSTEM_PATH.match(source):
        return None
    elif mount["type"] == "bind":
        name = mount["stack"] + source.removeprefix(f"{STACK_DATA}/{mount['stack']}")
    name = re.sub(r"[^\w.-]", "_", name.rstrip("/"))
    return Dataset(f"volume/{name}", mount["nodes"], mount["device"] or source, mount["type"] == "shared")


def _server(mounts: list[Json]) -> Server | None:
    """From the mounts of one service."""
    mounts = sorted(mounts, key=lambda mount: -len(mount["target"]))
    engine, data = mounts[0].get("engine", ""), mounts[0].get("data", "")
    for mount in mounts:
        if _below(data, mount["target"]) and (engine or _below(data, POSTGRES_HOME)):
            return Server(engine or "postgres", data, mount)
    for mount in mounts:
        for guess, pattern in DATA_FOLDERS.items():
            if re.fullmatch(pattern, normpath(mount["target"])):
                return Server(guess, mount["target"], mount, is_certain=not engine)
    near = [mount for mount in mounts if _below(mount["target"], POSTGRES_HOME)]
    return Server("postgres", near[-1]["target"], near[-1], is_certain=False) if near else None


def _dumps(servers: list[Server], volumes: list[Dataset]) -> Iterator[Dataset]:
    """Notes in the volumes which of their folders are dumped."""
    known = {server.mount["volume"].place for server in servers if server.mount.get("engine")}
    for server in servers:
        mount, volume = server.mount, server.mount["volume"]
        name = f"{server.engine}/{mount['stack']}_{mount['service']}"
        # A tool that shares the server's volume is no second server. Redis replaces its dump.rdb atomically.
        if (not mount.get("engine") and volume.place in known) or server.engine == "redis":
            continue
        # Version 0.3.0 knew the other servers only by their volume, so that is the name by which owners exclude them.
        was_dumped = _below(mount["target"], POSTGRES_HOME) and not volume.is_shared
        if server.engine not in ENGINES or is_excluded(name) or (is_excluded(volume.name) and not was_dumped):
            volume.undumped += [mount["service"]] if mount.get("engine") else []
            continue
        folder = f"{volume.source}/{_below(server.data, mount['target'])}"
        user = (mount["stack"], mount["service"])
        for other in volumes:
            if server.is_certain and other.place[1] == volume.place[1] and (path := _below(folder, other.source)):
                other.databases[path] = name
                other.users += [] if user in other.users else [user]
        yield Dataset(name, mount["nodes"], server.data, volume.is_shared, [user], volume)


def _named_alike(volumes: Collection[Dataset]) -> list[Dataset]:
    names = Counter(volume.name for volume in volumes)
    return [volume for volume in volumes if names[volume.name] > 1]


def _of_stacks() -> list[Dataset]:
    volumes: dict[tuple[str, str], Dataset] = {}
    services = defaultdict(list)
    for mount in settings()["mounts"]:
        if volume := _volume(mount):
            volume, user = volumes.setdefault(volume.place, volume), (mount["stack"], mount["service"])
            volume.users.append(user)
            if mount.get("kind") not in ("job", "scheduled"):
                services[user].append(mount | {"volume": volume})
    for volume in _named_alike(volumes.values()):
        volume.name += f"@{volume.place[1] or 'shared'}"
    # The volume `data` and the folder `./data` of one stack. Git does not tell which came first, so neither keeps
    # the name: it might inherit the other's snapshots and exclusion.
    for volume in _named_alike(volumes.values()):
        volume.name += ".folder" if volume.source.startswith("/") else ".volume"
    servers = [server for mounts in services.values() if (server := _server(mounts))]
    return [*_dumps(servers, [*volumes.values()]), *volumes.values()]


def is_excluded(name: str) -> bool:
    # Version 0.7.0 had one name for both namesakes, and accepted them only if it was excluded.
    names = [name, namesake["on_node"]] if (namesake := NAMESAKE.fullmatch(name)) else [name]
    return any(fnmatchcase(each, entry["pattern"]) for each in names for entry in settings()["excluded"])


def refuse_ambiguous_exclusions() -> None:
    """An excluded folder that gains a namesake, or such a volume, would otherwise be backed up under its new name."""
    pairs = defaultdict(list)
    for dataset in restorable():
        if namesake := NAMESAKE.fullmatch(dataset.name):
            pairs[namesake["alone"], namesake["on_node"]].append(dataset.name)
    for (former, _), names in pairs.items():
        if len(names) > 1 and is_excluded(former):
            raise Failure(f"{former} is now a volume and a folder; in `exclude`, write {' or '.join(names)} instead")


def postgresql_members() -> list[str]:
    return list(settings().get("postgresql", []))


@cache
def restorable() -> list[Dataset]:
    """Also the volumes of dumped servers, which are copied while their dumps fail, and were before they were dumped."""
    found = [*(Dataset(f"galera/{node}", [node]) for node in settings()["galera"]), *_of_stacks()]
    found += [Dataset(POSTGRESQL, postgresql_members())] if postgresql_members() else []
    found += [Dataset(f"folder/{it['node']}_{it['name']}", [it["node"]], it["path"]) for it in settings()["folders"]]
    found += [Dataset(GIT, workers)] if (workers := settings().get("workers")) else []
    found = [dataset for dataset in found if not is_excluded(dataset.name)]
    seen: dict[str, Dataset] = {}
    for dataset in found:
        if seen.setdefault(dataset.name, dataset) is not dataset:
            advice = "give one another name, and move its files if that changes its path"
            raise Failure(f"{seen[dataset.name].source} and {dataset.source} would both be {dataset.name}; {advice}")
    return found


def defined() -> list[Dataset]:
    return [dataset for dataset in restorable() if "." not in dataset.databases]


def has_kind(kind: str) -> bool:
    return any(dataset.kind == kind for dataset in defined())


def find(name: str) -> Dataset:
    for dataset in restorable():
        if dataset.name == name:
            return dataset
    raise Failure(f"{name} is not backed up. These are: {', '.join(dataset.name for dataset in defined())}")


def volume_of(server: Dataset) -> Dataset:
    assert server.volume
    return server.volume


def stacks() -> dict[str, str]:
    """With the `x-database` of each, or an empty text."""
    return dict(settings().get("stacks", {}))


def of_stack(stack: str) -> list[Dataset]:
    return [dataset for dataset in defined() if any(user[0] == stack for user in dataset.users)]


def for_each(datasets: Iterable[Dataset], step: Callable[[Dataset], str]) -> None:
    """Goes on after a failure, and reports all failures at the end."""
    failures = []
    for dataset in datasets:
        try:
            print(f"{dataset.name}: {printable(step(dataset))}", flush=True)
        except EXPECTED as error:
            failures.append(f"{dataset.name}: {printable(error)}")
    if failures:
        raise Failure("; ".join(failures))
