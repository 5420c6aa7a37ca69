"""Pulls images within the disk reserve, and remembers the failures from one attempt of a roll to the next."""

import base64
import hashlib
import http.client
import json
import os
import shutil
import socket
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from windlass_lib import docker
from windlass_lib.docker import DockerError
from windlass_lib.image_name import HUB, ImageName

from ..builds.work import IN_MEMORY, POLL, Report, workspace
from ..definitions import REBUILDING, is_rollback, node, registry_logins
from ..errors import RetryLater, StepError
from ..rendered import Login
from . import pull_plan
from .pull_plan import Cause, Failure

# In memory, because the disk may be full.
FAILURES = Path("/run/windlass-stacks.pulls")
# Seconds: the longest silence of a pull.
SILENCE = 300
# The release that is rolled back may have filled the disk.
ROLLBACK_RESERVE = 100 * pull_plan.MIB


@dataclass(frozen=True)
class Pull:
    """All that a node needs for a pull, also before its turn has brought it the release's settings."""

    image: str
    login: str
    reserve: int
    platform: str = ""


class PullError(StepError):
    def __init__(self, failure: Failure) -> None:
        super().__init__(str(failure))
        self.failure = failure


def login_for(image: str, logins: list[Login] | None = None) -> str:
    """Docker's header with the login for the image's registry, by default from this node's release."""
    host = ImageName.parse(image).registry
    for address, user, password in registry_logins() if logins is None else logins:
        if address == host or {address, host} <= HUB:
            login = {"serveraddress": host, "username": user, "password": password.removesuffix("\n")}
            return base64.urlsafe_b64encode(json.dumps(login).encode()).decode()
    return ""


def of(image: str, platform: str = "", logins: list[Login] | None = None) -> Pull:
    reserve = node().vars.build_reserve
    return Pull(image, login_for(image, logins), min(reserve, ROLLBACK_RESERVE) if is_rollback() else reserve, platform)


def is_present(image: str) -> bool:
    return bool(docker.inspect(f"/images/{ImageName.parse(image).stored}/json"))


def free_space() -> int:
    return shutil.disk_usage("/var/lib/docker").free


def run(pull: Pull, report: Report) -> str:
    """Returns the image's digest. A node pulls one image at a time, so that it knows which one exhausted the room."""
    name = ImageName.parse(pull.image)
    report(f"pulling {name.short}")
    with workspace(IN_MEMORY / "pull", report):
        if name.digest and is_present(pull.image):
            return name.digest
        room = free_space() - pull.reserve
        exhausted = _note("room", name.stored)
        if not pull_plan.is_worth_trying(room, _recall(exhausted)):
            raise _error(pull.image, Cause.NO_ROOM)
        try:
            with explained(pull.image):
                return _download(pull, report)
        except PullError as error:
            if error.failure.cause is Cause.NO_ROOM:
                exhausted.write_text(str(room))
            raise


def _download(pull: Pull, report: Report) -> str:
    query = {"fromImage": ImageName.parse(pull.image).stored, "platform": pull.platform}
    events = docker.request("POST", "/images/create", query, login=pull.login, timeout=SILENCE)
    # Docker can unpack much between two events, so the disk is watched apart from them.
    with events, socket.socket(fileno=os.dup(events.fileno())) as connection, ThreadPoolExecutor() as pool:
        digest = pool.submit(_follow, events)
        try:
            while not wait([digest], POLL).done:
                if free_space() < pull.reserve:
                    raise _error(pull.image, Cause.NO_ROOM)
                report("")
        finally:
            # Docker cancels the pull, and deletes its layers.
            connection.shutdown(socket.SHUT_RDWR)
        return digest.result()


def _follow(events: http.client.HTTPResponse) -> str:
    digest = ""
    for event in map(json.loads, events):
        if "error" in event:
            raise DockerError(event["error"], events.status)
        if event.get("status", "").startswith("Digest: "):
            digest = event["status"].removeprefix("Digest: ")
    return digest


@contextmanager
def explained(image: str) -> Iterator[None]:
    """Turns the errors of a request that needs the image's registry into a `PullError`."""
    try:
        yield
    except DockerError as error:
        # Docker does not answer while it waits for a registry.
        raise (error_of(image, str(error)) if error.code else _error(image, Cause.NETWORK, str(error))) from error
    except (OSError, http.client.HTTPException) as error:
        raise _error(image, Cause.NETWORK, str(error)) from error


def error_of(image: str, detail: str) -> PullError:
    version = int(docker.call("GET", "/version")["Version"].partition(".")[0])
    pulled = {ImageName.parse(name).registry for found in docker.find("images/json") for name in found["RepoDigests"] or []}
    return _error(image, pull_plan.cause_of(detail, version, ImageName.parse(image).registry in pulled | HUB), detail)


def _error(image: str, cause: Cause, detail: str = "") -> PullError:
    return PullError(Failure(ImageName.parse(image).tagged, node().name, cause, detail))


def verdict(failure: Failure, subject: str) -> StepError:
    """The error with which the roll waits or fails. Its message begins with `subject`."""
    began = _note("began", failure.node, failure.image, failure.cause)
    since = _recall(began) or time.monotonic()
    if not pull_plan.is_final(failure.cause, time.monotonic() - since, node().vars.image_wait, REBUILDING.exists()):
        began.write_text(str(since))
        return RetryLater(f"{subject} {failure}")
    # The owner's retry waits anew.
    began.unlink(missing_ok=True)
    return StepError(f"{subject} {failure}")


def _note(*key: str) -> Path:
    FAILURES.mkdir(exist_ok=True)
    return FAILURES / hashlib.sha256(" ".join(key).encode()).hexdigest()


def _recall(note: Path) -> float | None:
    with suppress(FileNotFoundError, ValueError):
        if time.time() - note.stat().st_mtime < pull_plan.FORGOTTEN:
            return float(note.read_text())
    return None
