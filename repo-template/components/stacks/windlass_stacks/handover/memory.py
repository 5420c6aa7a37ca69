"""Keeps a second container from taking the memory of those that serve."""

import re
from contextlib import suppress
from pathlib import Path

from windlass_lib.docker import Json

from .. import progress
from ..builds import peers as build_peers
from ..definitions import Service, node
from ..errors import StepError
from ..swarm import processes, services
from . import plan as handover_plan
from .plan import Usage
from .sockets import Sockets


class NoRoom(StepError):
    def __init__(self, service: Service, reason: str) -> None:
        self.summary = f"{service} cannot start beside its old container: {reason}"
        super().__init__(
            f"{self.summary}. The old container keeps serving. Make room, or accept a short outage with "
            "`deploy: { update_config: { order: stop-first } }`"
        )


def listed_bytes(listing: str, keys: str) -> int:
    return 1024 * sum(map(int, re.findall(rf"^(?:{keys}): +(\d+) kB", listing, re.MULTILINE)))


def _used(container: Json) -> int:
    """Without cached files, which count as available."""
    return sum(listed_bytes(text, "Pss_Anon|Pss_Shmem|SwapPss") for _, text in processes.read(container["Id"], "smaps_rollup"))


def measure(service_id: str) -> Usage:
    containers = services.containers({"ID": service_id})
    available = listed_bytes(Path("/proc/meminfo").read_text(), "MemAvailable|SwapFree")
    return Usage(list(map(_used, containers)), available, all(Sockets(container).listening() for container in containers))


def usage_of(old: Json) -> tuple[str, Usage | None]:
    """The node that runs it, and its reply. A node with an older copy of the component gives none."""
    ready, here = services.ready_nodes(), node().name
    name = next((ready[task["NodeID"]] for task in services.running(old) if task["NodeID"] in ready), here)
    if name == here:
        return name, measure(old["ID"])
    try:
        return name, Usage(**build_peers.ask(name, {"verb": "memory", "service": old["ID"]}, progress.step))
    except StepError:
        return name, None


def require_room(service: Service, old: Json) -> None:
    name, usage = usage_of(old)
    if not usage:
        raise NoRoom(service, f"{name} does not report its memory on port {build_peers.PORT}")
    if usage.used and (needed := handover_plan.needed_memory(service, usage.used)) > usage.available:
        raise NoRoom(service, f"that takes about {needed >> 20} MiB of memory, and {name} has {usage.available >> 20} MiB")


def set_expendable(container: Json, is_expendable: bool) -> None:
    """A release may need far more than the last. The kernel then kills it, and not the database."""
    for pid, _ in processes.read(container["Id"], "oom_score_adj"):
        with suppress(OSError):
            Path(f"/proc/{pid}/oom_score_adj").write_text("1000" if is_expendable else "0")
