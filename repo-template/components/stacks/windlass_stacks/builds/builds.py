"""Gets the images of `build` onto the nodes that may run them."""

import os
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

from windlass_lib.docker import Json

from .. import progress
from ..definitions import Service, Stack, is_rollback, node, override_settings, recipe_of, reserve_of, version_of
from ..errors import ContainerError, RetryLater, StepError
from ..rendered import Recipe, parse
from ..status import log_plan, logs
from ..swarm import records, verdicts
from . import image as build_image, peers as build_peers, plan as build_plan, transfer as build_transfer
from .plan import PREFIX, Build, Copy, Peer
from .work import Report

# Pairs of a node and an image.
_delivered: set[tuple[str, str]] = set()


def provide(stacks: Sequence[Stack]) -> None:
    """A node that does not respond gets its images in its own turn."""
    users: dict[str, list[Service]] = {}
    for service in (service for stack in stacks for service in stack.services):
        if service.compose.image.startswith(PREFIX):
            users.setdefault(service.compose.image, []).append(service)
    peers = _survey(list(users)) if users else []
    for services in users.values():
        nodes = [name for name in node().members if any(name in service.nodes for service in services)]
        _deliver(services[0], nodes, nodes, peers)


def provide_here(service: Service) -> None:
    image = service.compose.image
    if not build_transfer.layers([image]):
        _deliver(service, [node().name], service.nodes, _survey([image]))
        if not build_transfer.layers([image]):
            raise StepError(f"{service}: no node has this image any more, and a rollback builds nothing")


def is_delivered(node_name: str, image: str) -> bool:
    """Whether the node has confirmed to this process that it has the built image."""
    return (node_name, image) in _delivered


def perform(message: Json, report: Report) -> Json:
    """For this node or another. Returns what the node has of `images` afterwards."""
    # This node may still have the settings of the last release.
    if "vars" in message:
        override_settings(message["vars"])
    output: list[str] = []
    match message["verb"]:
        case "build":
            output = build_image.build(parse(Recipe, message["recipe"]), report)
        case "fetch":
            build_transfer.fetch(message["images"][0], message["source"], message["layers"], report)
    return {"architecture": os.uname().machine, "images": build_transfer.layers(message["images"]), "output": output}


def _result(name: str, message: Json, report: Report) -> Json:
    return perform(message, report) if name == node().name else build_peers.ask(name, message, report)


def _on(name: str, message: Json, report: Report) -> Peer:
    result = _result(name, message, report)
    return Peer(name, result["architecture"], result["images"])


def _survey(images: list[str]) -> list[Peer]:
    def query(name: str) -> Peer | None:
        try:
            return _on(name, {"verb": "list", "images": images}, lambda _text: None)
        except StepError as error:
            if name == node().name:
                raise
            progress.step(f"{name} exchanges no images for now: {error}")
            return None

    # Waits for a quorum.
    records.swarm()
    with ThreadPoolExecutor() as pool:
        return [peer for peer in pool.map(query, node().members) if peer]


def _deliver(service: Service, targets: list[str], nodes: list[str], peers: list[Peer]) -> None:
    image, by_name = service.compose.image, {peer.name: peer for peer in peers}
    builders = [] if is_rollback() else [*node().vars.builders, *nodes]
    copies = []
    for step in build_plan.steps(image, targets, builders, peers):
        if isinstance(step, Build):
            by_name[step.node] = _build(service, step.node)
        else:
            copies.append(step)
    with ThreadPoolExecutor(len(copies) or 1) as pool:
        receivers = list(pool.map(lambda copy: _copy(service, copy, by_name[copy.source].images[image]), copies))
    _delivered.update((peer.name, image) for peer in (*by_name.values(), *receivers) if image in peer.images)


def _copy(service: Service, copy: Copy, layers: list[str]) -> Peer:
    image = service.compose.image
    progress.step(f"{service.stack}: copying {version_of(image)} from {copy.source} to {copy.target}")
    message = {"verb": "fetch", "images": [image], "source": copy.source, "layers": layers}
    try:
        return _on(copy.target, message, _reporter(service, f" on {copy.target}"))
    except StepError as error:
        raise RetryLater(f"{service} cannot be copied from {copy.source} to {copy.target}: {error}") from error


def _reporter(service: Service, suffix: str = "") -> Report:
    def report(text: str) -> None:
        if text:
            show = progress.detail if text.startswith(build_plan.PRINTED) else progress.step
            show(f"{service.stack}: {build_plan.shortened(logs.shown(service, text))}{suffix}")
        progress.heartbeat()

    return report


def _build(service: Service, name: str) -> Peer:
    image = service.compose.image
    progress.step(f"{service.stack}: building {version_of(image)} on {name}")
    settings = {"build_reserve": reserve_of(name), "image_wait": node().vars.image_wait}
    try:
        message = {"verb": "build", "images": [image], "recipe": recipe_of(service).as_json(), "vars": settings}
        result = _result(name, message, _reporter(service))
    except RetryLater as error:
        output = [logs.shown(service, line)[-logs.LONGEST_LINE :] for line in error.output[-10:]]
        raise RetryLater(f"{service.stack}: {logs.shown(service, str(error))}", output) from error
    except StepError as error:
        logs.keep_build(service, [*error.output, f"The build failed on {name}: {error}"])
        raise _failure(service, name, error) from error
    # There is none if the image existed, or if the builder still runs an earlier release.
    if output := result.get("output", []):
        logs.keep_build(service, [*output, f"Built on {name}."])
    return Peer(name, result["architecture"], result["images"])


def _failure(service: Service, name: str, error: StepError) -> StepError:
    """Also keeps the log."""
    now = f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S}Z"
    texts = [logs.shown(service, line)[: logs.LONGEST_LINE] for line in error.output or [str(error)]]
    log = logs.Log([(now, text) for text in texts], None)
    logs.keep(service, {"ID": service.compose.image}, log, has_failed=True, is_build=True)
    _, printed = build_plan.failed_step(texts)
    index = log_plan.first_error([(now, text) for text in printed])
    telling = printed[-1 if index is None else index] if printed else ""
    cause = logs.shown(service, str(error))
    return ContainerError(
        f"{service.stack} {version_of(service.compose.image)} failed to build on {name}",
        verdicts.quoting(cause if len(cause) <= 250 or not error.output else f"{cause[:120]} ... {cause[-120:]}", telling),
        f"windlass app logs {service.stack} --failed",
        log.texts(),
    )
