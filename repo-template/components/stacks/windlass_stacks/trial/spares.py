"""Notes the containers that stay on standby beyond one step of a roll, and has them removed if no worker does."""

import time
from contextlib import suppress
from pathlib import Path

from windlass_lib.process import attempt

# An empty file for each service, which windlass-trial touches whenever the worker looks.
FOLDER = Path("/var/lib/windlass-stacks/spares")
# The agent's rollback timer, which is armed until the node's turn is confirmed.
TRANSIENT_UNITS, ROLLBACK_TIMERS = Path("/run/systemd/transient"), "windlass-deadman-*.timer"
# Seconds.
LIFETIME, RECHECK = 600, 60


def keep(name: str) -> None:
    FOLDER.mkdir(parents=True, exist_ok=True)
    (FOLDER / name).touch()


def forget(name: str) -> None:
    (FOLDER / name).unlink(missing_ok=True)


def kept() -> list[str]:
    return sorted(path.name for path in FOLDER.glob("*"))


def expired() -> list[str]:
    """A reboot has ended the roll on this node too."""
    if any(TRANSIENT_UNITS.glob(ROLLBACK_TIMERS)):
        return []
    oldest = time.time() - min(LIFETIME, time.clock_gettime(time.CLOCK_BOOTTIME))
    return [name for name in kept() if (FOLDER / name).stat().st_mtime < oldest]


def follow() -> None:
    """The first check is late, so that the rollback after a reboot still finds the old container."""
    while True:
        time.sleep(RECHECK)
        with suppress(OSError):
            if expired():
                # This process may be older than the files.
                attempt("windlass-stacks", "end-trials", "--expired")
