"""The store's connection to a node. It lasts for as long as data flows, and a node's messages cannot fill anything."""

import io
import os
import select
import subprocess
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from itertools import chain, islice
from typing import Any

from windlass_lib.errors import last_line

from ..errors import ProcessFailure, Stalled
from ..system import ETC, PROGRAM, settings

SSH_OPTIONS = (
    "BatchMode=yes",
    "IdentitiesOnly=yes",
    f"IdentityFile={ETC}/key",
    "StrictHostKeyChecking=yes",
    f"UserKnownHostsFile={ETC}/known_hosts",
    "UpdateHostKeys=no",
    "ConnectTimeout=20",
    "ServerAliveInterval=20",
    "User=windlass-backup",
)
# The exit statuses of a node that is not ready, and of SSH itself. A new or replaced node refuses the key at first.
UNAVAILABLE = (75, 255)
LONGEST_MESSAGE = 4096
PIECES_PER_WRITE = 32
EXIT_SECONDS = 3


class Connection(io.RawIOBase):
    """Sends while it is being read, so neither end waits for the other with a full pipe."""

    def __init__(self, child: "subprocess.Popen[bytes]", node: str, stall_seconds: float) -> None:
        assert child.stdin and child.stdout and child.stderr
        self._child, self._node, self._stall_seconds = child, node, stall_seconds
        self._input, self._output, self._errors = child.stdin, child.stdout, child.stderr
        self._queued: Iterator[str] = iter(())
        self._unsent = self._message = b""
        self._is_last = False
        os.set_blocking(self._input.fileno(), False)

    def send(self, pieces: Iterable[str], *, is_last: bool) -> None:
        self._queued, self._is_last = chain(self._queued, pieces), is_last

    def _has_unsent(self) -> bool:
        if self._input.closed:
            return False
        self._unsent = self._unsent or "".join(islice(self._queued, PIECES_PER_WRITE)).encode()
        if not self._unsent and self._is_last:
            self._input.close()
        return bool(self._unsent)

    def _write(self) -> None:
        try:
            self._unsent = self._unsent[os.write(self._input.fileno(), self._unsent) :]
        except BrokenPipeError:
            self._input.close()

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        """At the end of the data, raises the node's failure."""
        deadline = time.monotonic() + self._stall_seconds
        while sources := [pipe for pipe in (self._errors, self._output) if not pipe.closed]:
            if (left := deadline - time.monotonic()) <= 0:
                raise Stalled(self._stall_seconds)
            readable, writable, _ = select.select(sources, [self._input] if self._has_unsent() else [], [], left)
            if writable:
                self._write()
                deadline = time.monotonic() + self._stall_seconds
            for pipe in readable:
                if not (data := os.read(pipe.fileno(), len(buffer))):
                    pipe.close()
                elif pipe is self._errors:
                    self._message = (self._message + data)[-LONGEST_MESSAGE:]
                else:
                    buffer[: len(data)] = data
                    return len(data)
        if status := self._child.wait(self._stall_seconds):
            raise ProcessFailure(f"the pull from {self._node} failed: {last_line(self._message)}", status)
        return 0

    def close(self) -> None:
        for pipe in (self._input, self._output, self._errors):
            pipe.close()
        super().close()


def _command(node: str) -> list[str]:
    if node == settings()["name"]:
        return [PROGRAM, "serve"]
    address, port = settings("store")["nodes"][node]
    options = [f"-o{option}" for option in (*SSH_OPTIONS, f"HostKeyAlias={node}", f"Port={port}")]
    return ["ssh", "-T", "-F", "/dev/null", *options, address, "serve"]


@contextmanager
def connect(node: str, stall_seconds: float) -> Iterator[Connection]:
    child = subprocess.Popen(_command(node), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    try:
        with Connection(child, node, stall_seconds) as connection:
            yield connection
    finally:
        for stop in (child.terminate, child.kill):
            stop()
            with suppress(subprocess.TimeoutExpired):
                child.wait(EXIT_SECONDS)
