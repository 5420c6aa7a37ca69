"""Decides what `prepare`, `switch` and `prune` do, and in which order. No I/O: `deploy` applies the steps."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from enum import Enum, auto

from .definitions import Service, Stack
from .docker import Json
from .spec import KIND, NODE
from .update_plan import Update


@dataclass(frozen=True)
class Deploy:
    update: Update
    verify_later: bool = False


@dataclass(frozen=True)
class Provide:
    """Pulls the service's image and creates its folders."""

    service: Service


@dataclass(frozen=True)
class Switch:
    service: Service


@dataclass(frozen=True)
class Verify:
    service: Service


class Chore(Enum):
    """A step that concerns no single service."""

    MARK_IF_LAST_TO_ROLL_BACK = auto()
    RECORD_RELEASE = auto()
    REMOVE_STRAY_INSTANCES = auto()
    REOPEN_PORTS = auto()
    RETAIN_IMAGES = auto()
    REMOVE_STRAYS = auto()
    REMOVE_STRAYS_IF_ALL_SWITCHED = auto()
    FORGET_RECORDS = auto()


Step = Deploy | Provide | Switch | Verify | Chore


def must_be_ready(stack: Stack, service: Service, here: str, is_rollback: bool) -> bool:
    """Whether the roll waits before it begins, if the service is due but cannot be updated."""
    changes_in_own_turn = stack.home is not None or service.kind == "published"
    return not is_rollback and (here in service.nodes or not changes_in_own_turn)


def prepare(planned: list[tuple[Stack, Update]], is_rollback: bool, find_strays: Callable[[], list[Json]]) -> Iterator[Step]:
    """Yields one step at a time, because a step may remove a stray that is in the way of a later step."""
    lacks_instances: set[str] = set()
    for stack, update in planned:
        if stack.home:
            continue
        is_new = not update.existing
        if update.service.kind != "published" or _may_start_early(update, is_rollback, find_strays):
            # It may depend on a published service, whose first instance comes later. `prune` verifies nothing in a rollback.
            yield Deploy(update, verify_later=is_new and stack.name in lacks_instances and not is_rollback)
        elif is_new:
            lacks_instances.add(stack.name)
    if is_rollback:
        yield Chore.MARK_IF_LAST_TO_ROLL_BACK


def _may_start_early(update: Update, is_rollback: bool, find_strays: Callable[[], list[Json]]) -> bool:
    """A new published service on one node, such as a database, may be needed by the instances of earlier nodes."""
    if update.existing or len(update.service.nodes) > 1 or is_rollback:
        return False
    return not instances_on(update.service.nodes[0], find_strays())


def switch(stacks: list[Stack], here: str, is_rollback: bool, is_marked_last: bool) -> list[Step]:
    local = [(stack, service) for stack in stacks for service in stack.services if here in service.nodes]
    steps: list[Step] = [Chore.RECORD_RELEASE]
    # Also for services that Swarm may move here while the registry is unreachable.
    steps += [Provide(service) for _, service in local]
    steps.append(Chore.REMOVE_STRAY_INSTANCES)
    steps += [Switch(service) for stack, service in local if service.kind == "published" or stack.home]
    steps += [Chore.REOPEN_PORTS, Chore.RETAIN_IMAGES]
    if is_rollback and is_marked_last:
        steps.append(Chore.REMOVE_STRAYS)
    return steps


def prune(stacks: list[Stack], is_rollback: bool) -> list[Step]:
    # A rollback begins on the last node, while the others still run the newer release.
    if is_rollback:
        return []
    spread = [service for stack in stacks if not stack.home for service in stack.services]
    checks = [Verify(service) for service in spread if service.kind == "internal"]
    return [*checks, Chore.REMOVE_STRAYS_IF_ALL_SWITCHED, Chore.FORGET_RECORDS]


def runs_another_release(recorded: str | None, release: str) -> bool:
    """Of a node that was skipped, or that rolled back alone. It may still need the strays."""
    return recorded is not None and recorded != release


def is_last_to_roll_back(failed: str | None, restored: str, releases_of_nodes: list[str]) -> bool:
    """`failed` is the release that this node has recorded."""
    return failed == restored or sum(release == failed for release in releases_of_nodes) <= 1


def strays(stacks: list[Stack], deployed: list[Json]) -> list[Json]:
    """The Swarm services that no stack defines."""
    wanted = {service.swarm_name(name) for stack in stacks for service in stack.services for name in service.nodes}
    return [existing for existing in deployed if existing["Spec"]["Name"] not in wanted]


def instances_on(node_name: str, deployed: list[Json]) -> list[Json]:
    """The Swarm services that hold published ports on that node."""
    on_node = [existing for existing in deployed if existing["Spec"]["Labels"].get(NODE) == node_name]
    return [existing for existing in on_node if existing["Spec"]["Labels"].get(KIND) == "published"]


def restarts_here(service: Service, here: str) -> bool:
    """Each node restarts its own instance; a service that Swarm places is restarted from the first of its nodes."""
    if service.kind == "job" or here not in service.nodes:
        return False
    return service.is_bound or service.nodes[0] == here
