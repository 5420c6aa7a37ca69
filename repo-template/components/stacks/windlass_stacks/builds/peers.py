"""Connections between nodes: lines of JSON over TLS, with Swarm's certificates on both sides.

Only managers are admitted, and a manager is root on every node anyway.
"""

import json
import os
import socket
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from io import BufferedRWPair
from pathlib import Path
from typing import cast

from windlass_lib import docker
from windlass_lib.docker import Json

from ..errors import OutdatedPeer, RetryLater, StepError
from ..swarm.spec import NODE
from .work import Report

PORT = 2378
CERTIFICATES = Path("/var/lib/docker/swarm/certificates")
MANAGER = "swarm-manager"
# Seconds: for the connection, for the handshake, and the longest silence after it.
CONNECT, HANDSHAKE, SILENCE = 5, 30, 300


def addresses() -> dict[str, str]:
    """Of the managers that are up, by name."""
    ready = [member for member in docker.find("nodes") if member["Status"]["State"] == "ready" and member.get("ManagerStatus")]
    return {
        member["Description"]["Engine"].get("Labels", {}).get(NODE, ""): member["ManagerStatus"]["Addr"].rpartition(":")[0]
        for member in ready
    }


@contextmanager
def secured(connection: socket.socket, is_server: bool) -> Iterator[BufferedRWPair]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if is_server else ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_REQUIRED
    context.load_verify_locations(CERTIFICATES / "swarm-root-ca.crt")
    # Swarm adds headers to its key, which OpenSSL does not read.
    lines = (CERTIFICATES / "swarm-node.key").read_text().splitlines()
    with open(os.memfd_create("key"), "w") as key:
        print(*(line for line in lines if line and ":" not in line), sep="\n", file=key, flush=True)
        context.load_cert_chain(CERTIFICATES / "swarm-node.crt", f"/proc/self/fd/{key.fileno()}", password="")
    connection.settimeout(HANDSHAKE)
    # Otherwise a short message waits until the last one is acknowledged.
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    with context.wrap_socket(connection, server_side=is_server) as wrapped:
        subject = cast(Json, wrapped.getpeercert())["subject"]
        if not any(("organizationalUnitName", MANAGER) in part for part in subject):
            raise ConnectionRefusedError("the other side is no manager of this swarm")
        wrapped.settimeout(SILENCE)
        with wrapped.makefile("rwb") as stream:
            yield stream


def write(stream: BufferedRWPair, message: Json) -> None:
    stream.write(json.dumps(message).encode() + b"\n")
    stream.flush()


@contextmanager
def request(name: str, message: Json, report: Report) -> Iterator[tuple[Json, BufferedRWPair]]:
    """The node's result, and the stream with whatever follows it."""
    address = addresses().get(name)
    if not address:
        raise RetryLater(f"{name} is down")
    try:
        with socket.create_connection((address, PORT), CONNECT) as connection, secured(connection, is_server=False) as stream:
            # A node takes an unknown verb for a query about `images`, whose result names its architecture.
            write(stream, {"images": []} | message)
            result = _result(stream, report)
            if "architecture" in result and "images" not in message:
                raise OutdatedPeer(name)
            yield result, stream
    except OSError as error:
        raise RetryLater(f"the connection to port {PORT} of {name} failed: {error}") from error


def ask(name: str, message: Json, report: Report) -> Json:
    with request(name, message, report) as (result, _):
        return result


def _result(stream: BufferedRWPair, report: Report) -> Json:
    while (line := stream.readline()).endswith(b"\n"):
        match json.loads(line):
            case {"step": text}:
                report(text)
            case {"error": text, "output": output, "retry": retry}:
                raise (RetryLater if retry else StepError)(text, output)
            case {"result": result}:
                return dict(result)
    raise ConnectionResetError("it was closed early")
