"""Decides which data a service would no longer find after an update. No I/O.

It compares Swarm's specifications, which describe what is deployed, whichever release deployed it.
"""

import posixpath
import re
from dataclasses import dataclass, field
from enum import Enum, auto

from windlass_lib.docker import Json
from windlass_lib.image_name import ImageName

from ..definitions import ENGINE_FOLDERS, SYSTEM_PATH
from ..swarm.spec import DATA, KIND, NODE, SERVICE, STACK, command_of, container_of, environment_of, is_stopped

DEFAULT_DATA = {"postgres": "/var/lib/postgresql/data", "mariadb": "/var/lib/mysql", "mysql": "/var/lib/mysql"}
DEFAULT_DATA |= {"mongo": "/data/db", "redis": "/data"}
DATA_OPTION = re.compile(r"(?:^|\s)(?:--datadir|--dbpath|--dir|-D|data_directory)[= ](/[^\s'\";]+)")
# Images declare these to keep them out of the container's layer, not to keep them.
SCRATCH = re.compile(r"/(tmp|run|var/(tmp|run|cache|log))(/|$)|.*/(tmp|temp|cache|logs?)$")


class Medium(Enum):
    VOLUME = auto()
    FOLDER = auto()
    SHARE = auto()


@dataclass(frozen=True)
class Place:
    """Where files outlast their container. `path` begins with the name of the volume or share."""

    medium: Medium
    path: str


@dataclass(frozen=True)
class Layout:
    """A service's storage."""

    spec: Json
    # Of a well-known server, as the definition has them.
    engine: str = ""
    known_data: str = ""
    # Of the image: its VOLUMEs and its PGDATA.
    declared: list[str] = field(default_factory=list)
    image_data: str = ""

    @property
    def mounts(self) -> dict[str, Json]:
        return {mount["Target"]: mount for mount in container_of(self.spec).get("Mounts", [])}

    @property
    def data(self) -> str:
        """The data folder of a database."""
        option = DATA_OPTION.search(command_of(self.spec))
        if option and self.engine:
            return posixpath.normpath(option[1])
        # Other services get PGDATA too, through a common `env_file`.
        is_postgres = self.engine == "postgres" or self.image_data
        if is_postgres and (folder := environment_of(self.spec).get("PGDATA")):
            return posixpath.normpath(folder)
        # The image knows its default better than its tag tells.
        if self.image_data and self.known_data in ("", *ENGINE_FOLDERS):
            return posixpath.normpath(self.image_data)
        default = DEFAULT_DATA.get(self.engine, "")
        return self.known_data or (default if self.locate(default) else "")

    def target_of(self, path: str) -> str:
        return max((target for target in (*self.mounts, *self.declared) if is_within(path, target)), key=len, default="")

    def locate(self, path: str) -> Place | None:
        target = self.target_of(path)
        place = place_of(self.mounts[target]) if target in self.mounts else None
        return Place(place.medium, place.path + path.removeprefix(target)) if place else None

    def is_read_only(self, path: str) -> bool:
        return bool(self.mounts.get(self.target_of(path), {}).get("ReadOnly"))

    def is_shared(self, path: str) -> bool:
        return str(self.mounts.get(self.target_of(path), {}).get("Source")).startswith("shared.")


@dataclass(frozen=True)
class Detached:
    """The data that was at `path` is in `before`, and the service would get `after`."""

    path: str
    before: Place
    after: Place | None


def known_data(spec: Json, successor: Json, engine: str) -> str:
    """Earlier releases set no label. Their server has its successor's folder, unless something may have moved that."""
    folder = str(successor["Labels"].get(DATA, ""))

    def settings(side: Json) -> tuple[object, ...]:
        container = container_of(side)
        files = [file[f"{kind}Name"] for kind in ("Config", "Secret") for file in container.get(f"{kind}s", [])]
        repository = ImageName.parse(container["Image"]).repository
        return repository, command_of(side), files, [text for text in environment_of(side).values() if text.startswith(folder)]

    if DATA in spec["Labels"] or not folder:
        return str(spec["Labels"].get(DATA, ""))
    default = DEFAULT_DATA.get(engine, "")
    # PostgreSQL's folder can follow the version, which the image's PGDATA tells.
    has_other_image = container_of(spec)["Image"] != container_of(successor)["Image"]
    may_differ = settings(spec) != settings(successor) or (has_other_image and folder.endswith("/docker"))
    return default if may_differ and Layout(spec).locate(default) else folder


def is_within(path: str, folder: str) -> bool:
    return f"{path}/".startswith(f"{folder}/")


def place_of(mount: Json) -> Place | None:
    source = mount.get("Source", "")
    options = mount.get("VolumeOptions", {}).get("DriverConfig", {}).get("Options") or {}
    if not source or options.get("type") == "tmpfs":
        return None
    if mount["Type"] == "bind":
        return None if SYSTEM_PATH.match(source) else Place(Medium.FOLDER, source)
    if "device" not in options:
        return Place(Medium.VOLUME, source)
    flags, device = options.get("o", "").split(","), options["device"].rstrip("/")
    if {"bind", "rbind"} & {*flags}:
        return Place(Medium.FOLDER, device)
    # The other flags do not choose the data, and may hold a password.
    return Place(Medium.SHARE, "".join(flag.removeprefix("addr=") for flag in flags if flag.startswith("addr=")) + device)


def written(spec: Json) -> dict[str, Place]:
    """The lasting storage that the service can write to, by its path in the container."""
    mounts = container_of(spec).get("Mounts", [])
    return {mount["Target"]: place for mount in mounts if not mount.get("ReadOnly") and (place := place_of(mount))}


