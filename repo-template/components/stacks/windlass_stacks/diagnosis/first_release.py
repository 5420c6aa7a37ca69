"""Records which stacks are in their first release. Later, the likelier cause of a failure is the code, not a wrong guess."""

from contextlib import suppress

from windlass_lib import docker

from ..definitions import REBUILDING, Stack, is_rollback
from ..errors import StepError
from ..status import crashes
from ..swarm import records
from ..swarm.spec import STACK

RECORD = "first-release"
# A record stays until the next deployment, because the gates come after the last step.
PENDING, STARTED = "pending", "started"


def note(stacks: list[Stack]) -> None:
    """Before anything is deployed. A new cluster does not roll back, so a failed first release may have Swarm services."""
    lasting = {stack.name for stack in stacks for service in stack.active if service.kind in ("published", "internal")}
    for record in records.newest_first(RECORD):
        labels = record["Spec"]["Labels"]
        if labels[records.VALUE] == STARTED or labels[records.STACK] not in lasting:
            records.forget(record)
    # A rebuilt cluster has run its stacks before, and gets their data later.
    if not REBUILDING.exists():
        for name in lasting - {existing["Spec"]["Labels"][STACK] for existing in docker.find("services", label=STACK)}:
            records.put(RECORD, name, PENDING, name)


def note_started(stack: str) -> None:
    records.put(RECORD, stack, STARTED, stack)


def is_pending(stack: str) -> bool:
    return records.get(RECORD, stack) == PENDING


def was_never_healthy(stack: str, swarm_name: str) -> bool:
    """Then no visitor has reached that service, and its containers have no data of theirs."""
    return is_pending(stack) and not crashes.verified(swarm_name)


def has_started(stack: str) -> bool:
    return records.get(RECORD, stack) == STARTED


def is_current(stack: str) -> bool:
    with suppress(StepError):
        return not is_rollback() and records.get(RECORD, stack) is not None
    return False
