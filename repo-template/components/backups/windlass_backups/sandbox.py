"""Runs `scratch` without privileges, without a network, and without sight of the other backups."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import store
from .chains import Chain
from .errors import Failure, last_line
from .scratch import BACKUP, WORK
from .system import CHUNK, PROGRAM, Json, lock, require_room, settings, workspace

UNIT = "windlass-backups-scratch"
PROPERTIES = (
    "DynamicUser=yes",
    "PrivateNetwork=yes",
    "PrivateDevices=yes",
    "PrivateIPC=yes",
    "ProtectHome=yes",
    "ProtectProc=invisible",
    "RestrictAddressFamilies=AF_UNIX",
    "RestrictNamespaces=yes",
    "CapabilityBoundingSet=",
    "TemporaryFileSystem=/mnt:ro /run:ro /srv:ro /var/lib:ro",
    "InaccessiblePaths=/dev/shm /tmp /var/tmp /etc/windlass -/media -/opt -/var/log -/var/backups",
    f"Environment=TZ=UTC TMPDIR={WORK}",
    "MemoryMax=60%",
    "TasksMax=512",
    "KillSignal=SIGKILL",
)


def _stop() -> None:
    subprocess.run(["systemctl", "stop", UNIT], capture_output=True, check=False)


@contextmanager
def restored(chain: Chain, request: Json) -> Iterator[tuple[Path, str]]:
    """The folder with the exported files, and the last line. By then no process of the sandbox is left."""
    with lock("scratch"):
        _stop()
        with workspace(store.root() / ".scratch") as folder, (folder / "log").open("w+b") as log:
            work = folder / "work"
            work.mkdir()
            work.chmod(0o777)
            properties = [*PROPERTIES, f"BindPaths={work}:{WORK}", f"BindReadOnlyPaths={chain.path}:{BACKUP / chain.path.name}"]
            properties.append(f"RuntimeMaxSec={settings('store')['timeout']}")
            command = ["systemd-run", "--quiet", "--pipe", "--wait", "--collect", f"--unit={UNIT}"]
            command += [*(f"--property={it}" for it in properties), PROGRAM, "scratch"]
            (work / "request.json").write_text(json.dumps(request))
            (work / "request.json").chmod(0o444)
            try:
                status = _supervise(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log), folder)
            finally:
                _stop()
            log.seek(0)
            line = last_line(log.read(CHUNK))
            if status:
                raise Failure(line if log.tell() else f"the scratch server was stopped; see `journalctl -u {UNIT}`")
            yield work / "out", line


def _supervise(child: "subprocess.Popen[bytes]", folder: Path) -> int:
    while True:
        try:
            return child.wait(0.5)
        except subprocess.TimeoutExpired:
            require_room(folder, settings("store")["reserve"])
