"""Notes the secrets of a release for the logs, before its first container starts."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from ..builds import peers
from ..definitions import Stack, node
from ..errors import StepError
from . import archive


def remember(stacks: list[Stack], tells_others: bool) -> None:
    for stack in stacks:
        # A full disk must not fail the roll that would free it.
        with suppress(OSError):
            archive.remember_secrets(stack.name, _share(stack) if tells_others else None)


def _share(stack: Stack) -> dict[str, str]:
    """A container can start on a node that a failed roll never reaches. A node that is down starts none."""
    others = {name for service in stack.services for name in service.nodes} - {node().name}
    names = archive.unshared_secrets(stack.name) if others else {}
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda other: _tell(other, stack.name, names), others if names else ()))
    return names


def _tell(other: str, stack: str, names: dict[str, str]) -> None:
    with suppress(StepError):
        peers.ask(other, {"verb": "secrets", "stack": stack, "names": names}, lambda _text: None)
