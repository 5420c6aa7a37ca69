"""Keeps a second container from taking the memory of those that serve."""

import re
from contextlib import suppress
from pathlib import Path

from . import handover_plan, processes
from .definitions import Service, node
from .docker import Json
from .errors import StepError


class NoRoom(StepError):
    def __init__(self, service: Service, reason: str) -> None:
        self.summary = f"{service} cannot start beside its old container: {reason}"
        super().__init__(
            f"{self.summary}. The old container keeps serving. Make room, or accept a short outage with "
            "`deploy: { update_config: { order: stop-first } }`"
        )


def _bytes(listing: str, keys: str) -> int:
    return 1024 * sum(map(int, re.findall(rf"^(?:{keys}): +(\d+) kB", listing, re.MULTILINE)))


def _used(container: Json) -> int:
    """Without cached files, which count as available."""
    return sum(_bytes(text, "Pss_Anon|Pss_Shmem|SwapPss") for _, text in processes.read(container["Id"], "smaps_rollup"))


def require_room(service: Service, old: list[Json]) -> None:
    """`old` are its containers on this node."""
    if not old:
        return
    needed = handover_plan.needed_memory(service, list(map(_used, old)))
    available = _bytes(Path("/proc/meminfo").read_text(), "MemAvailable|SwapFree")
    if needed > available:
        raise NoRoom(service, f"that takes about {needed >> 20} MiB of memory, and {node()['name']} has {available >> 20} MiB")


def set_expendable(container: Json, is_expendable: bool) -> None:
    """A release may need far more than the last. The kernel then kills it, and not the database."""
    for pid, _ in processes.read(container["Id"], "oom_score_adj"):
        with suppress(OSError):
            Path(f"/proc/{pid}/oom_score_adj").write_text("1000" if is_expendable else "0")
