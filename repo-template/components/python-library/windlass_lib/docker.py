"""Docker's Engine API. Unlike `docker stack deploy` it is the same on Debian 12 and 13, and drops no key."""

import http.client
import json
import socket
from collections.abc import Mapping
from contextlib import closing
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from .errors import Failure

Json = dict[str, Any]
SOCKET = "/run/docker.sock"
PID_FILE = Path("/run/docker.pid")
# That of Debian 13. Later versions drop fields, and Docker 29 still answers in this one.
NEWEST_API = (1, 45)


class DockerError(Failure):
    """`code` is the HTTP status, or 0 if Docker did not answer."""

    def __init__(self, message: str, code: int = 0) -> None:
        super().__init__(f"Docker: {message}")
        self.code = code


class _Connection(http.client.HTTPConnection):
    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(SOCKET)


def _is_running() -> bool:
    return PID_FILE.exists() and Path("/proc", PID_FILE.read_text().strip() or "0").exists()


@cache
def _version_prefix(timeout: float | None) -> str:
    """Without a version in the path, the daemon uses its own."""
    with closing(_Connection("docker", timeout=timeout)) as connection:
        connection.request("HEAD", "/_ping")
        own = connection.getresponse().getheader("Api-Version", "0")
    return "/v{}.{}".format(*NEWEST_API) if tuple(map(int, own.split("."))) > NEWEST_API else ""


def request(
    method: str,
    path: str,
    query: Mapping[str, object] | None = None,
    body: Json | None = None,
    login: str = "",
    timeout: float | None = 30,
    may_start: bool = False,
) -> http.client.HTTPResponse:
    target = f"{path}?{urlencode(query)}" if query else path
    headers = {"Content-Type": "application/json"}
    if login:
        headers["X-Registry-Auth"] = login
    connection = _Connection("docker", timeout=timeout)
    try:
        # The socket belongs to systemd, which would start a stopped Docker, or keep us waiting for one that has crashed.
        if not may_start and not _is_running():
            raise ConnectionRefusedError("it is not running")
        connection.request(method, _version_prefix(timeout) + target, json.dumps(body) if body else None, headers)
        response = connection.getresponse()
        if response.status < 400:
            return response
        text = response.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        raise DockerError(f"no answer at {SOCKET}: {error}") from error
    message = json.loads(text)["message"] if text.startswith("{") else text
    raise DockerError(message.split("desc = ")[-1].strip(), response.status)


def call(method: str, path: str, query: Mapping[str, object] | None = None, body: Json | None = None, login: str = "") -> Json:
    answer: Json = json.loads(request(method, path, query, body, login).read() or "{}")
    return answer


def call_patiently(
    method: str, path: str, query: Mapping[str, object] | None = None, body: Json | None = None, timeout: float | None = None
) -> Any:
    """Docker's answer. Like the command `docker`, it starts the daemon and waits for it, as a timer must after a boot."""
    try:
        return json.load(request(method, path, query, body, timeout=timeout, may_start=True))
    except (OSError, http.client.HTTPException) as error:
        raise DockerError(f"no answer at {SOCKET}: {error}") from error


def root_folder(timeout: float | None = None) -> Path:
    """Where Docker keeps its images and volumes."""
    return Path(call_patiently("GET", "/info", timeout=timeout)["DockerRootDir"])


def find(kind: str, **filters: str) -> list[Json]:
    query = {"filters": json.dumps({name: [value] for name, value in filters.items()})}
    found: list[Json] = json.load(request("GET", f"/{kind}", query))
    return found


def inspect(path: str) -> Json | None:
    try:
        return call("GET", path)
    except DockerError as error:
        if error.code != 404:
            raise
        return None


def architecture(node_name: str) -> str:
    """As `uname -m` prints it."""
    members = find("nodes", label=f"windlass.node={node_name}")
    return str(members[0]["Description"]["Platform"]["Architecture"]) if members else ""


def remove_unused(path: str) -> bool:
    """Returns whether it is gone: Docker refuses to remove what is in use."""
    try:
        request("DELETE", path).read()
    except DockerError as error:
        return error.code == 404
    return True
