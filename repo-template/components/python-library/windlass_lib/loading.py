"""Lets a program that a timer may start during a roll load the modules of one release."""

# This module is loaded before the lock is held, so it imports nothing else of the library.
import fcntl
import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress

# The agent locks its folder while it replaces a release's files, one folder after the other.
AGENT_FOLDER = "/var/lib/windlass"


@contextmanager
def one_release() -> Iterator[None]:
    """Put it only around imports, because a roll waits for its end."""
    with ExitStack() as held:
        # Only root can open the folder, and a sandbox may lack it.
        with suppress(OSError):
            folder = os.open(AGENT_FOLDER, os.O_RDONLY)
            held.callback(os.close, folder)
            fcntl.flock(folder, fcntl.LOCK_SH)
        yield
