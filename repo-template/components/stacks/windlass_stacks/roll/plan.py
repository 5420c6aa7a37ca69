"""Decides what `prepare`, `switch` and `prune` do, and in which order. No I/O: `deploy` applies the steps."""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from enum import Enum, auto

from windlass_lib.docker import Json

from ..definitions import Service, Stack
from ..handover.plan import twin_name
from ..swarm.spec import KIND, NODE, container_of
from .update_plan import Update


@dataclass(frozen=True)
class Deploy:
    update: Update
    verify_later: bool = False


@dataclass(frozen=True)
class DeployElsewhere:
    """The service's instances on its other nodes."""

    update: Update


@dataclass(frozen=True)
class DeployTogether:
    updates: list[Update]


@dataclass(frozen=True)
class Provide:
    """Creates the service's folders."""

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
    STOP_SERVICES = auto()


Step = Deploy | DeployElsewhere | DeployTogether | Provide | Switch | Verify | Chore


def must_be_ready(stack: Stack, service: Service, here: str, is_rollback: bool) -> bool:
    """Whether the roll waits before it begins, if the service is due but cannot be updated."""
    changes_in_own_turn = stack.home is not None or service.kind == "published"
    return not is_rollback and (here in service.nodes or not changes_in_own_turn)


def prepare(planned: list[tuple[Stack, Update]], is_rollback: bool, find_strays: Callable[[], list[Json]]) -> Iterator[Step]:
    """Yields one step at a time, because a step may remove a stray that is in the way of a later step."""
    lacks_instances: set[str] = set()
    rekeyed = with_new_passwords(planned)
    # Clients of a database often lack `depends_on`, and fail until it has their new password.
    for stack, update in sorted(planned, key=lambda pair: not pair[1].password_changes):
        if stack.home or (update.service.is_late and not is_rollback):
            continue
        is_new = update.is_new
        if update.service.kind == "published" and stack.name in rekeyed and not is_new:
            yield Deploy(update)
            yield DeployElsewhere(update)
        elif update.service.kind != "published" or _may_start_early(update, is_rollback, find_strays):
            # It may depend on a published service, whose first instance comes later. `prune` verifies nothing in a rollback.
            yield Deploy(update, verify_later=is_new and stack.name in lacks_instances and not is_rollback)
        elif is_new:
            lacks_instances.add(stack.name)
    if is_rollback:
        yield Chore.MARK_IF_LAST_TO_ROLL_BACK


def with_new_passwords(planned: list[tuple[Stack, Update]]) -> set[str]:
    """Their instances cannot wait for their turns: an account has one password, so they are locked out until then."""
    return {stack.name for stack, update in planned if update.password_changes}


def stops_early(stack: Stack, service: Service) -> bool:
    """Whether `x-stopped` may take effect before the edges have closed the sites: nothing that serves needs it."""
    is_needed = any(service.name in other.needs for other in stack.services)
    # A proxy may reach any service without `depends_on`. One that has it names what it needs.
    has_proxy = any(other.kind == "published" and not other.is_main and not other.needs for other in stack.services)
    return service.kind == "scheduled" or (service.kind == "internal" and not service.engine and not is_needed and not has_proxy)


def may_change_early(stack: Stack, update: Update, rekeyed: set[str]) -> bool:
    """Whether another node than its own may deploy it, so that it needs its image and folders before its node's turn."""
    is_new_on_one_node = update.is_new and len(update.service.nodes) == 1
    return not stack.home and (update.service.kind != "published" or is_new_on_one_node or stack.name in rekeyed)


def pulls(due: list[Update], here: str) -> list[tuple[str, str]]:
    """Each node that may have to start one of the services, with the image. A job runs here if it may."""
    found = set()
    for update in due:
        image = container_of(update.wanted)["Image"]
        old = update.existing["Spec"] if update.existing else None
        if update.service.kind == "scheduled" or (update.service.kind == "job" and update.node_name == here):
            continue
        if not old or container_of(old)["Image"] != image or _placement(old) != _placement(update.wanted):
            found |= {(name, image) for name in update.service.nodes}
    return sorted(found)


def _placement(spec: Json) -> list[str]:
    return list(spec["TaskTemplate"].get("Placement", {}).get("Constraints", []))


def _may_start_early(update: Update, is_rollback: bool, find_strays: Callable[[], list[Json]]) -> bool:
    """A new published service on one node, such as a database, may be needed by the instances of earlier nodes."""
    if not update.is_new or len(update.service.nodes) > 1 or is_rollback:
        return False
    return not instances_on(update.service.nodes[0], find_strays())


def switch(
    stacks: list[Stack], here: str, is_rollback: bool, is_marked_last: bool, rekeyed: Sequence[Service] = ()
) -> list[Step]:
    """`rekeyed` are the databases that get new passwords."""
    local = [(stack, service) for stack in stacks for service in stack.active if here in service.nodes]
    local.sort(key=lambda pair: pair[1] not in rekeyed)
    steps: list[Step] = [Chore.RECORD_RELEASE]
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
    spread = [service for stack in stacks if not stack.home for service in stack.active]
    checks = [Verify(service) for service in spread if service.kind == "internal"]
    late = [Switch(service) for service in spread if service.is_late]
    # Only now, because the other nodes' edges have closed the site.
    stops = [Chore.STOP_SERVICES] if any(service.is_stopped for stack in stacks for service in stack.services) else []
    return [*late, *checks, *stops, Chore.REMOVE_STRAYS_IF_ALL_SWITCHED, Chore.FORGET_RECORDS]


def runs_another_release(recorded: str | None, release: str) -> bool:
    """Of a node that was skipped, or that rolled back alone. It may still need the strays."""
    return recorded is not None and recorded != release


def switching_later(release: str, recorded: dict[str, str | None], here: str) -> list[str]:
    """The other nodes that have yet to switch to the release. A new node has recorded none."""
    return [name for name, found in recorded.items() if found != release and name != here]


def is_last_to_roll_back(failed: str | None, restored: str, releases_of_nodes: list[str]) -> bool:
    """`failed` is the release that this node has recorded."""
    return failed == restored or sum(release == failed for release in releases_of_nodes) <= 1


def strays(stacks: list[Stack], deployed: list[Json]) -> list[Json]:
    """The Swarm services that no stack defines."""
    wanted = {service.swarm_name(name) for stack in stacks for service in stack.services for name in service.nodes}
    wanted |= set(map(twin_name, wanted))
    return [existing for existing in deployed if existing["Spec"]["Name"] not in wanted]


def instances_on(node_name: str, deployed: list[Json]) -> list[Json]:
    """The Swarm services that hold published ports on that node."""
    on_node = [existing for existing in deployed if existing["Spec"]["Labels"].get(NODE) == node_name]
    return [existing for existing in on_node if existing["Spec"]["Labels"].get(KIND) == "published"]


def restarts_here(service: Service, here: str) -> bool:
    """Each node restarts its own instance; a service that Swarm places is restarted from the first of its nodes."""
    if service.kind == "job" or service.is_stopped or here not in service.nodes:
        return False
    return service.is_bound or service.nodes[0] == here


def migrates_here(service: Service, here: str, ready: Collection[str]) -> bool:
    """A job runs from the first of its nodes that is up."""
    first = next((name for name in service.nodes if name in ready), None)
    return service.kind == "job" and first == here
