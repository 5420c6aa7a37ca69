"""Turns Docker's statistics into the table of the task `top`. No I/O."""

from collections.abc import Sequence
from dataclasses import dataclass

from windlass_lib.docker import Json

HEAD = ("APPLICATION", "SERVICE", "NODE", "CPU", "CPU LIMIT", "MEMORY", "LIMIT", "RESTARTS")
NODE_HEAD = ("NODE", "CPUS", "LOAD", "MEMORY", "AVAILABLE")
NONE = "-"


@dataclass(frozen=True)
class ContainerUsage:
    stack: str
    service: str
    is_running: bool
    # In processors and bytes. None if the kernel does not report it, and 0 for no limit.
    cpu: float | None
    cpu_limit: float
    memory: int | None
    memory_limit: int
    # On this node, since the service's last release or restart.
    restarts: int
    memory_kills: int


@dataclass(frozen=True)
class NodeUsage:
    name: str
    cpus: int
    load: float
    memory: int
    available: int
    containers: list[ContainerUsage]


def cpu_of(stats: Json) -> float | None:
    now, before = stats.get("cpu_stats", {}), stats.get("precpu_stats", {})
    if not before.get("system_cpu_usage") or (elapsed := now.get("system_cpu_usage", 0) - before["system_cpu_usage"]) <= 0:
        return None
    return float((now["cpu_usage"]["total_usage"] - before["cpu_usage"]["total_usage"]) / elapsed * now["online_cpus"])


def memory_of(stats: Json) -> int | None:
    """Without the cached files that the kernel can drop, as `docker stats` counts."""
    memory = stats.get("memory_stats", {})
    details = memory.get("stats", {})
    cached = details.get("total_inactive_file", details.get("inactive_file", 0))
    return max(int(memory["usage"] - cached), 0) if "usage" in memory else None


def _size(count: int | None) -> str:
    return f"{count / 2**20:,.0f} MiB" if count else NONE


def _row(usage: ContainerUsage, node_name: str) -> tuple[str, ...]:
    cpu = "not running" if not usage.is_running else NONE if usage.cpu is None else f"{usage.cpu:.0%}"
    kills = f" (ran out of memory {'once' if usage.memory_kills == 1 else f'{usage.memory_kills} times'})"
    restarts = f"{usage.restarts}{kills if usage.memory_kills else ''}"
    cpu_limit = f"{usage.cpu_limit:.0%}" if usage.cpu_limit else NONE
    return usage.stack, usage.service, node_name, cpu, cpu_limit, _size(usage.memory), _size(usage.memory_limit), restarts


def _table(rows: Sequence[Sequence[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return "\n".join("  ".join(map(str.ljust, row, widths)).rstrip() for row in rows)


def report(nodes: Sequence[NodeUsage]) -> str:
    rows = sorted(_row(usage, node.name) for node in nodes for usage in node.containers)
    totals = [(node.name, str(node.cpus), f"{node.load:.2f}", _size(node.memory), _size(node.available)) for node in nodes]
    return f"{_table([HEAD, *rows]) if rows else 'No container is running.'}\n\n{_table([NODE_HEAD, *totals])}"
