"""Tells the health check, upgrades and the owner's commands which data is outside volumes."""

import time
from dataclasses import asdict, replace

from windlass_lib import docker
from windlass_lib.docker import Json

from ..builds import peers as build_peers
from ..definitions import Stack, load, load_all, node, stack_names
from ..handover import instances
from ..storage import consent
from ..storage.guard import UNMOUNTED
from ..storage.refusals import Refusal
from ..swarm import services
from . import saved, saved_plan
from .saved_plan import Data, Stage

# A container's search is repeated after so many times its processor time, so it takes a thousandth of a core at most.
REST = 1000
# The exit status for a value that this node does not have.
ABSENT = 75

# By stack and container: until when a search counts, and its result.
_searched: dict[str, dict[str, tuple[float, list[Data]]]] = {}


def _search(container_id: str) -> tuple[float, list[Data]]:
    began = time.thread_time()
    container = docker.inspect(f"/containers/{container_id}/json")
    found = saved.search(container) if container else []
    return time.monotonic() + REST * (time.thread_time() - began), found


def _unaccepted(found: list[Data]) -> list[Data]:
    return saved_plan.databases_first([replace(data, node=node().name) for data in found if not saved.is_accepted(data)])


def live(stack: Stack) -> list[Data]:
    """In this node's running containers."""
    lasting = [service for service in stack.services if service.kind in ("published", "internal") and service.may_run_here]
    running = [container["Id"] for service in lasting for container in instances.containers(service)]
    recent = {name: result for name, result in _searched.get(stack.name, {}).items() if result[0] > time.monotonic()}
    _searched[stack.name] = results = {name: recent.get(name) or _search(name) for name in running}
    return _unaccepted([data for _, found in results.values() for data in found])


def waiting(stack: Stack) -> list[Data]:
    """Saved on this node. The copies of a service that the owner has removed raise no alert."""
    names = {service.name for service in stack.services}
    return _unaccepted([data for data in saved.copies(stack.name) if data.stage is Stage.WAITING and data.service in names])


def _is_spread(stack: Stack, data: Data) -> bool:
    return any(service.name == data.service and len(service.nodes) > 1 for service in stack.services)


def judge(stack: Stack, found: list[Data]) -> tuple[int, str]:
    """The exit status and the line of a health check."""
    return (1, saved_plan.alert_line(found, _is_spread(stack, found[0]))) if found else (ABSENT, "")


def obstacle_to_restart() -> str:
    """Why Docker should keep running on this node. Empty if it may stop."""
    if found := [data for stack in load_all() for data in live(stack)]:
        return saved_plan.obstacle_to_restart(found)
    return "a service keeps data in an unnamed volume. See `windlass status`" if UNMOUNTED.exists() else ""


def answer(stack_name: str) -> Json:
    """This node's unaccepted data of the stack, live or saved."""
    saved.sort_out()
    found = live(load(stack_name)) + _unaccepted(saved.copies(stack_name))
    return {"data": [asdict(data) for data in found]}


def on_all_nodes(stack_name: str) -> list[Data]:
    """On those that are up."""
    found = answer(stack_name)["data"]
    for name in sorted({*services.ready_nodes().values()} & {*node().members} - {node().name}):
        reply = build_peers.ask(name, {"verb": "unsaved", "stack": stack_name}, lambda _text: None)
        found += reply["data"]
    return saved_plan.databases_first(list(map(saved_plan.parse, found)))


def refusals(stack_name: str, stages: tuple[Stage, ...] = (Stage.LIVE, Stage.WAITING)) -> list[Refusal]:
    """What a release would be refused for."""
    stack = load(stack_name)
    found = [data.refusal(_is_spread(stack, data)) for data in on_all_nodes(stack_name) if data.stage in stages]
    return list({refusal.key: refusal for refusal in found}.values())


def to_accept(stack_name: str) -> list[Refusal]:
    """The reasons for the stack's alerts. While a refusal waits for an answer, consent is about that alone."""
    return refusals(stack_name) if stack_name in stack_names() and not consent.has_unanswered(stack_name) else []
