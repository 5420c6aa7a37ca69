"""What a member's observations mean, and what follows from them."""

import json
from dataclasses import dataclass
from enum import Enum, auto

from .config_plan import LIMITS, MIB, Json

LASTING_LAG_SECONDS = 300
# This key names the member that has stopped to change the major version.
RESERVATION = "reserved"
# The component etcd changes this key with each manual override.
ETCD_OVERRIDE = "etcd-override"


class Role(Enum):
    PRIMARY = "primary"
    BLOCKED = "primary, waiting for a standby"
    UNCONFIRMED = "primary, not confirmed by Patroni"
    STANDBY = "standby"
    DETACHED = "standby, not replicating"
    STOPPED = "stopped"

    @property
    def is_active(self) -> bool:
        return self in (Role.PRIMARY, Role.STANDBY)


@dataclass(frozen=True)
class Server:
    """What a running PostgreSQL reports. `position` is how many bytes of log it has written or replayed."""

    in_recovery: bool
    streaming: bool
    needs_standby: bool
    synchronous: list[str]
    position: int
    paused: bool
    settings: dict[str, str]


def role_of(server: Server | None, holds_lock: bool) -> Role:
    if server is None:
        return Role.STOPPED
    if server.in_recovery:
        return Role.STANDBY if server.streaming else Role.DETACHED
    if not holds_lock:
        return Role.UNCONFIRMED
    return Role.BLOCKED if server.needs_standby and not server.synchronous else Role.PRIMARY


def may_lead(name: str, keys: dict[str, str]) -> bool:
    """A vacant lock is for the members that have every commit, or for the candidate of `patronictl failover`."""
    if "leader" in keys:
        return keys["leader"] == name
    if RESERVATION in keys and keys[RESERVATION] != name:
        return False
    sync, failover = (json.loads(keys.get(key) or "{}") for key in ("sync", "failover"))
    if not sync.get("leader") or (failover.get("member") == name and not failover.get("leader")):
        return True
    return name in [sync["leader"], *(sync.get("sync_standby") or "").split(",")]


def founding_keys(name: str, system: str, identity: str, shared: Json) -> dict[str, str | None]:
    """The keys with which the cluster continues from one member's data. `None` deletes a key."""
    return {
        **dict.fromkeys(["leader", "failover", "failsafe", "history", "status", RESERVATION]),
        "id": identity,
        "initialize": system,
        "config": json.dumps(shared),
        # Patroni promotes only the members that this key names.
        "sync": json.dumps({"leader": name}),
    }


def shares_history(identity: str, seen_override: str, keys: dict[str, str]) -> bool:
    """Whether only elections have moved the primary since a member was active. These lose no acknowledged commit."""
    return keys.get("id") == identity and keys.get(ETCD_OVERRIDE, seen_override) == seen_override


def newer_member(name: str, ranks: dict[str, int], keys: dict[str, str]) -> str | None:
    """The running member to bootstrap from instead of this one. For a stopped member, only etcd can tell."""
    best = max(ranks, key=ranks.__getitem__, default=None)
    if best is None:
        return None
    if name in ranks:
        return best if ranks[best] > ranks[name] else None
    sync = {"sync": keys.get("sync", "")}
    return best if may_lead(best, sync) and not may_lead(name, sync) else None


def rank(timeline: int, lsn: str) -> int:
    """Orders members by their data. What a former primary wrote after a promotion was never acknowledged."""
    high, low = lsn.split("/")
    return timeline << 48 | (int(high, 16) << 32 | int(low, 16)) >> 3


def next_restart(servers: dict[str, Server], desired: dict[str, str]) -> str | None:
    """Standbys raise a limit before the primary, but can lower it only after the primary."""

    def urgency(name: str) -> int:
        server = servers[name]
        if not server.in_recovery:
            return 1
        return 0 if server.paused or any(int(server.settings[limit]) < int(desired[limit]) for limit in LIMITS) else 2

    due = [name for name, server in servers.items() if server.settings != desired or server.paused]
    return min(due, key=urgency, default=None)


@dataclass(frozen=True)
class LagMark:
    """Where the primary was at some time."""

    position: int
    time: float
    failing: bool = False


def next_lag_mark(mark: LagMark | None, primary: int, replayed: int, now: float) -> LagMark:
    if mark is None or mark.position > primary:
        return LagMark(primary, now)
    if replayed >= mark.position:
        return LagMark(primary, now, mark.failing and primary - replayed > 16 * MIB)
    return LagMark(mark.position, mark.time, mark.failing or now - mark.time > LASTING_LAG_SECONDS)


def disk_reserve(disk_size: int) -> int:
    return min(1024 * MIB, disk_size // 10)


def log_for_absent_standby(desired: int, disk_size: int, free: int) -> int:
    """On a nearly full disk, writes matter more than sparing the standby a new copy."""
    return max(64 * MIB, 0 if free < disk_reserve(disk_size) else min(desired, disk_size // 10))


class OldData(Enum):
    """What becomes of a member's data when it is copied again."""

    KEEP = auto()
    ERASE_AFTERWARDS = auto()
    ERASE_FIRST = auto()


def old_data_fate(missing_room: int, size: int, is_redundant: bool, is_given_up: bool, has_kept: bool) -> OldData | None:
    """None if there is no room for the copy. While older data is kept, the owner chooses which to delete."""
    if missing_room <= 0:
        return OldData.ERASE_AFTERWARDS if is_redundant else OldData.KEEP
    may_erase = is_given_up and (is_redundant or not has_kept)
    return OldData.ERASE_FIRST if may_erase and size >= missing_room else None


@dataclass(frozen=True)
class Slot:
    name: str
    is_active: bool
    is_lost: bool
    kept_bytes: int


def is_neglected(slot: Slot, disk_size: int) -> bool:
    return slot.is_lost or (not slot.is_active and slot.kept_bytes > disk_reserve(disk_size))


def slot_to_drop(slots: list[Slot], disk_size: int, free: int) -> Slot | None:
    """Only just before the disk is full, and idle slots first. Some lag is normal for an active slot."""
    reserve = disk_reserve(disk_size)
    large = [slot for slot in slots if slot.kept_bytes > max(64 * MIB, reserve if slot.is_active else 0)]
    return max(large, key=lambda slot: (not slot.is_active, slot.kept_bytes), default=None) if free < reserve // 4 else None
