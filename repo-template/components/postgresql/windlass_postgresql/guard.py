"""Runs beside Patroni: opens the proxies' port on the primary, ends a hung Patroni, and tends etcd, disk and indexes."""

import json
import select
import socket
import threading
import time
from collections.abc import Callable
from contextlib import suppress

from . import api, collations, history, node, servers, settings, slots, switchover
from .config_plan import DATA, HANDING_OVER, MIB, PRIMARY_PORT, mebibytes, roster, slot_name, with_roster
from .member_plan import disk_reserve, log_for_absent_standby
from .node import Failure


def accepts_writes() -> bool:
    """By PostgreSQL's files, which are cheap enough to read several times a second."""
    with suppress(OSError):
        if 0 <= time.time() - HANDING_OVER.stat().st_mtime < 15:
            return False
    with suppress(OSError, IndexError):
        lines = (DATA / "postmaster.pid").read_text().splitlines()
        return lines[7].strip() == "ready" and not (DATA / "standby.signal").exists()
    return False


class Guard:
    def __init__(self) -> None:
        self.config = node.config()
        self.is_primary = False
        self.misses = 0
        self.next_probe = 0.0
        self.has_left_full_disk = False
        self.reindexing = collations.Reindexing()

    def serve_port(self) -> None:
        if not self.is_primary:
            return
        self.reindexing = collations.Reindexing()
        with socket.create_server((self.config.listen, PRIMARY_PORT)) as port:
            port.setblocking(False)
            print("this node is the primary", flush=True)
            while self.is_primary:
                if select.select([port], [], [], 0.25)[0]:
                    with suppress(OSError):
                        port.accept()[0].close()
        print("this node is no longer the primary", flush=True)

    def probe_patroni(self) -> None:
        writable = accepts_writes()
        self.is_primary &= writable
        if writable == self.is_primary and time.monotonic() < self.next_probe:
            return
        self.next_probe = time.monotonic() + (2 if writable else 5)
        try:
            if writable:
                status, text = api.patroni(self.config.listen, "/primary")
                self.is_primary = status == 200 and json.loads(text).get("role") in ("primary", "master")
            if self.is_primary or api.patroni(self.config.listen, "/liveness")[0] == 200:
                self.misses = 0
            else:
                self.count_miss()
                time.sleep(2)
        except api.TimedOut:
            self.count_miss()
        except Failure:
            # Patroni is starting, stopping or loading new certificates. Only the last leaves the primary as it is.
            self.misses = 0
            self.is_primary = self.is_primary and servers.observe() is not None
            time.sleep(0.5)

    def count_miss(self) -> None:
        """Counts probes rather than time, which also passes while the whole machine is frozen."""
        self.misses += 1
        # Five take about as long as the lock lasts. Where no standby could take over, a slow server is better than none.
        limit = 5 if accepts_writes() and len(node.members()) > 1 else 40
        if self.misses >= limit:
            self.misses = 0
            if node.is_running():
                print("Patroni hangs, so it is killed together with PostgreSQL", flush=True)
                self.is_primary = False
                node.run("systemctl", "kill", "--signal=KILL", node.UNIT)

    def reload_certificates(self) -> None:
        if settings.STARTED_WITH.exists() and not settings.api_ca().exists():
            node.run("systemctl", "reload", node.UNIT)

    def tend_etcd(self) -> None:
        if not self.is_primary:
            return
        found = api.keys()
        if found.get("leader") == self.config.name and "id" not in found:
            # etcd was rebuilt under a running primary, which has every commit.
            api.create("sync", json.dumps({"leader": self.config.name}))
            api.create("id", node.identity())
        # Windlass cannot forget a node that was renamed, or whose file was deleted.
        if gone := roster(json.loads(found.get("config", "{}"))) - set(api.addresses(found)):
            api.change_config(lambda shared: with_roster(shared, roster(shared) - gone))
        move_etcd_leader(api.synchronous(found))

    def release_log(self) -> None:
        if not self.is_primary or len(node.members()) < 2:
            return
        limit = log_for_absent_standby(mebibytes(node.config().standby_log) * MIB, *node.disk())
        released = servers.query(
            servers.LOCAL,
            f"""SELECT (pg_replication_slot_advance(slot_name, pg_current_wal_flush_lsn())).slot_name FROM pg_replication_slots
                WHERE slot_type = 'physical' AND NOT active AND pg_current_wal_lsn() - restart_lsn > {limit}""",
        )
        if released:
            print(f"dropping over {limit // MIB} MiB of log that was kept for {', '.join(released.split())}", flush=True)
            servers.query(servers.LOCAL, "CHECKPOINT", timeout=600)

    def reindex(self) -> None:
        """The libraries change only with a restart or with the primary, whatever the cause: an upgrade, or a newer machine."""
        term = self.reindexing
        problems = term.attempt() if self.is_primary and not term.is_complete else []
        if not problems:
            collations.PROBLEM.unlink(missing_ok=True)
            return
        print(*problems, sep="\n", flush=True)
        node.write(collations.PROBLEM, problems[0] + "\n")
        node.poll(300, lambda: not self.is_primary or self.reindexing is not term)

    def leave_full_disk(self) -> None:
        """Patroni keeps a primary whose writes fail. Only once for each shortage, because the other disks may be as full."""
        total, free = node.disk()
        if free >= disk_reserve(total):
            self.has_left_full_disk = False
        elif self.is_primary and free < disk_reserve(total) // 8 and not self.has_left_full_disk:
            print("the disk is full, so a standby is to take over", flush=True)
            self.has_left_full_disk = True
            switchover.switchover()


