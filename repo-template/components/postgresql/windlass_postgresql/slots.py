"""The owner's logical replication slots. Patroni leaves them alone, so a forgotten slot keeps log and dead rows."""

import json

from . import node, servers
from .config_plan import MIB
from .member_plan import Slot, is_neglected, slot_to_drop
from .node import Failure

LOGICAL = """
SELECT json_build_object('name', slot_name, 'is_active', active, 'is_lost', wal_status IS NOT DISTINCT FROM 'lost', 'kept_bytes',
    coalesce(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - restart_lsn, 0))
FROM pg_replication_slots WHERE slot_type = 'logical' ORDER BY slot_name
"""


def logical(host: str = servers.LOCAL) -> list[Slot]:
    return [Slot(**json.loads(line)) for line in servers.query(host, LOGICAL).splitlines()]


def describe(slot: Slot) -> str:
    state = "has lost its log" if slot.is_lost else f"keeps {slot.kept_bytes // MIB} MiB of log"
    return f"the {'active' if slot.is_active else 'idle'} logical slot {slot.name} {state}"


def watch() -> int:
    try:
        neglected = [slot for slot in logical() if is_neglected(slot, node.disk()[0])]
    except Failure:
        # A stopped server has an alert of its own.
        return 0
    print("; ".join(map(describe, neglected)))
    return int(bool(neglected))


def drop(name: str) -> None:
    if name not in [slot.name for slot in logical()]:
        print("this member has no such slot")
        return
    # PostgreSQL allows only letters, digits and underscores in the name.
    disconnect = f"SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots WHERE slot_name = '{name}'"
    servers.query(servers.LOCAL, f"{disconnect}; SELECT pg_drop_replication_slot('{name}')")
    print(f"dropped the slot {name}", flush=True)


def protect_disk() -> None:
    """`max_slot_wal_keep_size` is a share of the whole disk, which may have less free."""
    if node.is_short_of_room() and (slot := slot_to_drop(logical())):
        print(f"the disk is nearly full, and {describe(slot)}", flush=True)
        drop(slot.name)
        servers.query(servers.LOCAL, "CHECKPOINT", timeout=600)
