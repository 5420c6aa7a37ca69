"""Leads published ports to the active twins, or to the proxy of a trial. Open connections stay with their container.

This file must keep its path: a running process of any release removes the rules when it is gone (`stop_following`).
"""

import http.client
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from windlass_lib import docker, locks
from windlass_lib.docker import Json
from windlass_lib.process import attempt

from . import port_plan
from .errors import StepError
from .handover import standby
from .handover.plan import PORTS
from .port_plan import CHAIN, HOOK, IPV4, IPV6, Family
from .swarm import events
from .trial import proxy as trial_proxy
from .trial.proxy import Proxy

LOCK = "/run/windlass-stacks.steering"
# Exists while there are rules. It lists the ports that answer without a listener, for a roll to probe them too.
REDIRECTED = Path("/run/windlass-stacks.ports")
# Seconds until rules that another program has flushed are back.
RECHECK = 10


def has_listener(port: int) -> bool:
    return bool(attempt("ss", "-Hltn", f"sport = :{port}").stdout)


def steer() -> None:
    _steer_to(lambda: [twin for twin in docker.find("containers/json", label=PORTS) if port_plan.host_ports(twin)])


def _steer_to(find_twins: Callable[[], list[Json]]) -> None:
    with locks.on_file(LOCK):
        twins = sorted(find_twins(), key=lambda twin: twin["Created"])
        proxies = list(filter(trial_proxy.follow_containers, trial_proxy.running()))
        if not twins and not proxies and not REDIRECTED.exists():
            return
        active = [twin for twin in twins if not standby.has(twin)]
        REDIRECTED.write_text("".join(f"{port}\n" for twin in active for port in port_plan.host_ports(twin)))
        for family in (IPV4, IPV6):
            _load(family, twins, active, proxies)
        if not twins and not proxies:
            REDIRECTED.unlink()


def _load(family: Family, twins: list[Json], active: list[Json], proxies: list[Proxy]) -> None:
    nat, mangle = (_run(family.program, "-t", table, "-S").stdout.splitlines() for table in ("nat", "mangle"))
    # The kernel may lack IPv6.
    if family is IPV6 and not nat:
        return
    routes = {published: host for twin in active for published, host in port_plan.host_ports(twin, family).items()}
    hidden = {host for twin in twins for host in port_plan.host_ports(twin, family).values()}
    relays = [port_plan.Relayed(published, listen, proxy.is_local) for proxy in proxies for published, listen in proxy.ports]
    hidden |= {relay.listen for relay in relays}
    if not hidden and f"-N {CHAIN}" not in nat:
        return
    rules = [*port_plan.mangle_rules(mangle, hidden), *port_plan.nat_rules(nat, routes, family, relays), ""]
    loaded = _run(f"{family.program}-restore", "--noflush", given="\n".join(rules))
    if loaded.returncode:
        raise StepError(f"{family.program} refuses the rules that lead a port to its container: {loaded.stderr.strip()}")


def _run(program: str, *words: str, given: str = "") -> subprocess.CompletedProcess[str]:
    return attempt(program, "-w", *words, given=given)


def follow() -> None:
    """A twin has another host port after each crash or reboot."""
    last_error = ""
    while True:
        try:
            if events.wait(1 if last_error else RECHECK) or last_error or _were_flushed():
                steer()
            last_error = ""
        except (StepError, OSError, ValueError, http.client.HTTPException) as error:
            if repr(error) != last_error:
                print(last_error := repr(error), flush=True)


def _were_flushed() -> bool:
    return REDIRECTED.exists() and bool(_run(IPV4.program, "-t", "nat", "-C", "OUTPUT", *HOOK.split()).returncode)


def stop_following(*_signal: object) -> None:
    """The rules outlast a restart. They go with this file, because an older copy of the component would not remove them."""
    ended = [] if trial_proxy.SCRIPT.exists() else trial_proxy.running()
    for proxy in ended:
        trial_proxy.stop(proxy)
    if not Path(__file__).exists():
        _steer_to(list)
    elif ended:
        steer()
    sys.exit()
