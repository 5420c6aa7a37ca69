"""The task `status`, and the health checks. The functions `watch_*` return their exit status."""

import json
import os
import time
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from . import api, kept, node, servers, slots
from .config_plan import HOME, MIB
from .member_plan import LagMark, Role, next_lag_mark, role_of
from .node import Failure

LAG_MARK = Path("/run/windlass-postgresql.lag")


def describe(role: Role, is_synchronous: bool) -> str:
    return "synchronous standby" if role is Role.STANDBY and is_synchronous else role.value


def table() -> None:
    found = servers.known_keys()
    primary = servers.find_primary()
    ahead = servers.observe(primary.address) if primary else None
    rows = [["NODE", "ROLE", "TIMELINE", "POSITION", "LAG"]]
    notes: list[str] = []
    for name, address in sorted(api.addresses(found).items()):
        row = [name, "not responding", "", "", ""]
        with suppress(Failure):
            if server := servers.observe(address):
                role = describe(role_of(server, servers.is_primary(address)), name in api.synchronous(found))
                timeline = servers.query(address, "IDENTIFY_SYSTEM", replication=True).split("|")[1]
                lag = f"{max(ahead.position - server.position, 0) / MIB:.1f} MiB" if ahead and server.in_recovery else ""
                row = [name, role, timeline, str(server.position), lag]
                notes += [f"{name}: {slots.describe(slot)}" for slot in slots.logical(address)]
        rows.append(row)
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        print("  ".join(map(str.ljust, row, widths)).rstrip())
    for note in notes:
        print(note)


def print_role() -> None:
    role = servers.local_role()
    if role in (Role.STOPPED, Role.UNCONFIRMED):
        raise Failure(f"this member is {role.value}")
    print("primary" if role in (Role.PRIMARY, Role.BLOCKED) else "standby")


def watch_role() -> int:
    role = servers.local_role()
    print(describe(role, role is Role.STANDBY and node.config().name in api.synchronous(servers.known_keys())))
    return int(not role.is_active)


def watch_lag() -> int:
    primary = servers.find_primary()
    ahead = servers.observe(primary.address) if primary and primary.name != node.config().name else None
    standby = servers.observe() if ahead else None
    if ahead is None or standby is None:
        LAG_MARK.unlink(missing_ok=True)
        return os.EX_TEMPFAIL
    earlier = LagMark(**json.loads(LAG_MARK.read_text())) if LAG_MARK.exists() else None
    mark = next_lag_mark(earlier, ahead.position, standby.position, time.monotonic())
    node.write(LAG_MARK, json.dumps(asdict(mark)))
    print(max(ahead.position - standby.position, 0))
    return int(mark.failing)


def watch_disk() -> int:
    print(f"{node.disk()[1] // MIB} MiB are free in {HOME}{kept.hint()}")
    return int(node.is_short_of_room())
