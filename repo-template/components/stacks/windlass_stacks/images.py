"""Pins tags to digests, pulls images, and keeps those that a rollback needs."""

import base64
import json
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from . import builds, docker, progress, records, retention
from .build_image import HUB
from .build_plan import PREFIX
from .definitions import Service, Stack, node, read, short_image
from .docker import DockerError, Json
from .errors import RetryLater

# Survives the loss of the swarm. `pins`: tag to digest. `history`: for each stack the image lists of its last releases.
STATE = Path("/var/lib/windlass-stacks/images.json")
# The longest silence of a pull.
PULL_TIMEOUT = 300


def _state() -> Json:
    try:
        state: Json = json.loads(STATE.read_text())
    except (FileNotFoundError, ValueError):
        return {"pins": {}, "history": {}}
    return state


def _save(state: Json) -> None:
    STATE.parent.mkdir(parents=True, exist_ok=True)
    temporary = STATE.with_suffix(".new")
    with temporary.open("w") as file:
        json.dump(state, file)
        file.flush()
        os.fsync(file.fileno())
    temporary.replace(STATE)


def login_for(image: str) -> str:
    first, slash, _ = image.partition("/")
    host = first if slash and ("." in first or ":" in first or first == "localhost") else "docker.io"
    for address, user, password in read("logins.json")["logins"]:
        if address == host or {address, host} <= HUB:
            login = {"serveraddress": host, "username": user, "password": password.removesuffix("\n")}
            return base64.urlsafe_b64encode(json.dumps(login).encode()).decode()
    return ""


def is_built(image: str) -> bool:
    """Such an image is in no registry, and has no digest: its tag stands for its sources."""
    return image.startswith(PREFIX)


def without_tag(reference: str) -> str:
    if is_built(reference):
        return reference
    name, _, digest = reference.partition("@")
    if ":" in name.rsplit("/", 1)[-1]:
        name = name.rpartition(":")[0]
    return f"{name}@{digest}"


def registry_digest(image: str) -> str:
    """What the tag means at this moment."""
    return str(docker.call("GET", f"/distribution/{image}/json", login=login_for(image))["Descriptor"]["digest"])


def _pull(reference: str, platform: str = "") -> str:
    progress.step(f"pulling {short_image(reference)}")
    digest = ""
    query = {"fromImage": without_tag(reference) if "@" in reference else reference, "platform": platform}
    for line in docker.request("POST", "/images/create", query, login=login_for(reference), timeout=PULL_TIMEOUT):
        progress.heartbeat()
        event = json.loads(line)
        if "error" in event:
            raise DockerError(event["error"])
        if event.get("status", "").startswith("Digest: "):
            digest = event["status"].removeprefix("Digest: ")
    return digest


def _pull_patiently(reference: str) -> None:
    """The image is known to exist, and in a later turn a failed pull takes the whole roll back."""
    for _ in range(2):
        with suppress(DockerError, OSError):
            _pull(reference)
            return
        time.sleep(5)
    _pull(reference)


def resolve(service: Service) -> str:
    """The image with the digest that its tag had at its first use; pulled, if the service may run here."""
    image: str = service.compose["image"]
    if is_built(image):
        if service.may_run_here:
            builds.provide_here(service)
        return image
    state = _state()
    recorded = image.partition("@")[2] or records.get("image", image)
    digest = recorded or state["pins"].get(image)
    try:
        if not digest:
            digest = (_pull(image) if service.may_run_here else "") or registry_digest(image)
        reference = f"{image.partition('@')[0]}@{digest}"
        if service.may_run_here and not docker.inspect(f"/images/{without_tag(reference)}/json"):
            _pull_patiently(reference)
    except (DockerError, OSError) as error:
        advice = " (push it, or correct its name)" if isinstance(error, DockerError) and error.code == 404 else ""
        raise RetryLater(f"{service.stack}: the image {image} cannot be pulled{advice}: {error}") from error
    if not recorded:
        records.put("image", image, digest, service.stack)
    if state["pins"].get(image) != digest:
        state["pins"][image] = digest
        _save(state)
    return reference


@contextmanager
def borrowed(reference: str, node_name: str) -> Iterator[None]:
    """Has the image that the other node would pull, and frees the disk afterwards."""
    architecture = docker.architecture(node_name).replace("armv7l", "arm")
    try:
        _pull(reference, "" if architecture in ("", os.uname().machine) else f"linux/{architecture}")
    except (DockerError, OSError) as error:
        raise RetryLater(f"the image {reference.partition('@')[0]} cannot be pulled: {error}") from error
    try:
        yield
    finally:
        docker.remove_unused(f"/images/{without_tag(reference)}")


def was_deployed(service: Service, releases: int | None = 1) -> bool:
    """Whether its stack had this image in so many of its last releases; with None, in any that is kept."""
    return any(service.compose["image"] in release for release in _state()["history"].get(service.stack, [])[:releases])


def retain(stacks: list[Stack], is_rollback: bool) -> None:
    """Notes what runs now, and removes our images that no recent release uses."""
    state = _state()
    state["history"] = retention.next_history(state["history"], stacks, node()["vars"]["keep"], is_rollback)
    for image in retention.unused_images(state["pins"], state["history"], is_rollback):
        if _remove(image, state["pins"][image]):
            del state["pins"][image]
    _save(state)
    tags = [tag for found in docker.find("images/json", reference=f"{PREFIX}*") for tag in found["RepoTags"] or []]
    for image in retention.unused_images({tag: tag for tag in tags if is_built(tag)}, state["history"], is_rollback):
        docker.remove_unused(f"/images/{image}")


def remove_unpinned(image: str) -> None:
    """Unless a kept release has the same image, under whichever tag."""
    found = docker.inspect(f"/images/{image}/json")
    digests = {name.partition("@")[2] for name in (found or {}).get("RepoDigests") or []}
    if found and digests.isdisjoint(_state()["pins"].values()):
        docker.remove_unused(f"/images/{image}")


def _remove(image: str, digest: str) -> bool:
    names = [image.partition("@")[0], without_tag(f"{image.partition('@')[0]}@{digest}")]
    results = [docker.remove_unused(f"/images/{name}") for name in names[1 if "@" in image else 0 :]]
    return all(results)