def renew_lost_slots() -> None:
    """In newer versions, a slot that has exceeded its limit never keeps log again."""
    names = [slot_name(member) for member in node.members()]
    if len(names) > 1 and servers.observe():
        servers.query(
            servers.LOCAL,
            f"""SELECT pg_drop_replication_slot(slot_name), pg_create_physical_replication_slot(slot_name, true)
                FROM pg_replication_slots WHERE slot_name = ANY (ARRAY{names}) AND wal_status = 'lost' AND NOT active""",
        )


def move_etcd_leader(standbys: list[str]) -> None:
    """A new etcd leader renews all leases, so losing both leaders at once would delay the failover."""
    if not standbys:
        return
    status = api.etcd("maintenance/status", {}, only_local=True)
    if status.get("leader") != status["header"]["member_id"]:
        return
    for member in api.etcd("cluster/member/list", {}, only_local=True)["members"]:
        if member.get("name") == standbys[0] and not member.get("isLearner"):
            # etcd refuses writes while it waits for the successor, so that one must be up.
            address = api.addresses(api.keys())[standbys[0]]
            if api.request(address, 2379, "/health", None, timeout=3)[0] == 200:
                api.etcd("maintenance/transfer-leadership", {"targetID": member["ID"]}, only_local=True)


def repeat(job: Callable[[], None], seconds: float) -> None:
    reported = None
    while True:
        try:
            job()
            reported = None
        except Exception as error:  # A job must outlive whatever it meets.
            if str(error) != reported:
                reported = str(error)
                print(f"{job.__name__}: {error}", flush=True)
        time.sleep(seconds)


def main() -> None:
    guard = Guard()
    with suppress(OSError):
        settings.GUARD_STARTED_WITH.write_text(settings.guard_digest())
    jobs = [
        (guard.probe_patroni, 0.25),
        (guard.reload_certificates, 1),
        (guard.tend_etcd, 5),
        (guard.release_log, 10),
        (guard.leave_full_disk, 2),
        (guard.reindex, 1),
        (renew_lost_slots, 30),
        (slots.protect_disk, 5),
        (history.record, 10),
    ]
    for job in jobs:
        threading.Thread(target=repeat, args=job, daemon=True).start()
    repeat(guard.serve_port, 0.1)
