"""Fails a roll in which a new container on this node has crashed after it was healthy, although Swarm restarts it."""

import time
from contextlib import suppress

from windlass_lib.docker import Json

from ..definitions import Service, Stack, node
from ..errors import StepError
from ..swarm import services, verdicts
from . import crash_plan, crashes
from .crash_plan import Release


def judge(stacks: list[Stack], roll_seconds: int) -> int:
    """The gate's exit status. After `fatal:` Windlass does not probe again."""
    roll_began = time.time() - roll_seconds
    for stack in stacks:
        for service in stack.services:
            # Without quorum, a new container cannot be told from an old one. A later probe still finds the crash.
            with suppress(StepError):
                if task := _crashed_task(stack, service, roll_began):
                    print(f"fatal: {services.failure(service, task, verdicts.describe(task), was_healthy=True)}")
                    return 1
    return 0


def _swarm_name(service: Service) -> str:
    return service.swarm_name(node().name if service.may_run_here else service.nodes[0])


def _crashed_task(stack: Stack, service: Service, roll_began: float) -> Json | None:
    name = _swarm_name(service)
    if service.kind in ("job", "scheduled") or not (found := crashes.since(name, roll_began)):
        return None
    existing = services.deployed(name)
    ended = {task["ID"]: task for task in services.tasks(existing) if verdicts.has_ended(task)} if existing else {}
    providers = [other for other in stack.services if other.name in service.needs or (other.engine and not service.engine)]
    providers_healthy = max((crashes.verified(_swarm_name(other)) for other in providers), default=0)
    crash = crash_plan.of_release(found, Release(roll_began, crashes.verified(name), providers_healthy, ended))
    return ended[crash.task] if crash else None
