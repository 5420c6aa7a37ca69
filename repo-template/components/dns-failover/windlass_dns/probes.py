"""The probes of the edges, the mesh, the databases, the shared folder and Swarm."""

import os
import re
import socket
import time
from collections.abc import Sequence
from contextlib import suppress
from itertools import cycle, islice
from pathlib import Path

from . import plan

# Seconds between two probes of an address, and for each step of a probe.
INTERVAL = 3
LONGEST_RESPONSE = 2048
# Each engine's port, and what makes it send a byte. PostgreSQL answers an SSLRequest.
GREETINGS = {"mariadb": (3306, b""), "postgresql": (5432, bytes.fromhex("0000000804d2162f"))}
PROXY_READINESS = Path("/run/windlass-db-proxy/readiness")
SWARM_SETTLED = Path("/run/windlass-stacks.settled")
# What follows a DNS query's ID: no flags and one question. What follows its name: type TXT, class IN.
QUERY_HEADER = bytes.fromhex("0000 0001 0000 0000 0000")
QUERY_TYPE = bytes.fromhex("0010 0001")
# The bytes of an answer between the question and the text: a pointer to the name, type, class, TTL and two lengths.
RECORD_HEADER = 13


def edge_answers(address: plan.Address) -> bool:
    """Whether the proxy closes an empty connection, which it does not log. The kernel alone would only accept it."""
    with suppress(OSError), socket.create_connection((address.probed, 80), timeout=INTERVAL) as connection:
        connection.shutdown(socket.SHUT_WR)
        with suppress(ConnectionResetError):
            connection.recv(1)
        return True
    return False


def challenge(address: str, text: str) -> str | None:
    """The start of the HTTP response; empty if the connection was refused or closed, and None if nothing came in time."""
    request = f"GET / HTTP/1.0\r\nHost: windlass.invalid\r\nUser-Agent: windlass\r\nWindlass-Challenge: {text}\r\n\r\n"
    response = b""
    try:
        with socket.create_connection((address, 80), timeout=INTERVAL) as connection:
            connection.sendall(request.encode())
            # A stranger's server may send slowly or without end.
            deadline = time.monotonic() + INTERVAL
            while len(response) < LONGEST_RESPONSE and time.monotonic() < deadline and (chunk := connection.recv(1024)):
                response += chunk
    except ConnectionError:
        pass
    except OSError:
        if not response:
            return None
    return response.decode("ascii", "replace")


def is_mounted(folder: str) -> bool:
    """Whether a shared file system answers. GlusterFS fails without a majority of its bricks, and may hang before that."""
    with suppress(OSError):
        os.statvfs(folder)
        return os.path.ismount(folder)
    return False


def swarm_has_settled() -> bool:
    """Whether Swarm will leave this node's containers alone. Each call is a query to its leader."""
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(INTERVAL / 2)
            connection.connect(str(SWARM_SETTLED))
            return connection.recv(3) == b"yes"
    # An earlier version of stacks does not listen.
    except (ConnectionRefusedError, FileNotFoundError):
        return True
    except OSError:
        return False


def database_greets(engine: str, proxy: str) -> bool:
    """Whether a member with a quorum answers. The proxy itself accepts every connection."""
    port, request = GREETINGS[engine]
    with suppress(OSError), socket.create_connection((proxy, port), timeout=INTERVAL) as connection:
        connection.sendall(request)
        return bool(connection.recv(1))
    return False


def is_reachable(address: str) -> bool:
    """Whether packets get there and back. A refusal shows that too."""
    with suppress(OSError):
        with suppress(ConnectionRefusedError):
            socket.create_connection((address, 80), timeout=INTERVAL).close()
        return True
    return False


def databases(engines: Sequence[str]) -> dict[str, bool]:
    """Whether this node's proxy has a usable member of each engine.

    The proxy's own checks tell, because MariaDB logs each greeting without a login, and may block its sender.
    """
    # An earlier db-proxy runs without this socket. A stopped one has no folder.
    if not engines or (PROXY_READINESS.parent.exists() and not PROXY_READINESS.exists()):
        return {}
    answer = ""
    with suppress(OSError), socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(INTERVAL)
        connection.connect(str(PROXY_READINESS))
        connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
        with connection.makefile() as lines:
            answer = lines.read()
    return {engine: bool(re.search(rf"\b{engine}=[1-9]", answer)) for engine in engines}


def text_record(servers: Sequence[str], name: str) -> str:
    """A TXT record of one string; empty if there is none, or after two failed attempts. Running dig would cost far more."""
    labels = b"".join(bytes([len(label)]) + label for label in f"{name}.".encode().split(b"."))
    for server in islice(cycle(servers), 2):
        query = os.urandom(2) + QUERY_HEADER + labels + QUERY_TYPE
        family = socket.AF_INET6 if ":" in server else socket.AF_INET
        with suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as connection:
            connection.settimeout(INTERVAL / 2)
            connection.connect((server, 53))
            connection.send(query)
            answer = connection.recv(512)
            if answer[:2] == query[:2]:
                start = len(query) + RECORD_HEADER
                has_record = any(answer[6:8]) and len(answer) >= start
                return answer[start : start + answer[start - 1]].decode("ascii", "replace") if has_record else ""
    return ""
