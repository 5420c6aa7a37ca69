"""Has Patroni move the primary role to a standby that has every commit."""

import os
import time
from contextlib import suppress

from . import api, node, servers
from .config_plan import HANDING_OVER
from .member_plan import RESERVATION, Role, role_of
from .node import Failure
from .servers import Primary


def before_stop() -> None:
    # systemd sets MAINPID only while Patroni lives.
    config = node.config()
    if "MAINPID" in os.environ and servers.is_primary(config.listen) and replicating(servers.LOCAL):
        found = api.keys()
        if RESERVATION not in found:
            # After a rename, Patroni still runs under the former name.
            hand_over(Primary(found.get("leader", config.name), config.listen), "")


def replicating(host: str) -> list[str]:
    return servers.query(host, "SELECT application_name FROM pg_stat_replication WHERE replay_lsn IS NOT NULL").split()


def switchover(target: str = "") -> None:
    members = node.config().members
    if target and target not in members:
        raise Failure(f"{target} is not a member; choose one of {', '.join(members)}")
    primary = servers.await_primary()
    if target == primary.name:
        print(f"{target} is already the primary")
        return
    standbys = replicating(primary.address)
    if not standbys or (target and target not in standbys):
        raise Failure(f"{target} is not replicating" if target else "no standby is replicating")
    try:
        if target and target not in api.synchronous(api.keys()):
            api.change_config(lambda shared: shared | {"synchronous_node_count": len(standbys)})
        hand_over(primary, target)
    finally:
        api.change_config(lambda shared: shared | {"synchronous_node_count": 1})


def hand_over(primary: Primary, target: str) -> None:
    def candidate() -> str | None:
        return next((name for name in api.synchronous(api.keys()) if target in ("", name)), None)

    def successor() -> Primary | None:
        found = servers.find_primary()
        takes_writes = found and role_of(servers.observe(found.address), holds_lock=True) is Role.PRIMARY
        return found if takes_writes and found != primary else None

    # Writes go on during this checkpoint, which shortens the one at shutdown. It fails on a full disk.
    with suppress(Failure):
        servers.query(primary.address, "CHECKPOINT", timeout=300)
    chosen = node.poll(20, candidate)
    if chosen is None:
        raise Failure(f"{target or 'the standby'} has not caught up, so {primary.name} stays the primary")
    try:
        if primary.address == node.config().listen:
            # New connections then wait in the proxies, instead of meeting a server that shuts down.
            node.write(HANDING_OVER, "")
            time.sleep(2)
        status, text = api.patroni(primary.address, "/switchover", {"leader": primary.name, "candidate": chosen}, timeout=60)
    finally:
        HANDING_OVER.unlink(missing_ok=True)
    # Patroni also answers 503 if the switchover is only slow.
    new = node.poll(60, successor) if status in (200, 503) else None
    if new is None:
        raise Failure(f"the switchover to {chosen} failed: {text}")
    if target not in ("", new.name):
        raise Failure(f"Patroni promoted {new.name} instead of {target}")
    print(f"{new.name} is now the primary")
