"""Starts a service's new container beside the old one, and moves the traffic. In a roll, the old one then stays.

Wherever this is interrupted, one of the two serves and the other is on standby, which `retire` removes.
"""

import time
from collections.abc import Callable

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import lock, ports, progress
from ..definitions import Service, Stack, is_rollback, load_all, node
from ..diagnosis import first_release
from ..errors import ContainerError, StepError
from ..images import pulls
from ..roll import update_plan
from ..roll.update_plan import Update
from ..status import crashes, health, logs
from ..storage.plan import name_of
from ..swarm import services, verdicts
from ..swarm.spec import container_of
from ..trial import order as trial_order, plan as trial_plan, proxy as trial_proxy, spares
from ..trial.early_starts import EarlyStarts
from ..trial.plan import Order, Policy
from . import address_plan, addresses, drain, instances, memory, plan as handover_plan, retire, standby
from .memory import NoRoom
from .plan import Remedy, Shortage
from .sockets import Sockets
from .startup import Startup

# Returns the service's update for another node.
PlanFor = Callable[[str], Update]


def _predecessor(update: Update) -> Json | None:
    """The Swarm service beside which the new one starts."""
    if update.is_new or not handover_plan.can_run_twice(update.service, update.node_name == node().name):
        return None
    return update.existing if update.existing and services.running(update.existing) else None


def wanted_spare(update: Update) -> Json | None:
    """The Swarm service on standby, if it runs what the active one is to become: kept, or started early."""
    if update.service.kind != "published" or update.node_name != node().name or update.is_new:
        return None
    for spare in [] if update_plan.is_current(update.existing, update.wanted) else services.pair(update.name)[1:]:
        tasks = services.tasks(spare) if update_plan.is_current(spare, update.wanted) else []
        # One that has crashed while it waited gets a fresh start, by which it is judged.
        if any(map(verdicts.is_up, tasks)) and (is_rollback() or not any(map(verdicts.has_ended, tasks))):
            return spare
    return None


def require_room(update: Update, stacks: list[Stack]) -> None:
    """Refuses a release before its migrations run."""
    if old := _predecessor(update):
        try:
            _with_room(lambda: memory.require_room(update.service, old), stacks)
        except NoRoom:
            if _remedy(update.service, old) is Remedy.REFUSE:
                raise


def _with_room(act: Callable[[], None], stacks: list[Stack]) -> None:
    try:
        act()
    except NoRoom:
        if not retire.drop_spares(stacks):
            raise
        act()


def _remedy(service: Service, old: Json) -> Remedy:
    if service.kind == "published":
        return handover_plan.remedy(Shortage(is_rollback(), not health.problem(service), instances.healthy_peers(service)))
    _, usage = memory.usage_of(old)
    return handover_plan.remedy(Shortage(is_rollback(), bool(usage and usage.is_listening), 0))


def replace(update: Update, stacks: list[Stack], plan_for: PlanFor) -> bool:
    """Returns False if the old container must stop first."""
    if update.existing and (spare := wanted_spare(update)):
        _take_over(update, update.existing, spare, stacks, plan_for)
        return True
    retire.tidy(update.service, update.name, stacks)
    if not (old := _predecessor(update)):
        return False
    try:
        _with_room(lambda: _take_over(update, old, _create(update, old, stacks), stacks, plan_for), stacks)
    except NoRoom as error:
        if _remedy(update.service, old) is Remedy.REFUSE:
            raise
        progress.step(f"{error.summary}, so the old one stops first")
        return False
    return True


def _create(update: Update, old: Json, stacks: list[Stack]) -> Json:
    """The new Swarm service, on standby."""
    service, spec = update.service, handover_plan.successor(update.wanted, old["Spec"]["Name"])
    retire.await_stopped(spec)
    retire.await_removed(stacks, lambda: handover_plan.has_ample_room(service, memory.usage_of(old)[1]))
    memory.require_room(service, old)
    # A twin does not bind its published ports, so its rule would take another program's traffic.
    if taken := set(filter(ports.has_listener, handover_plan.added_ports(service, old["Spec"]))):
        raise StepError(f"{service} cannot publish port {min(taken)}: another program on {node().name} listens on it")
    standby.put(update.name, spec["Name"])
    services.apply(spec, None)
    return docker.call("GET", f"/services/{spec['Name']}")


