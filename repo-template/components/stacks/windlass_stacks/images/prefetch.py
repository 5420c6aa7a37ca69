"""Has other nodes pull images before their turns. Each does so itself, because Swarm would not watch its disk."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import asdict
from functools import partial

from windlass_lib.docker import Json

from .. import progress
from ..builds import builds, peers as build_peers
from ..builds.work import Report
from ..definitions import Stack, reserve_of, short_image
from ..errors import OutdatedPeer, RetryLater, StepError
from ..swarm import helpers
from . import extra_images, images, pull_plan, pulls
from .pull_plan import Cause, Failure
from .pulls import Pull, PullError


def start(stacks: list[Stack], node_names: list[str]) -> None:
    """Lets the nodes with ample room download the new images while this node does. `deliver` finds what went wrong."""

    def download(name: str, wanted: list[str]) -> None:
        with suppress(StepError):
            _ask(name, wanted, lambda _text: None, is_untried=True)

    new = [service for stack in stacks for service in stack.services if not images.was_deployed(service, releases=None)]
    for name in node_names:
        wanted = sorted({service.compose.image for service in new if name in service.nodes})
        threading.Thread(target=download, args=(name, wanted), daemon=True).start()


def deliver(now: list[tuple[str, str]], later: list[tuple[str, str]]) -> None:
    """Takes pairs of a node and an image. What a node needs only `later`, it may still pull in its turn."""

    def to_node(name: str) -> None:
        needed = sorted({image for other, image in now if other == name and not builds.is_delivered(name, image)})
        has_pulled = _pull_on(name, needed, is_required=True)
        for image in needed:
            if images.is_built(image) or not has_pulled:
                progress.step(f"pulling {short_image(image)} on {name}")
                helpers.provide(name, image, [])
        try_on(name, sorted({image for other, image in later if other == name} - {*needed}))

    with ThreadPoolExecutor() as pool:
        list(pool.map(to_node, sorted({name for name, _ in (*now, *later)})))


def try_on(name: str, wanted: list[str]) -> bool:
    """Returns whether the node has the images now. Raises only if they would fail in its turn too."""
    return _pull_on(name, wanted, is_required=False)


def _pull_on(name: str, wanted: list[str], is_required: bool) -> bool:
    try:
        return _ask(name, wanted, partial(progress.follow, suffix=f" on {name}"))
    except PullError as error:
        if is_required or error.failure.cause in pull_plan.OUTLASTS_TURN:
            raise pulls.verdict(error.failure, "the image") from error
    except RetryLater:
        if is_required:
            raise
    return False


def _ask(name: str, wanted: list[str], report: Report, is_untried: bool = False) -> bool:
    """Returns False if the node takes no such request: it is new, or has an older copy of the component."""
    orders = [asdict(Pull(image, pulls.login_for(image), reserve_of(name))) for image in wanted if not images.is_built(image)]
    if not orders:
        return True
    has_begun = False

    def relay(text: str) -> None:
        nonlocal has_begun
        has_begun = True
        report(text)

    try:
        result = build_peers.ask(name, {"verb": "pull", "pulls": orders, "is_untried": is_untried}, relay)
    except (RetryLater, OutdatedPeer):
        if has_begun:
            raise
        return False
    if failure := result.get("failure"):
        raise PullError(Failure(**failure | {"cause": Cause(failure["cause"])}))
    return True


def answer(orders: list[Json], is_untried: bool, report: Report) -> Json:
    """The other side of `_ask`."""
    try:
        for pull in (Pull(**order) for order in orders):
            if not is_untried or pulls.free_space() >= pull_plan.AMPLE * pull.reserve:
                extra_images.provide(pull, report)
    except PullError as error:
        return {"failure": asdict(error.failure)}
    return {"failure": None}
