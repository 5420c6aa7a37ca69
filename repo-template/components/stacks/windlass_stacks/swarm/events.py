"""Waits for Docker's events about this node's containers. Swarm has none for tasks, so every wait has a limit too."""

import http.client
import json
import threading
import time
from contextlib import suppress
from functools import cache

from windlass_lib import docker

from ..errors import StepError
from .spec import STACK

FILTERS = {"type": ["container"], "label": [STACK], "event": ["start", "die", "health_status"]}
RECONNECT = 1


def wait(seconds: float) -> bool:
    """Whether a container may have changed since the last call. Of several threads, only those that wait learn of it."""
    changed = _subscription()
    if not changed.wait(seconds):
        return False
    changed.clear()
    return True


@cache
def _subscription() -> threading.Event:
    changed = threading.Event()
    threading.Thread(target=_listen, args=(changed,), daemon=True).start()
    return changed


def _listen(changed: threading.Event) -> None:
    while True:
        with suppress(StepError, OSError, http.client.HTTPException):
            # With `since`, nothing is lost between Docker's response and its subscription.
            stream = docker.request("GET", "/events", {"filters": json.dumps(FILTERS), "since": int(time.time())}, timeout=None)
            changed.set()
            for _ in stream:
                changed.set()
        time.sleep(RECONNECT)
