"""Has the later nodes of a roll start their new containers, so that their turns only switch, and each has the new scripts."""

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict

from ..builds import peers as build_peers
from ..errors import StepError
from ..roll import update_plan
from ..roll.update_plan import Update
from ..swarm import services
from .plan import Order

# Seconds for which a healthy container waits for those of the other nodes. They go on starting afterwards.
PATIENCE = 15


class EarlyStarts:
    def __init__(self, order: Order, node_names: list[str], plan: Callable[[str], Update]) -> None:
        """`plan` returns the service's update for a node."""
        self._order, self._plan = order, plan
        self._threads = [threading.Thread(target=self._ask, args=(name,), daemon=True) for name in node_names]

    def begin(self) -> None:
        for thread in self._threads:
            if not thread.ident:
                thread.start()

    def finish(self) -> None:
        self.begin()
        deadline = time.monotonic() + PATIENCE
        for thread in self._threads:
            thread.join(max(deadline - time.monotonic(), 0))

    def _ask(self, name: str) -> None:
        """Whatever keeps the node from starting it now, its own turn finds and reports."""
        with suppress(StepError):
            update = self._plan(name)
            if not any(update_plan.is_current(existing, update.wanted) for existing in services.pair(update.name)):
                build_peers.ask(name, {"verb": "start", "spec": update.wanted, "order": asdict(self._order)}, lambda _text: None)
