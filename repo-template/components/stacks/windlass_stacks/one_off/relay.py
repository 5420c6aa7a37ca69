"""CONTAINER WORD...: `docker exec` for output that must arrive whole, however slowly it is read.

Docker discards what a process has printed but nobody has read two seconds after its end. So the relay holds the output
back only while the process runs, and then takes the rest into memory.
"""

import http.client
import json
import os
import queue
import subprocess
import sys
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import IO

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json

BLOCK = 64 * 1024
# Numbers of blocks. Docker and its pipes hold less than half of the first.
BUFFERED, MOST_BUFFERED = 64, 1024
# Seconds. Docker does not answer about a process while it waits for the rest of its output.
PATIENCE = 0.3

# The IDs of the processes that may be the one whose output is relayed.
Finder = Callable[[], list[int]]


def execute(container: str, words: Sequence[str]) -> int:
    return _call(["docker", "exec", "-i", container, *words], partial(_executed, container, list(words)))


def start(container: str) -> int:
    return _call(["docker", "start", "--attach", "--interactive", container], partial(_main_process, container))


def _inspect(path: str) -> Json:
    details: Json = json.load(docker.request("GET", f"{path}/json", timeout=PATIENCE))
    return details


def _main_process(container: str) -> list[int]:
    return [_inspect(f"/containers/{container}")["State"]["Pid"]]


def _executed(container: str, words: list[str]) -> list[int]:
    found = []
    for exec_id in _inspect(f"/containers/{container}")["ExecIDs"] or []:
        details = _inspect(f"/exec/{exec_id}")
        if (
            details["Running"]
            and [details["ProcessConfig"]["entrypoint"], *(details["ProcessConfig"]["arguments"] or [])] == words
        ):
            found.append(details["Pid"])
    return found


class _Channel:
    """Passes one output on."""

    def __init__(self, source: IO[bytes], target: int, find: Finder) -> None:
        self._source, self._target, self._find = source, target, find
        self._blocks: queue.SimpleQueue[bytes] = queue.SimpleQueue()
        self._room, self._size = threading.Semaphore(BUFFERED), BUFFERED
        self._processes: list[int] = []
        self._is_broken = False
        self.writer = threading.Thread(target=self._write, daemon=True)
        self.writer.start()
        threading.Thread(target=self._read, daemon=True).start()

    def _is_running(self) -> bool:
        """False if in doubt."""
        if not self._processes:
            with suppress(DockerError, OSError, http.client.HTTPException):
                self._processes = self._find()
        if not all(os.path.exists(f"/proc/{pid}") for pid in self._processes):
            self._processes = []
        return bool(self._processes)

    def _await_room(self) -> None:
        while not self._room.acquire(blocking=False):
            if self._size < MOST_BUFFERED and not self._is_running():
                self._size += BUFFERED
                self._room.release(BUFFERED)
            elif self._room.acquire(timeout=0.1):
                return

    def _read(self) -> None:
        with self._source:
            while not self._is_broken and (block := os.read(self._source.fileno(), BLOCK)):
                self._await_room()
                self._blocks.put(block)
        self._blocks.put(b"")

    def _write(self) -> None:
        for block in iter(self._blocks.get, b""):
            try:
                while block and not self._is_broken:
                    block = block[os.write(self._target, block) :]
            except OSError:
                # Closing the source tells Docker that nobody reads.
                self._is_broken = True
            self._room.release()


def _call(command: list[str], find: Finder) -> int:
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    try:
        channels = [_Channel(source, target, find) for source, target in ((process.stdout, 1), (process.stderr, 2)) if source]
        for channel in channels:
            channel.writer.join()
        status = process.wait()
    finally:
        process.kill()
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(execute(sys.argv[1], sys.argv[2:]))
