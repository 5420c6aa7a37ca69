"""Usage: windlass-galera COMMAND. Windlass and systemd call it; `windlass run galera` lists the tasks."""

import json
import os
import signal
import subprocess
import sys
from contextlib import AbstractContextManager
from pathlib import Path

from windlass_lib import locks
from windlass_lib.errors import Failure

from . import convert, defaults, defaults_plan, engines, kept, zones
from .convert_plan import Request
from .server import UNREPLICATED, Server, configured_options, private_server

CLUSTER = Server()
MEMBER = Server(session=UNREPLICATED)
NOT_HERE = 75
# An Aria table without rows.
EMPTY_TABLE_BYTES = 8192


def _data() -> Path:
    """The data directory by the option files. datadir.sh stops all membership steps if the unit names another."""
    named = [option for option in configured_options() if defaults_plan.setting(option) in ("data", "datad", "datadi", "datadir")]
    return Path(named[-1].partition("=")[2] if named else "/var/lib/mysql")


def _members() -> list[str]:
    return list(json.loads(Path("/etc/windlass/galera/members.json").read_text()))


def _alone(job: str) -> AbstractContextManager[object]:
    return locks.on_file(f"/run/windlass-galera-{job}.lock", busy=f"`{job}` is already running on this node")


def _before_stop(has_data: bool, step: str) -> None:
    engines.before_stop(step, has_data, was_member=defaults.STATE.exists())
    defaults.before_stop(MEMBER, has_data, is_joining=step == "join")


def _before_start(data: Path) -> None:
    engines.OUTDATED.unlink(missing_ok=True)
    defaults.before_start(MEMBER, kept.has_data(data))
    kept.before_start(data)
    # MariaDB does not start with a named zone that its tables lack.
    names = data / "mysql/time_zone_name.MAD"
    is_needed = defaults_plan.is_named(defaults_plan.zone_of(configured_options()))
    if is_needed and names.exists() and names.stat().st_size <= EMPTY_TABLE_BYTES:
        with private_server("--default-time-zone=SYSTEM") as server:
            zones.load(server)


def _after_start() -> None:
    kept.TRANSFERRING.unlink(missing_ok=True)
    try:
        with _alone("zones"):
            zones.load(MEMBER)
    finally:
        defaults.follow(MEMBER, _members())
        engines.follow(MEMBER, CLUSTER)
        defaults.warn(MEMBER)


def _run(arguments: list[str]) -> int:
    match arguments:
        case ["before-stop", data, step]:
            _before_stop(kept.has_data(Path(data)), step)
        case ["before-start"]:
            _before_start(_data())
        case ["after-start"]:
            _after_start()
        case ["needs-restart"]:
            return 0 if engines.OUTDATED.exists() or defaults.needs_restart(MEMBER) else 1
        case ["record"]:
            # The first member may not have been ready for writes at its start.
            engines.mark(CLUSTER)
            defaults.record(CLUSTER)
        case ["warn"]:
            defaults.warn(MEMBER)
        case ["zones"]:
            with _alone("zones"):
                zones.load(MEMBER)
        case ["preview-convert" | "convert" as command, what, source, merge, key]:
            stage = convert.convert if command == "convert" else convert.preview
            with _alone("convert"):
                stage(CLUSTER, len(_members()), Request(what, source, merge == "true", key))
        case ["erase-preview"]:
            print(kept.preview(_data()))
        case ["keep", data, donor_state]:
            kept.keep(Path(data), donor_state, [Path(os.fsdecode(path)) for path in sys.stdin.buffer.read().split(b"\0")[:-1]])
        case ["kept"]:
            print(kept.summary())
        case ["salvage" | "delete-kept", copy, *_] if not kept.has(copy):
            print(f"This node has no copy {copy}".strip() + ".", file=sys.stderr)
            return NOT_HERE
        case ["salvage", copy, what]:
            with _alone("salvage"):
                kept.salvage(CLUSTER, what, copy)
        case ["delete-kept", copy] if copy:
            with _alone("salvage"):
                kept.delete(copy)
        case _:
            raise Failure(__doc__)
    return 0


def _stop(number: int, _frame: object) -> None:
    """Unwinds, so that an interrupted conversion makes its table writable again. Further signals must not disturb that."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    sys.exit(128 + number)


def main(arguments: list[str]) -> int:
    os.umask(0o022)
    signal.signal(signal.SIGTERM, _stop)
    signal.signal(signal.SIGHUP, _stop)
    try:
        return _run(arguments)
    except (Failure, OSError, subprocess.CalledProcessError) as failure:
        print(f"error: {failure}", file=sys.stderr)
        return 1