def _take_over(update: Update, old: Json, new: Json, stacks: list[Stack], plan_for: PlanFor) -> None:
    service, neighbours = update.service, address_plan.neighbours(update.service, stacks)
    stack = _stack_of(service, stacks)
    order = trial_order.current() if trial_plan.can_keep(service, stack, old["Spec"], new["Spec"]) else None
    later = EarlyStarts(order, [name for name in order.later if name in service.nodes], plan_for) if order else None
    startup = Startup(service, old, new, bool(neighbours))
    healthy_at, has_switched = None, False
    try:
        if later and not trial_plan.may_migrate_itself(service, stack):
            later.begin()
        # Visitors are waiting for the container that has served them until a moment ago.
        if not is_rollback() or trial_proxy.name_of(service) not in spares.kept():
            _judge(startup)
        # A crash while the old container drains must count.
        healthy_at = time.time()
        if later:
            later.finish()
        startup.release()
        addresses.reload_proxies(neighbours)
        _switch(update, old, new, order, stacks)
        has_switched = True
    except StepError:
        standby.put(update.name, new["Spec"]["Name"])
        raise
    finally:
        if has_switched:
            _after_switch(service, old, is_kept=bool(order))
        if not (has_switched and order):
            retire.tidy(service, update.name, stacks, has_switched)
        if healthy_at or not first_release.was_never_healthy(service.stack, update.name):
            crashes.settle(update.name, service.stack, healthy_at)


def _judge(startup: Startup) -> None:
    try:
        startup.await_healthy()
    except ContainerError as error:
        if not is_rollback():
            raise
        # It may need another service that is not restored yet.
        print(f"after the rollback, {error}", flush=True)


def _switch(update: Update, old: Json, new: Json, order: Order | None, stacks: list[Stack]) -> None:
    service = update.service
    if order:
        spares.keep(trial_proxy.name_of(service))
        tried = _tried_sites(service, order, stacks)
        if proxy := _proxy_for(service, old, new, tried):
            trial_proxy.grant(proxy, order.budget if tried else None)
    elif service.kind == "published" and (proxy := trial_proxy.find(trial_proxy.name_of(service))):
        trial_proxy.grant(proxy, None if proxy.new == new["Spec"]["Name"] else 0)
    standby.put(update.name, old["Spec"]["Name"])
    ports.steer()


def _stack_of(service: Service, stacks: list[Stack]) -> Stack:
    return next(stack for stack in stacks if stack.name == service.stack)


def _tried_sites(service: Service, order: Order, stacks: list[Stack]) -> dict[str, Policy]:
    return trial_plan.tried_sites(service, _stack_of(service, stacks), trial_proxy.sites_of(service), order)


def _proxy_for(service: Service, old: Json, new: Json, tried: dict[str, Policy]) -> trial_proxy.Proxy | None:
    """The proxy of an early start, or else a new one."""
    if proxy := trial_proxy.find(trial_proxy.name_of(service)):
        if (proxy.new, proxy.sites) == (new["Spec"]["Name"], sorted(tried)):
            return proxy
        trial_proxy.forget(proxy)
        ports.steer()
        trial_proxy.stop(proxy)
    return trial_proxy.start(service, new["Spec"]["Name"], old["Spec"]["Name"], tried)


def _after_switch(service: Service, old: Json, is_kept: bool) -> None:
    if service.tcp_ports:
        drain.reopen(service.tcp_ports)
    # Docker deletes a log that is not archived with the service.
    for task in services.running(old)[-1:] if service.compose.logging else []:
        logs.keep(service, task, logs.read(service, task, tail=200), has_failed=False)
    # Otherwise the gates would judge the old container.
    if is_kept and retire.is_held_open(service) and retire.drain_spare(service, list(map(Sockets, services.containers(old)))):
        retire.reopen(service)


def start_early(wanted: Json, order: Order) -> None:
    """At the request of an earlier node. This node's files are still the old ones, and its visitors stay where they are."""
    if lock.is_held() or not pulls.is_present(container_of(wanted)["Image"]):
        return
    with lock.exclusive():
        stacks = load_all()
        for service in (other for stack in stacks for other in stack.active if (stack.name, other.name) == name_of(wanted)):
            update = Update(service, wanted, services.deployed(wanted["Name"]), node().name)
            old = _predecessor(update)
            if old and trial_plan.can_keep(service, _stack_of(service, stacks), old["Spec"], wanted) and not wanted_spare(update):
                _stand_by(update, old, order, stacks)


def _stand_by(update: Update, old: Json, order: Order, stacks: list[Stack]) -> None:
    service, is_ready = update.service, False
    retire.tidy(service, update.name, stacks)
    spares.keep(trial_proxy.name_of(service))
    try:
        new = _create(update, old, stacks)
        is_ready = Startup(service, old, new, bool(address_plan.neighbours(service, stacks))).becomes_healthy()
        if is_ready and _proxy_for(service, old, new, _tried_sites(service, order, stacks)):
            ports.steer()
    finally:
        if not is_ready:
            retire.tidy(service, update.name, stacks)
            crashes.settle(update.name, service.stack)
