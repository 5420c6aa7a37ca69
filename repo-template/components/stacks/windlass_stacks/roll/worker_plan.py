"""Decides which services are updated at the same time: a stack's workers and schedulers. No I/O."""

from collections.abc import Callable, Iterable, Iterator

from ..handover import plan as handover_plan
from ..handover.plan import Usage
from ..rendered import Resources
from ..swarm.spec import container_of
from . import update_plan
from .plan import Deploy, DeployTogether, Step, Switch
from .update_plan import Update

# Returns the usage of each update's old containers, or None if their node does not report it.
Measure = Callable[[list[Update]], list[Usage | None]]


def grouped(steps: Iterable[Step], planned: list[Update], measure: Measure) -> Iterator[Step]:
    """The steps, with those of a stack's workers merged into the last of them, which follows all their dependencies."""
    candidates = [update for update in planned if _is_candidate(update, planned)]
    groups: dict[tuple[str, bool], list[Update]] = {}
    for step in steps:
        service = step.update.service if isinstance(step, Deploy) else step.service if isinstance(step, Switch) else None
        update = next((update for update in candidates if update.service is service), None)
        if not update:
            yield step
            continue
        phase = _phase(update)
        if phase not in groups:
            groups[phase] = _workers([other for other in candidates if _phase(other) == phase], measure)
        if update not in groups[phase]:
            yield step
        elif update is groups[phase][-1]:
            yield DeployTogether(groups[phase])


def _phase(update: Update) -> tuple[str, bool]:
    """Internal services that agree in this are updated in the same action of a roll."""
    return update.service.stack, update.service.is_late


def _is_candidate(update: Update, planned: list[Update]) -> bool:
    """Whether it replaces a deployed internal service that keeps its storage, and on which no other depends."""
    service, existing = update.service, update.existing
    if service.kind != "internal" or service.engine or not existing or update.is_new:
        return False
    is_needed = any(other.service.stack == service.stack and service.name in other.service.needs for other in planned)
    old, new = (
        {(mount.get("Source", ""), mount["Target"]) for mount in container_of(spec).get("Mounts", [])}
        for spec in (existing["Spec"], update.wanted)
    )
    # Swarm may have room for only one more reservation.
    reserves = service.starts_first and service.compose.reservations != Resources()
    return old == new and not is_needed and not reserves and not update_plan.is_current(existing, update.wanted)


def _workers(candidates: list[Update], measure: Measure) -> list[Update]:
    """The candidates that fit into memory together. One that listens on a port may have clients without `depends_on`."""
    if len(candidates) < 2:
        return []
    chosen = []
    needed = 0
    for update, usage in zip(candidates, measure(candidates), strict=True):
        if usage and usage.used and not usage.is_listening:
            more = handover_plan.needed_memory(update.service, usage.used) if update.service.starts_first else 0
            if needed + more <= usage.available:
                chosen.append(update)
                needed += more
    return chosen if len(chosen) > 1 else []
