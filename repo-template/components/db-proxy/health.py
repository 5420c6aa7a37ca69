"""Answers the proxies' HTTP checks for this node's Galera member: 200 healthy, 404 draining, 503 unusable.

It keeps one connection to MariaDB. So a check starts no process, and still works when clients have used up
max_connections. SIGUSR1 begins the drain. SIGHUP loads this file again without closing the port.
"""

import contextlib
import os
import signal
import socket
import struct
import sys
import time
from pathlib import Path

LISTEN = Path("/etc/windlass/db-health/listen")
NOTICED = Path("/run/windlass-db-health/noticed")
MARIADB = "/run/mysqld/mysqld.sock"
USER = b"windlass-db-health"

# In seconds. Proxies check at least every 3 seconds; one that was silent for longer than PROXY_SILENCE is not waited for.
ANSWER_LIFETIME = 0.5
PROXY_SILENCE = 5.0
QUERY_TIMEOUT = 2.0

IP_FREEBIND = 15
DONOR, SYNCED = b"2", b"4"

# Of the MySQL protocol.
CLIENT_PROTOCOL_41, CLIENT_SECURE_CONNECTION, CLIENT_PLUGIN_AUTH = 0x200, 0x8000, 0x80000
LATIN1 = 8
COM_QUERY = b"\x03"
OK, EOF, ERROR = b"\x00", b"\xfe", b"\xff"


class Session:
    """As much of the MySQL protocol as a login by unix_socket and SHOW STATUS need. Every failure is an OSError."""

    def __init__(self) -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(QUERY_TIMEOUT)
        self.socket.connect(MARIADB)
        self.reader = self.socket.makefile("rb")
        self.receive()  # the greeting
        capabilities = CLIENT_PROTOCOL_41 | CLIENT_SECURE_CONNECTION | CLIENT_PLUGIN_AUTH
        # Then the largest packet, the character set and padding; the user; a password of length 0, and its method.
        self.send(1, struct.pack("<IIB23x", capabilities, 1 << 16, LATIN1) + USER + b"\0\0mysql_native_password\0")
        if not self.receive().startswith(OK):
            raise OSError("MariaDB asks for a password")
        self.send(0, COM_QUERY + b"SET SESSION wsrep_sync_wait = 0")
        self.receive()

    def send(self, sequence: int, payload: bytes) -> None:
        self.socket.sendall(len(payload).to_bytes(3, "little") + bytes([sequence]) + payload)

    def receive(self) -> bytes:
        header = self.reader.read(4)
        payload = self.reader.read(int.from_bytes(header[:3], "little"))
        if not payload:
            raise OSError("MariaDB closed the connection")
        if payload.startswith(ERROR):
            raise OSError(payload[3:].decode(errors="replace"))
        return payload

    def wsrep_status(self) -> dict[bytes, bytes]:
        self.send(0, COM_QUERY + b"SHOW GLOBAL STATUS LIKE 'wsrep%'")
        while not self.receive().startswith(EOF):  # the columns
            pass
        # A row is two texts, each after its length. That takes one byte for those that matter here.
        status = {}
        while not (row := self.receive()).startswith(EOF):
            status[row[1 : 1 + row[0]]] = row[2 + row[0] :]
        return status


class Member:
    """Whether the local MariaDB can take queries."""

    def __init__(self) -> None:
        self.session: Session | None = None
        self.problem: str | None = "not checked yet"
        self.valid_until = 0.0

    def is_healthy(self) -> bool:
        if time.monotonic() >= self.valid_until:
            problem = self.find_problem()
            if problem != self.problem:
                print(problem or "healthy", flush=True)
            self.problem = problem
            self.valid_until = time.monotonic() + ANSWER_LIFETIME
        return self.problem is None

    def find_problem(self) -> str | None:
        try:
            self.session = self.session or Session()
            status = self.session.wsrep_status()
        except OSError as error:
            self.session = None
            return f"MariaDB does not answer: {error}"
        if status.get(b"wsrep_cluster_status") != b"Primary":
            return "not in the Primary Component"
        if status.get(b"wsrep_local_state") not in (DONOR, SYNCED) or status.get(b"wsrep_ready") != b"ON":
            return "not synced"
        return None


def listen() -> socket.socket:
    """The socket that the process before a reload passed on, or a new one."""
    host, port = LISTEN.read_text().split()
    address = (host, int(port))
    if len(sys.argv) > 1:
        inherited = socket.socket(fileno=int(sys.argv[1]))
        if inherited.getsockname() == address:
            return inherited
        inherited.close()
    listener = socket.socket()
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    # The mesh may come up later.
    listener.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
    # A client that sends nothing does not hold up the others.
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 30)
    listener.bind(address)
    listener.listen()
    listener.set_inheritable(True)
    return listener


def serve(listener: socket.socket) -> None:
    member = Member()
    # When each proxy was last told to send connections here.
    invited: dict[str, float] = {}
    # Which proxies those were before this process started is not known.
    knows_proxies_at = time.monotonic() + PROXY_SILENCE
    # With this and MSG_MORE, one packet acknowledges the request, answers it and ends the connection.
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
    listener.settimeout(0.5)
    while True:
        # Both signals are blocked, so they stay pending until they are taken.
        draining = signal.SIGUSR1 in signal.sigpending()
        if signal.sigtimedwait([signal.SIGHUP], 0):
            os.execv(sys.executable, [sys.executable, "-I", __file__, str(listener.fileno())])
        now = time.monotonic()
        invited = {proxy: when for proxy, when in invited.items() if now - when < PROXY_SILENCE}
        if draining and not invited and now >= knows_proxies_at:
            NOTICED.touch()
        with contextlib.suppress(OSError):
            client, (proxy, _) = listener.accept()
            with client:
                client.settimeout(0.1)
                client.recv(4096)
                if not member.is_healthy():
                    status = b"503 Unusable"
                elif draining:
                    status = b"404 Draining"
                    invited.pop(proxy, None)
                else:
                    status = b"200 Healthy"
                    invited[proxy] = time.monotonic()
                client.sendall(b"HTTP/1.0 " + status + b"\r\nContent-Length: 0\r\n\r\n", socket.MSG_MORE)


if __name__ == "__main__":
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP, signal.SIGUSR1])
    serve(listen())
