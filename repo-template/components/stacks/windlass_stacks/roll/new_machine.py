"""Stacks that cannot start on a new machine, for lack of an image or of their data. They hold up no other stack."""

import json
import os
from pathlib import Path

from windlass_lib import docker

from ..builds import builds
from ..builds.plan import PREFIX
from ..definitions import REBUILDING, Stack, is_rollback, node
from ..errors import StepError
from ..swarm import records, spec

UNBUILT = "unbuilt"
# The record of a stack that a rebuild creates, and its values before and after the stack's data is back.
REBUILT, HELD, RELEASED = "rebuilt", "held", "released"
# The digest of the stacks, once they lack only data.
DEPLOYED = Path("/run/windlass-stacks.deployed")


def _images(stack: Stack) -> list[str]:
    return sorted({service.compose.image for service in stack.services if service.compose.image.startswith(PREFIX)})


def _build_failure(stack: Stack) -> str | None:
    if _images(stack) and (record := records.get(UNBUILT, stack.name)):
        images, failure = json.loads(record)
        return str(failure) if images == _images(stack) else None
    return None


def build(stacks: list[Stack]) -> None:
    """A lost image that fails to build again leaves its stack out, until that build succeeds or the stack has new sources."""
    if is_rollback():
        return builds.provide(stacks)
    is_recovering = REBUILDING.exists() and "WINDLASS_STEP" in os.environ
    optional = [stack for stack in stacks if is_recovering or _build_failure(stack)]
    builds.provide([stack for stack in stacks if stack not in optional])
    for stack in filter(_images, stacks):
        try:
            builds.provide([stack] if stack in optional else [])
        except StepError as error:
            records.put(UNBUILT, stack.name, json.dumps([_images(stack), str(error)]), stack.name)
        else:
            records.drop(UNBUILT, stack.name)


def built(stacks: list[Stack]) -> list[Stack]:
    return [stack for stack in stacks if not _build_failure(stack)]


def is_held(stack: str) -> bool:
    """Whether its services are created paused, so that no visitor reaches an empty application or its installer."""
    if not REBUILDING.exists() or not node().has_restorer:
        return False
    if state := records.get(REBUILT, stack):
        return state == HELD
    # The mark ends with `true` once the restore is over. A stack with services is in a swarm that has survived.
    if REBUILDING.read_text().split()[-1:] == ["true"] or docker.find("services", label=f"{spec.STACK}={stack}"):
        return False
    records.put(REBUILT, stack, HELD, stack)
    return True


def was_held(stack: str) -> bool:
    return records.get(REBUILT, stack) == HELD


def release(stack: str) -> None:
    """Its data is back, so what is deployed from now on starts at once."""
    if REBUILDING.exists() or was_held(stack):
        records.put(REBUILT, stack, RELEASED, stack)


def require_started(stacks: list[Stack]) -> None:
    """After a deferred deployment. The gates would take minutes to fail, and could not say why."""
    for stack in stacks:
        if failure := _build_failure(stack):
            raise StepError(failure)
    DEPLOYED.write_text(_digest(stacks))
    _require_data(stacks)
    DEPLOYED.unlink()


def refuse_futile_retry(stacks: list[Stack]) -> None:
    """Every worker repeats the deferred deployment, which would keep the node busy during the restore."""
    if "WINDLASS_STEP" in os.environ and DEPLOYED.exists() and DEPLOYED.read_text() == _digest(stacks):
        _require_data(stacks)


def _digest(stacks: list[Stack]) -> str:
    return records.digest([stack.documents for stack in stacks])


def _require_data(stacks: list[Stack]) -> None:
    here = node().name
    if held := [stack.name for stack in stacks if is_held(stack.name)]:
        raise StepError(f"the rebuild starts {', '.join(held)} once the data is restored. If it has ended, repeat its command")
    for stack in stacks:
        mounts = [mount for service in stack.active if service.may_run_here for mount in service.local_data]
        if mounts and not os.path.exists(spec.data_marker(stack.name)):
            names = sorted({mount.source if mount.type == "volume" else "NAME" for mount in mounts})
            restores = " and ".join(f"`windlass backup restore volume/{name}`" for name in names)
            moved = f"`windlass run stacks moved {stack.name}`"
            advice = f"Run {restores}, then {moved}."
            if REBUILDING.exists():
                advice = f"`windlass node replace {here}` restores it. If there is no backup, {moved} starts it empty."
            raise StepError(f"{stack.name} waits for its data on the new {here}; cause: its volumes are empty. {advice}")
