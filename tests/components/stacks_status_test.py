"""The status that the resident process reports to health checks."""

import socket
import tempfile
import threading
import time
from pathlib import Path
from unittest import mock

from stacks_fixture import Tables
from windlass_stacks import lock
from windlass_stacks.errors import StepError
from windlass_stacks.status import socket as status_socket, status


def query() -> bytes:
    deadline = time.monotonic() + 30
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(30)
        while client.connect_ex(str(status_socket.SOCKET)) and time.monotonic() < deadline:
            time.sleep(0.01)
        client.sendall(b"shop\n")
        return client.recv(4096)


class StatusSocket(Tables):
    def test_each_request_is_judged_anew_and_an_error_has_no_reply(self) -> None:
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "socket")
        # As a killed process leaves it.
        path.touch()
        results = [(0, "1.0"), StepError("no quorum"), (1, "1.0: web is not running")]
        self.enterContext(mock.patch.object(status_socket, "SOCKET", path))
        self.enterContext(mock.patch.object(lock, "is_held"))
        self.enterContext(mock.patch.object(status, "judge", side_effect=results))
        load = self.enterContext(mock.patch.object(status_socket, "load"))
        threading.Thread(target=status_socket.serve, daemon=True).start()
        self.assertEqual([query() for _ in results], [b"0 1.0\n", b"", b"1 1.0: web is not running\n"])
        load.assert_called_with("shop")
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)
