"""Limits the steps of a build through runc. BuildKit ignores `--memory`, and in Docker 20.10 also `--cgroup-parent`."""

import json
from contextlib import suppress
from pathlib import Path

from windlass_lib.docker import Json
from windlass_lib.process import attempt

from ..definitions import node
from ..errors import StepError
from .plan import MIB, memory_limit

# Docker's ordinary containers have their state elsewhere.
STATES = Path("/run/runc")
MOST_PROCESSES = 4096
# runc refuses while a step starts or ends.
ATTEMPTS = 20


class Limits:
    def __init__(self) -> None:
        self.memory = memory_limit(node().vars.build_memory, _numbers(Path("/proc/meminfo"))["MemAvailable:"] * 1024)
        self._limited: set[str] = set()
        self._refusals: list[str] = []

    def __str__(self) -> str:
        return f"{self.memory // MIB} MiB of memory (`build_memory`)"

    def enforce(self) -> None:
        """The kernel limits each step. Stages run in parallel, so their sum is watched too."""
        used = 0
        for path in STATES.glob("*/state.json"):
            # The step may end at any moment.
            with suppress(OSError, ValueError):
                state = json.loads(path.read_text())
                if "/buildkit/" in state["config"]["rootfs"]:
                    used += self._limit(state)
        if used > self.memory:
            raise StepError(f"it needs more than {self}")

    def _limit(self, state: Json) -> int:
        """Returns the memory that the step uses, without the page cache."""
        step, group = state["id"], Path(state["cgroup_paths"].get("memory") or state["cgroup_paths"][""])
        processes = (group / "cgroup.procs").read_text().split()
        # A Raspberry Pi boots without the memory controller.
        counts_memory = (group / "memory.stat").exists()
        if processes and step not in self._limited:
            memory = [f"--memory={self.memory}"] if counts_memory else []
            command = ["runc", "--root", str(STATES), "update", *memory, "--cpu-share=2", f"--pids-limit={MOST_PROCESSES}", step]
            result = attempt(*command)
            if result.returncode == 0:
                self._limited.add(step)
            else:
                self._refusals.append(step)
                if self._refusals.count(step) >= ATTEMPTS:
                    raise StepError(f"a step cannot be limited: {result.stderr.strip()}")
        # They inherit Docker's protection, so the kernel would rather kill a database.
        for process in processes:
            with suppress(OSError):
                Path("/proc", process, "oom_score_adj").write_text("1000")
        usage = _numbers(group / "memory.stat") if counts_memory else {}
        return sum(usage.get(key, 0) for key in ("anon", "rss", "shmem"))


def _numbers(path: Path) -> dict[str, int]:
    return {words[0]: int(words[1]) for words in map(str.split, path.read_text().splitlines())}
