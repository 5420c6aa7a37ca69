"""Reports a stack's status from the resident process, because starting Python costs many times more than the check.

The request is the stack's name, perhaps after an option, and the reply an exit status, a space and a line.
Without a reply, the gate or health check runs `windlass-stacks status`, which reports the error.
"""

import socketserver
from contextlib import suppress
from pathlib import Path

from windlass_lib.docker import DockerError

from .. import lock
from ..definitions import load, node
from ..errors import StepError
from ..keep import alerts, saved
from ..swarm import records
from . import status

SOCKET = Path("/run/windlass-stacks.status")


def _answer(option: str, name: str) -> tuple[int, str]:
    match option:
        case "--unsaved":
            return alerts.judge(stack := load(name), alerts.live(stack))
        case "--saved":
            return alerts.judge(stack := load(name), alerts.waiting(stack))
        # When the component is removed, this process is all that is left of the program.
        case "--leave":
            try:
                return 0, saved.stop_and_save()
            except DockerError:
                return 0, ""
            except StepError as error:
                return 1, str(error)
    return status.judge(load(name), option == "--local", lock.is_held())


class _Handler(socketserver.StreamRequestHandler):
    timeout = 5

    def handle(self) -> None:
        node.cache_clear()
        records.swarm.cache_clear()
        with suppress(StepError, OSError):
            option, _, name = self.rfile.readline(256).decode(errors="replace").strip().rpartition(" ")
            code, line = _answer(option, name)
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
