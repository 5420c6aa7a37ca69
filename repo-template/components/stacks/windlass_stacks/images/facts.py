"""What an image declares: its volumes, its data folder and its user. The swarm remembers it for nodes that lack the image."""

import json
import posixpath
import tarfile
from dataclasses import asdict, dataclass, field

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json
from windlass_lib.image_name import ImageName

from ..builds import peers as build_peers
from ..storage import volume_plan
from ..swarm import records
from ..swarm.helpers import NO_PROGRAM
from ..swarm.spec import STACK, container_of
from . import images, prefetch

RECORD = "facts"
LARGEST_FILE = 1 << 20


@dataclass(frozen=True)
class Facts:
    volumes: list[str] = field(default_factory=list)
    # Its PGDATA.
    data: str = ""
    # UID:GID of the container's first process.
    owner: str = "0:0"


def _key(spec: Json) -> str:
    container = container_of(spec)
    return f"{ImageName.parse(container['Image']).digest or container['Image']} {container.get('User', '')}"


def recorded(spec: Json) -> Facts | None:
    """Also examines the image, if this node has it."""
    if text := records.get(RECORD, _key(spec)):
        return Facts(**json.loads(text))
    container = container_of(spec)
    name = ImageName.parse(container["Image"])
    is_pinned = name.digest or images.is_built(container["Image"])
    image = docker.inspect(f"/images/{name.stored}/json") if is_pinned else None
    if not image:
        return None
    config = image.get("Config") or {}
    facts = Facts(
        # `VOLUME ['/data']` is a common mistake, and gives a name that is no path.
        sorted({posixpath.normpath(path) for path in config.get("Volumes") or {} if path.startswith("/")}),
        next((entry.removeprefix("PGDATA=") for entry in config.get("Env") or [] if entry.startswith("PGDATA=")), ""),
        _owner(image["Id"], container.get("User") or config.get("User") or ""),
    )
    records.put(RECORD, _key(spec), json.dumps(asdict(facts)), spec["Labels"][STACK])
    return facts


def fetch(spec: Json, node_name: str) -> None:
    """For a service of that other node. Docker cannot inspect an image in a registry or on another node."""
    if recorded(spec):
        return
    image = container_of(spec)["Image"]
    if images.is_built(image) or prefetch.try_on(node_name, [image]):
        build_peers.ask(node_name, {"verb": "examine", "spec": spec}, lambda _text: None)
    else:
        with images.borrowed(image, node_name):
            recorded(spec)


def _owner(image_id: str, user: str) -> str:
    if not user:
        return Facts.owner
    body = {"Image": image_id, "Entrypoint": [NO_PROGRAM], "NetworkDisabled": True}
    container = docker.call("POST", "/containers/create", body=body)["Id"]
    try:
        return volume_plan.owner(user, _read(container, "/etc/passwd"), _read(container, "/etc/group"))
    finally:
        docker.remove_unused(f"/containers/{container}?v=1")


def _read(container: str, path: str, links_left: int = 3) -> str:
    try:
        response = docker.request("GET", f"/containers/{container}/archive", {"path": path})
    except DockerError as error:
        if error.code != 404:
            raise
        return ""
    with response, tarfile.open(fileobj=response, mode="r|") as archive:
        member = archive.next()
        if member and member.isfile() and (file := archive.extractfile(member)):
            return file.read(LARGEST_FILE).decode(errors="replace")
    if member and member.issym() and links_left:
        return _read(container, posixpath.join(posixpath.dirname(path), member.linkname), links_left - 1)
    return ""
