"""Decides which stacks run their jobs after a restore, and as of which moment their schema is."""

from collections.abc import Iterable

from .. import datasets
from ..system import settings
from .targets import Kind, Target

# In place of a moment: the stack's databases stay as they are, or the data is not from the stack's own past.
PRESENT, FOREIGN = 1 << 62, 0


def _of_volume(stack: str, name: str, time: int) -> int | None:
    volume = datasets.find(name)
    if not (services := {service for user, service in volume.users if user == stack}):
        return None
    has_database = datasets.stacks().get(stack) or any(it.is_dumped or it.undumped for it in datasets.of_stack(stack))
    # Without another database, the stack may keep its tables in any volume, as with SQLite.
    if volume.undumped or "." in volume.databases or not has_database:
        return time
    jobs = {mount["service"] for mount in settings()["mounts"] if mount["stack"] == stack and mount.get("kind") == "job"}
    return PRESENT if services & jobs else None


def moment(stack: str, restored: Iterable[tuple[Target, int]]) -> int | None:
    """From the stack's restored parts with their times. None if its jobs have nothing to do with them."""
    times = (_of_volume(stack, target.dataset, time) if target.kind is Kind.FILES else time for target, time in restored)
    return min((time for time in times if time is not None), default=None)


def of_one(target: Target, time: int) -> dict[str, int | None]:
    """For each stack that uses a volume or a server in a container."""
    return {stack: moment(stack, [(target, time)]) for stack, _ in sorted(datasets.find(target.dataset).users)}
