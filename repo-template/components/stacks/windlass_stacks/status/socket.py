"""Reports a stack's status from the resident process, because starting Python costs many times more than the check.

The request is the stack's name, perhaps after `--local`, and the reply its exit status, a space and its status line.
Without a reply, the gate or health check runs `windlass-stacks status`, which reports the error.
"""

import socketserver
from contextlib import suppress
from pathlib import Path

from .. import lock
from ..definitions import load, node
from ..errors import StepError
from ..swarm import records
from . import status

SOCKET = Path("/run/windlass-stacks.status")


class _Handler(socketserver.StreamRequestHandler):
    timeout = 5

    def handle(self) -> None:
        node.cache_clear()
        records.swarm.cache_clear()
        with suppress(StepError, OSError):
            option, _, name = self.rfile.readline(256).decode(errors="replace").strip().rpartition(" ")
            code, line = status.judge(load(name), option == "--local", lock.is_held())
            self.wfile.write(f"{code} {line}\n".encode())


def serve() -> None:
    SOCKET.unlink(missing_ok=True)
    with socketserver.ThreadingUnixStreamServer(str(SOCKET), _Handler, bind_and_activate=False) as server:
        server.daemon_threads = True
        server.server_bind()
        SOCKET.chmod(0o600)
        server.server_activate()
        while True:
            server.handle_request()
