"""The container of a stack's database, and a scratch container of the same image."""

import json
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from windlass_lib import docker
from windlass_lib.errors import Failure
from windlass_lib.process import attempt

from ..errors import HalfReplaced
from ..system import Json, process
from ..units import parse_time

SCRATCH = "windlass-backups-scratch"
SCRATCH_DATA = "/scratch/data"
# The user of the official images.
SERVER_ID = 999
# PostgreSQL needs a name for its user. The container ends with its input, so it cannot outlive this program.
IDLE = """
set -e
echo "windlass:x:$1::/scratch:/bin/sh" >>/etc/passwd
mkdir -p /scratch/data
chown "$1" /scratch /scratch/data
echo
read -r _ || true
"""
# Prints the first of these variables that has a value or a _FILE. So no password leaves the container.
SETTING = """
setting() {
    for name; do
        eval "value=\\${$name:-} file=\\${${name}_FILE:-}"
        [ -z "$value" ] || { printf %s "$value"; return; }
        [ -z "$file" ] || { cat "$file"; return; }
    done
    false
}
"""


@dataclass(frozen=True)
class Container:
    id: str
    # The server's data folder in it.
    data: str
    user: str = ""

    @cached_property
    def facts(self) -> Json:
        return dict(docker.call_patiently("GET", f"/containers/{self.id}/json"))

    @property
    def age(self) -> float:
        return time.time() - parse_time(self.facts["State"]["StartedAt"])

    def shell(self, script: str, *arguments: str) -> list[str]:
        options = ["--interactive", f"--user={self.user}", f"--env=WINDLASS_DATA={self.data}"]
        return ["docker", "exec", *options, self.id, "sh", "-c", SETTING + script, "sh", *arguments]

    def command_lines(self) -> Iterator[list[str]]:
        for path in Path(f"/proc/{self.facts['State']['Pid']}/root/proc").glob("[0-9]*/cmdline"):
            with suppress(OSError):
                yield path.read_text(errors="replace").split("\0")

    def is_initialising(self) -> bool:
        """The official and Bitnami's images first run a temporary server, whose accounts and data are incomplete."""
        scripts = [words[1] for words in self.command_lines() if len(words) > 1 and words[0].endswith("sh")]
        return any(script.endswith(("docker-entrypoint.sh", "/setup.sh")) for script in scripts)


def _labels(stack: str, service: str) -> list[str]:
    return [f"windlass.stack={stack}", f"windlass.service={service}"]


def running(stack: str, service: str, data: str) -> Container | None:
    found = docker.call_patiently("GET", "/containers/json", {"filters": json.dumps({"label": _labels(stack, service)})})
    return Container(found[0]["Id"], data) if found else None


def _discard_scratch() -> None:
    attempt("docker", "rm", "--force", "--volumes", SCRATCH)


@contextmanager
def scratch(image: str, environment: list[str], data: Path | None) -> Iterator[Container]:
    """Without a network. Its data folder is empty, or this folder of the node."""
    owner = f"{data.stat().st_uid}:{data.stat().st_gid}" if data else f"{SERVER_ID}:{SERVER_ID}"
    options = [f"--name={SCRATCH}", "--interactive", "--network=none", "--no-healthcheck", "--user=0", "--entrypoint=sh"]
    # If memory runs out, the live servers must survive.
    options += ["--oom-score-adj=1000", *(f"--env={entry}" for entry in environment)]
    options += [f"--volume={data}:{SCRATCH_DATA}"] if data else ["--env=WINDLASS_IS_EMPTY=1"]
    _discard_scratch()
    try:
        with process("docker", "run", *options, image, "-c", IDLE, "sh", owner, name="the scratch container") as (_, printed):
            if not printed.readline():
                raise EOFError("the scratch container has ended")
            yield Container(SCRATCH, SCRATCH_DATA, owner)
    finally:
        _discard_scratch()


@contextmanager
def in_place_of(stack: str, service: str) -> Iterator[None]:
    """Ends the scratch container if the stopped service returns. PostgreSQL's lock file does not work across containers."""
    has_returned = threading.Event()
    command = ["docker", "events", f"--since={time.time():f}", "--filter=event=create"]
    command += [f"--filter=label={label}" for label in _labels(stack, service)]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as events:

        def watch() -> None:
            if events.stdout and events.stdout.readline():
                has_returned.set()
                while events.poll() is None:
                    _discard_scratch()

        watcher = threading.Thread(target=watch)
        watcher.start()
        try:
            if running(stack, service, ""):
                raise Failure(f"{service} did not stop")
            yield
        finally:
            events.kill()
            watcher.join()
            if has_returned.is_set():
                raise HalfReplaced(f"{service} was started meanwhile, so the restore is incomplete")
