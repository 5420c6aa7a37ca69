"""What is backed up. The store derives the list from Git too, so no node can add to it or drop out of it."""

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cache

from .errors import EXPECTED, Failure, printable
from .system import Json, settings

KINDS = ("galera", "postgres", "volume", "folder")
SYSTEM_PATH = re.compile(r"/$|/(dev|etc|proc|run|sys|tmp|var/run|var/lib/docker)(/|$)|.*[.]sock$")
STACK_DATA = "/var/lib/windlass-stacks/data"


@dataclass
class Dataset:
    name: str
    # Each of them has all its data.
    nodes: list[str]
    # An absolute path, or the name of a Docker volume.
    source: str = ""
    is_shared: bool = False
    # The stacks and services that use it.
    users: list[tuple[str, str]] = field(default_factory=list)

    @property
    def kind(self) -> str:
        return self.name.partition("/")[0]

    @property
    def is_here(self) -> bool:
        return settings()["name"] in self.nodes


def _volume(mount: Json) -> Dataset | None:
    name = source = mount["source"]
    if mount["type"] == "shared":
        source = f"{settings()['shared_folder']}/{source}"
    elif len(mount["nodes"]) != 1 or SYSTEM_PATH.match(source):
        return None
    elif mount["type"] == "bind":
        name = mount["stack"] + source.removeprefix(f"{STACK_DATA}/{mount['stack']}")
    name = re.sub(r"[^\w.-]", "_", name.rstrip("/"))
    user = (mount["stack"], mount["service"])
    return Dataset(f"volume/{name}", mount["nodes"], mount["device"] or source, mount["type"] == "shared", [user])


def _of_stacks() -> Iterator[Dataset]:
    volumes: dict[tuple[str, str], Dataset] = {}
    servers: dict[str, Dataset] = {}
    dumped = set()
    for mount in settings()["mounts"]:
        if not (volume := _volume(mount)):
            continue
        place = (volume.source, "" if volume.is_shared else volume.nodes[0])
        if volumes.setdefault(place, volume) is not volume:
            volumes[place].users += volume.users
        name = f"postgres/{mount['stack']}_{mount['service']}"
        if re.match(r"/var/lib/postgresql(/|$)", mount["target"]) and not volume.is_shared and not _is_excluded(name):
            servers[name] = Dataset(name, volume.nodes, users=volume.users[:1])
            # Files that are copied from a running server cannot be restored.
            dumped.add(place)
    yield from servers.values()
    names = [volume.name for volume in volumes.values()]
    for place, volume in volumes.items():
        if names.count(volume.name) > 1:
            volume.name += f"@{place[1] or 'shared'}"
        if place not in dumped:
            yield volume


def _is_excluded(name: str) -> bool:
    return any(fnmatchcase(name, entry["pattern"]) for entry in settings()["excluded"])


@cache
def defined() -> list[Dataset]:
    found = [*(Dataset(f"galera/{node}", [node]) for node in settings()["galera"]), *_of_stacks()]
    found += [Dataset(f"folder/{it['node']}_{it['name']}", [it["node"]], it["path"]) for it in settings()["folders"]]
    found = [dataset for dataset in found if not _is_excluded(dataset.name)]
    seen: dict[str, Dataset] = {}
    for dataset in found:
        if seen.setdefault(dataset.name, dataset) is not dataset:
            raise Failure(f"{seen[dataset.name].source} and {dataset.source} would both be {dataset.name}; rename one")
    return found


def find(name: str) -> Dataset:
    for dataset in defined():
        if dataset.name == name:
            return dataset
    raise Failure(f"{name} is not backed up. These are: {', '.join(dataset.name for dataset in defined())}")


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
