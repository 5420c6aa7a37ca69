"""Stops the services of stacks while their data is replaced."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

from .system import Json


@contextmanager
def stopped(is_affected: Callable[[tuple[str, str]], bool]) -> Iterator[None]:
    """Chooses by stack and service."""
    # Only nodes with stacks have this package.
    from windlass_stacks import docker, services, spec

    def start(definition: Json) -> None:
        services.apply(definition, services.deployed(definition["Name"]))

    with ExitStack() as afterwards:
        for service in docker.find("services", label=spec.STACK):
            labels = service["Spec"]["Labels"]
            if labels.get(spec.KIND) in ("published", "internal") and is_affected((labels[spec.STACK], labels[spec.SERVICE])):
                afterwards.callback(start, service["Spec"])
                (services.stop if "Replicated" in service["Spec"]["Mode"] else services.remove)(service)
        yield
