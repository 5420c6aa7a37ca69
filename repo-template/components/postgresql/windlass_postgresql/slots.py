"""The owner's logical replication slots. Patroni leaves them alone, so a forgotten slot keeps log and dead rows."""

import json

from . import node, servers
from .config_plan import HOME, MIB
from .member_plan import Slot, is_neglected, slot_to_drop
from .node import Failure

# The slots that `protect_disk` has dropped, until the owner drops them too.
DROPPED = HOME / "dropped-slots"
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


def dropped() -> set[str]:
    return set(DROPPED.read_text().split()) if DROPPED.exists() else set()


def watch() -> int:
    try:
        present = logical()
    except Failure:
        # A stopped server has an alert of its own.
        return 0
    problems = {name: f"the logical slot {name} was dropped on a full disk" for name in dropped() - {it.name for it in present}}
    problems |= {slot.name: describe(slot) for slot in present if is_neglected(slot, node.disk()[0])}
    if not problems:
        return 0
    # After a switchover, the new primary may have a slot of the same name that is needed.
    name = min(problems)
    print(f"{problems[name]}; if nothing needs it: windlass run postgresql drop-slot {name} --node {node.config().name}")
    return 1


def drop(name: str) -> None:
    """PostgreSQL refuses this for an active slot."""
    if name in dropped():
        node.write(DROPPED, " ".join(dropped() - {name}))
    # A slot's name has only letters, digits and underscores.
    if name in [slot.name for slot in logical()]:
        servers.query(servers.LOCAL, f"SELECT pg_drop_replication_slot('{name}')")
        print(f"dropped the slot {name}")
    else:
        print("this member has no such slot")


def protect_disk() -> None:
    """`max_slot_wal_keep_size` is a share of the whole disk, which may have less free."""
    if node.is_short_of_room() and (slot := slot_to_drop(logical(), *node.disk())):
        print(f"the disk is nearly full, and {describe(slot)}, so it is dropped", flush=True)
        servers.query(
            servers.LOCAL,
            f"""SELECT pg_terminate_backend(active_pid, 5000), pg_drop_replication_slot(slot_name)
                FROM pg_replication_slots WHERE slot_name = '{slot.name}'""",
        )
        try:
            node.write(DROPPED, " ".join(dropped() | {slot.name}))
        finally:
            servers.query(servers.LOCAL, "CHECKPOINT", timeout=600)
