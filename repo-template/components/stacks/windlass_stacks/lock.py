"""One change at a time on a node: a roll and a restart would open each other's ports."""

import fcntl
from collections.abc import Iterator
from contextlib import contextmanager

LOCK = "/run/windlass-stacks.changing"


@contextmanager
def exclusive() -> Iterator[None]:
    with open(LOCK, "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def is_held() -> bool:
    with open(LOCK, "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
        return False
