"""Changes the cluster's major version: one member switches its data, and the others copy it.

One transaction in etcd decides. Before it, any failure leaves the cluster on the data that it had, with failover as
usual. After it, no member with that data can be promoted.
"""

import json
import os
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from . import api, conversion, kept, membership, node, replacement, servers, switchover, upgrade_checks, upgrade_plan
from .config_plan import DATA, PROGRAM, UNFINISHED
from .kept import Kind
from .member_plan import RESERVATION
from .node import Failure
from .replacement import Replacement
from .upgrade_plan import Direction, Step

UNIT = "windlass-postgresql-switch.service"
LOG = Path("/var/log/windlass-postgresql-switch.log")
RESERVATION_SECONDS = 45


def print_plan(task: str) -> None:
    # A conversion that was killed keeps its reservation until the lease ends.
    deadline = time.monotonic() + RESERVATION_SECONDS + 5
    while RESERVATION in (keys := api.keys()):
        if time.monotonic() > deadline:
            raise Failure(f"{keys[RESERVATION]} is still changing the version; see {LOG} there, and repeat the task afterwards")
        time.sleep(1)
    major = node.major_of(node.data_folder() or DATA)
    print(json.dumps(upgrade_plan.task_plan(Direction(task), list(node.config().members), major, keys)))


def run_step(task: str, value: str) -> int:
    direction = Direction(task)
    match Step(value):
        case Step.CHECK:
            upgrade_checks.check_member(direction)
        case Step.PREVIEW | Step.SWITCH if not has_source(direction):
            return os.EX_TEMPFAIL
        case Step.PREVIEW if direction is Direction.UP:
            upgrade_checks.preview_upgrade()
        case Step.PREVIEW:
            print(f"all databases will return to {kept.folders(Kind.BEFORE_UPGRADE)[-1]} on {node.config().name}")
        case Step.SWITCH:
            switch_in_unit(direction)
        case Step.FOLLOW:
            membership.follow_version()
        case Step.REPORT:
            report()
    return 0


def has_source(direction: Direction) -> bool:
    """Whether this member has the data from which the cluster will continue."""
    if direction is Direction.UP:
        return servers.is_primary(node.config().listen)
    change = upgrade_plan.last_change(api.keys())
    return bool(kept.folders(Kind.BEFORE_UPGRADE)) and (change is None or change.node == node.config().name)


def switch_in_unit(direction: Direction) -> None:
    """The unit outlives the owner's connection, and starts Patroni however it ends."""
    properties = [f"StandardOutput=append:{LOG}", f"ExecStopPost=-/bin/systemctl start --no-block {node.UNIT}"]
    options = ["--quiet", "--wait", "--collect", f"--unit={UNIT}", *(f"--property={entry}" for entry in properties)]
    LOG.touch(0o600)
    unread = f"--bytes=+{LOG.stat().st_size + 1}"
    with (
        subprocess.Popen(["systemd-run", *options, PROGRAM, "switch-version", direction.value]) as unit,
        subprocess.Popen(["tail", unread, "--follow", f"--pid={unit.pid}", LOG]),
    ):
        unit.wait()
    # systemd also reports success for a unit that was stopped.
    change = upgrade_plan.last_change(api.keys())
    if change is None or change.major != direction.major:
        raise Failure("the version was not changed, and the cluster continues with its data")
    if not membership.becomes_active():
        raise membership.start_failure()


def switch(task: str) -> None:
    direction = Direction(task)
    name = node.config().name
    if direction is Direction.DOWN and api.keys().get("leader", name) != name:
        switchover.switchover(name)
    with node.data_lock():
        try:
            with reservation(name, direction):
                node.report(f"stopping PostgreSQL on {name}")
                node.run("systemctl", "stop", node.UNIT)
                if direction is Direction.UP:
                    conversion.convert()
                    commit(UNFINISHED, Kind.BEFORE_UPGRADE)
                else:
                    with kept.claimed(kept.folders(Kind.BEFORE_UPGRADE)[-1]) as source:
                        commit(source, Kind.BEFORE_DOWNGRADE)
        finally:
            replacement.finish()


@contextmanager
def reservation(name: str, direction: Direction) -> Iterator[None]:
    """Keeps the other members from being promoted, for as long as this process reaches etcd."""
    lease = {"ID": api.etcd("lease/grant", {"TTL": RESERVATION_SECONDS})["ID"]}
    has_ended = threading.Event()

    def renew() -> None:
        while not has_ended.wait(3):
            with suppress(Failure):
                api.etcd("lease/keepalive", lease)

    # A downgrade must also work if the new version does not start.
    leaders = [name] if direction is Direction.UP else [name, None]
    conditions = [api.unchanged(RESERVATION, None), api.unchanged("id", node.identity())]
    if not any(api.store({RESERVATION: name}, [*conditions, api.unchanged("leader", it)], lease["ID"]) for it in leaders):
        raise Failure(f"{name} is no longer the primary")
    threading.Thread(target=renew, daemon=True).start()
    try:
        yield
    finally:
        has_ended.set()
        with suppress(Failure):
            api.etcd("lease/revoke", lease)


def commit(source: Path, kind: Kind) -> None:
    name = node.config().name
    system = node.system_identifier(source)
    identity = node.new_identity(system)
    values = upgrade_plan.switched_keys(api.keys(), name, node.major_of(source), system, identity)
    old_data = kept.new_path(kind)
    replacement.stage(Replacement(source.name, old_data.name, identity, is_copy=False))
    if not api.store(values, [api.unchanged(RESERVATION, name), api.unchanged("id", node.identity())]):
        raise Failure(f"{name} lost touch with etcd, so another member may have newer commits")
    node.report(f"{name} keeps its former data in {old_data}")


def report() -> None:
    version = servers.query(servers.await_primary().address, "SHOW server_version").split()[0]
    print(f"PostgreSQL {version} runs on {', '.join(node.config().members)}. {kept.LIST_COMMAND} lists the former data.")
    if kept.folders() and upgrade_checks.BACKUPS.exists():
        print(
            "Backups continue with a new base backup. The store reports the data as started anew, and keeps the earlier"
            " backups until you run `windlass run backup-store accept 'postgresql/*'`."
        )