def detached(old: Layout, new: Layout) -> list[Detached]:
    # A new mount can hide a part of an old one. Read-only files do so on purpose.
    hiding = [target for target in new.mounts if not new.is_read_only(target) and not SCRATCH.match(target)]
    paths = {path: path for path in (*written(old.spec), *hiding, *new.declared)}
    if new.data and old.locate(old.data):
        # The mount may move, if the data folder moves with it.
        paths = {path: path for path in paths if path != old.target_of(old.data)} | {old.data: new.data}
    elif old.data and old.target_of(old.data) in old.declared:
        # A mount above the image's volume never had the data. `unsaved` names the volume.
        paths = {path: path for path in paths if path != posixpath.dirname(old.target_of(old.data))}
    found = []
    for path, new_path in sorted(paths.items()):
        before, after = old.locate(path), new.locate(new_path)
        if not before or old.is_read_only(path) or _is_move(old, new, path):
            continue
        if before != after or (leaves_node(old.spec, new.spec) and before.medium is not Medium.SHARE and not old.is_shared(path)):
            found.append(Detached(path, before, after))
    return found


def _is_move(old: Layout, new: Layout, path: str) -> bool:
    """Between a node and the shared folder. `volume_plan` guards that, and `moved` allows it."""
    target = old.target_of(path)
    places = [written(side.spec).get(target) for side in (old, new)]
    are_local = all(place and place.medium is not Medium.SHARE for place in places)
    return are_local and name_of(old.spec) == name_of(new.spec) and old.is_shared(target) != new.is_shared(target)


def leaves_node(old: Json, new: Json) -> bool:
    """Under another name, by which `volume_plan` does not know it."""
    nodes = {side["Labels"].get(NODE) for side in (old, new)}
    return name_of(old) != name_of(new) and len(nodes - {None}) > 1


def unmounted(layout: Layout, siblings: list[Json]) -> list[str]:
    """The image's volumes that may hold data. Swarm gives each container new ones. `siblings` are of the same stack."""
    if layout.spec["Labels"].get(KIND) in ("job", "scheduled"):
        return []
    paths = [path for path in layout.declared if path not in layout.mounts and not SCRATCH.match(path)]
    # WordPress fills its volume from the image at each start.
    paths = [path for path in paths if not layout.locate(f"{path}/wp-content/uploads")]
    if layout.engine == "redis" and not written(layout.spec):
        return []
    if layout.data:
        holding = [path for path in paths if path == layout.target_of(layout.data) or is_within(path, layout.data)]
        # An unknown image may have an application beside its database.
        paths = [path for path in paths if path in holding or not (layout.known_data or path in ENGINE_FOLDERS)]
    if layout.engine:
        return paths
    # A worker runs another command of the application's image, and leaves the data to the application.
    others = [
        other for other in siblings if _image(other) == _image(layout.spec) and command_of(other) != command_of(layout.spec)
    ]
    owned = {target for other in others if command_of(layout.spec) for target in Layout(other).mounts}
    return [path for path in paths if path not in owned]


def unsaved(old: Layout, new: Layout, siblings: list[Json]) -> list[str]:
    """The unmounted volumes whose data the owner now means to keep, but which the new storage does not have."""
    disposable = {*new.mounts.keys() - written(new.spec).keys(), *unmounted(new, [])}
    found = {path for path in unmounted(old, siblings) if path not in disposable}
    unnamed = [target for target, mount in old.mounts.items() if mount["Type"] == "volume" and not mount.get("Source")]
    found |= {target for target in unnamed if new.locate(target)}
    # Also where the image declares no volume, and for a cache that becomes a database.
    if old.data and old.target_of(old.data) not in old.mounts and new.locate(new.data):
        found.add(old.target_of(old.data) or old.data)
    has_container = not is_stopped(old.spec) and old.spec["Labels"].get(KIND) != "scheduled"
    return sorted(found) if has_container else []


def name_of(spec: Json) -> tuple[str, str]:
    return spec["Labels"][STACK], spec["Labels"][SERVICE]


def _image(spec: Json) -> str:
    return ImageName.parse(container_of(spec)["Image"]).base


def successions(deployed: list[Json], wanted: list[Json], defined: set[tuple[str, str]]) -> list[tuple[Json, Json]]:
    """Pairs each deployed service with the one that continues it. A service that is only removed has none."""
    by_name = {name_of(spec): spec for spec in wanted}
    deployed_names, stacks = {name_of(spec) for spec in deployed}, {stack for stack, _ in defined}
    added = [spec for name, spec in by_name.items() if name not in deployed_names and spec["Labels"][KIND] != "job"]
    pairs = []
    for old in deployed:
        if old["Labels"].get(KIND) == "job":
            continue
        name = name_of(old)
        if new := by_name.get(name) if name in defined else _renamed(old, added, name[0] in stacks):
            pairs.append((old, new))
    return pairs


def _renamed(old: Json, added: list[Json], stack_stays: bool) -> Json | None:
    def likeness(new: Json) -> tuple[int, ...]:
        same_stack, same_service = (left == right for left, right in zip(name_of(old), name_of(new), strict=True))
        same_storage = len({*written(old).values()} & {*written(new).values()})
        same_image, same_paths = _image(old) == _image(new), len(written(old).keys() & written(new).keys())
        is_near = same_stack or same_service or not stack_stays
        if same_storage or (is_near and same_image) or (same_paths and (same_stack or same_service)):
            return same_image, same_storage, same_service, same_paths
        return ()

    return max(filter(likeness, added), key=likeness, default=None)
