"""One change at a time on a node: a roll and a restart would open each other's ports."""

from contextlib import AbstractContextManager

from windlass_lib import locks

LOCK = "/run/windlass-stacks.changing"


def exclusive() -> AbstractContextManager[object]:
    return locks.on_file(LOCK)


def is_held() -> bool:
    return locks.is_held(LOCK)
