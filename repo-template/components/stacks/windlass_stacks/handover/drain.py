"""Takes an instance out of service without failing a request.

A refused connection makes every edge retry on the next node, whatever the method. Stopping the container is not enough:
Swarm disconnects it before it can finish its requests.
"""

import time
from collections.abc import Callable, Iterable

from windlass_lib.docker import Json
from windlass_lib.process import attempt

from .. import port_plan
from ..definitions import node
from ..errors import StepError
from ..status.health import PROBE_SOURCES
from . import drain_plan
from .sockets import Sockets


def close(ports: Iterable[int]) -> None:
    _change(lambda closed: closed | {*ports})


def reopen(ports: Iterable[int] | None = None) -> None:
    """By default all."""
    _change(lambda closed: set() if ports is None else closed - {*ports})


def _change(wanted: Callable[[set[int]], set[int]]) -> None:
    for program, exempt_source in (("iptables", PROBE_SOURCES), ("ip6tables", None)):
        listed = attempt(program, "-w", "-S").stdout.splitlines()
        rules = drain_plan.rules(listed, wanted(drain_plan.closed_ports(listed)), exempt_source)
        if not rules:
            continue
        loaded = attempt(f"{program}-restore", "-w", "--noflush", given=rules)
        if loaded.returncode:
            raise StepError(f"{program} refuses the rules that drain a port: {loaded.stderr.strip()}")


def drain(containers: list[Json], also: Iterable[int] = ()) -> None:
    """Refuses new connections to the containers' ports, and `also` to those; waits for the requests under way."""
    close({*also, *(port for container in containers for port in port_plan.host_ports(container))})
    await_clear(list(map(Sockets, containers)), node().vars.drain, node().vars.notice)


def await_clear(containers: list[Sockets], seconds: float, idle_from: float) -> bool:
    """Whether their requests have ended in time. Idle connections count for the first `idle_from` seconds."""
    began = time.monotonic()
    was_clear = False
    while (waited := time.monotonic() - began) < seconds:
        is_clear = drain_plan.is_clear(
            [line for container in containers for line in container.connections()], waited >= idle_from
        )
        # Twice, because a connection may be on its way through Docker's proxy.
        if is_clear and was_clear:
            return True
        was_clear = is_clear
        time.sleep(0.1)
    return False
