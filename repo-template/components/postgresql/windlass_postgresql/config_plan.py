"""Patroni's configuration: the node's own file, and the part that all members share through etcd."""

from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = dict[str, Any]

MIB = 1 << 20
PROGRAM = "/usr/local/sbin/windlass-postgresql"
ARCHIVER = "/usr/local/lib/windlass/archive-wal"
RUNTIME = Path("/run/windlass-patroni")
# While this file is recent, the primary keeps its port for the proxies closed.
HANDING_OVER = RUNTIME / "handing-over"
HOME = Path("/var/lib/postgresql/windlass")
DATA = HOME / "data"
# A complete copy of the primary, until Patroni moves it to DATA.
COPY = HOME / "copy"
# New data is made in UNFINISHED, and waits in READY while the old data is moved away.
UNFINISHED = HOME / "unfinished"
READY = HOME / "ready"
DISCARDED = HOME / "discarded"
CA = "/etc/windlass/etcd/ca.crt"
CERTIFICATE = "/etc/windlass/etcd/node.crt"
KEY = "/etc/windlass/etcd/node.key"
TLS_LOGIN = {"sslmode": "verify-ca", "sslrootcert": CA, "sslcert": CERTIFICATE, "sslkey": KEY}
API_PORT = 8008
PRIMARY_PORT = 8009

# A standby replays the log only while these are at least as high as on the primary.
LIMITS = {
    "max_connections": 100,
    "max_locks_per_transaction": 64,
    "max_prepared_transactions": 0,
    "max_wal_senders": 10,
    "max_worker_processes": 8,
}
# Patroni reads these only from etcd.
SHARED: Json = {**LIMITS, "max_replication_slots": 10, "track_commit_timestamp": False, "wal_level": "replica"}


@dataclass(frozen=True)
class Config:
    """The files server.json and live.json."""

    name: str
    address: str
    listen: str
    memory: str
    settings: Json
    members: dict[str, str]
    clients: list[str]
    standby_log: str
    stall_timeout: int
    live: Json


def mebibytes(size: str) -> int:
    if size.isdigit():
        return int(size) // MIB
    return (int(size[:-1]) << 10 * "BKMGTP".index(size[-1].upper())) // MIB


def as_text(settings: Json) -> dict[str, str]:
    return {name: ("on" if value else "off") if isinstance(value, bool) else str(value) for name, value in settings.items()}


def shared_settings(config: Config) -> dict[str, str]:
    return as_text({name: config.settings.get(name, default) for name, default in SHARED.items()})


def local_settings(config: Config, disk_size: int) -> dict[str, str]:
    tenth = max(disk_size // MIB // 10, 64)
    defaults = {
        "shared_buffers": f"{mebibytes(config.memory)}MB",
        "unix_socket_directories": "/run/postgresql",
        "ssl": "on",
        "ssl_ca_file": CA,
        "ssl_cert_file": CERTIFICATE,
        "ssl_key_file": KEY,
        "archive_mode": "always",
        "archive_command": f"test ! -x {ARCHIVER} || {ARCHIVER} %p",
        "max_wal_size": f"{min(1024, tenth)}MB",
        # For standbys that fall behind a bulk write. The guard keeps less for those that are absent.
        "max_slot_wal_keep_size": f"{3 * tenth}MB",
        "wal_compression": "lz4",
        # Commits wait this long for a synchronous standby that has gone silent.
        "wal_sender_timeout": "15s",
        "wal_receiver_timeout": "20s",
        # After a failover, commits wait until a standby has attached, and its first attempt comes too early.
        "wal_retrieve_retry_interval": "500ms",
        # Sessions of a dead node would hold their locks for two hours.
        "tcp_keepalives_idle": "10",
        "tcp_keepalives_interval": "5",
        "tcp_keepalives_count": "3",
        # For `windlass db queries`. Utility statements would be stored with their passwords.
        "shared_preload_libraries": "pg_stat_statements",
        "pg_stat_statements.track_utility": "off",
        "log_checkpoints": "off",
        "log_line_prefix": "%q%u@%d ",
    }
    chosen = as_text(config.settings | config.live)
    return defaults | {name: value for name, value in chosen.items() if name not in SHARED}


def access_rules(config: Config) -> list[str]:
    rules = [
        "local all all peer",
        "local replication postgres peer",
        "hostssl all,replication postgres all cert map=members",
        "host all postgres all reject",
    ]
    for address in sorted({"127.0.0.1", config.listen, *config.clients}):
        if ":" not in address:
            # The component postgresql-databases puts a user into this group while two passwords are valid.
            rules.append(f"host all +windlass_rotating {address}/32 pam pamservice=windlass-postgresql")
            rules.append(f"host all all {address}/32 scram-sha-256")
    return rules


def patroni_file(config: Config, programs: Path, disk_size: int, api_ca: Path) -> Json:
    """It has no section `bootstrap`, so Patroni can never create an empty cluster."""
    login = {"username": "postgres", **TLS_LOGIN}
    etcd = config.address if config.address == config.listen else "127.0.0.1"
    return {
        "namespace": "/windlass",
        "scope": "postgresql",
        "name": config.name,
        "log": {"level": "WARNING", "format": "%(levelname)s: %(message)s", "traceback_level": "DEBUG"},
        # Patroni learns of the other etcd members from this one.
        "etcd3": {"host": f"{etcd}:2379", "protocol": "https", "cacert": CA, "cert": CERTIFICATE, "key": KEY},
        "restapi": {
            "listen": f"{config.listen}:{API_PORT}",
            "connect_address": f"{config.address}:{API_PORT}",
            "cafile": str(api_ca),
            "certfile": CERTIFICATE,
            "keyfile": KEY,
            "verify_client": "required",
        },
        "ctl": {"cacert": CA, "certfile": CERTIFICATE, "keyfile": KEY},
        # A watchdog would reset the whole node, with its applications.
        "watchdog": {"mode": "off"},
        "postgresql": {
            "listen": f"{config.listen}:5432",
            "connect_address": f"{config.address}:5432",
            "data_dir": str(DATA),
            "bin_dir": str(programs),
            "pgpass": str(RUNTIME / "pgpass"),
            "use_unix_socket": True,
            "use_unix_socket_repl": True,
            "use_pg_rewind": True,
            "authentication": {"superuser": login, "replication": login},
            "pre_promote": f"{PROGRAM} before-promotion",
            "create_replica_methods": ["copy", "basebackup"],
            "copy": {"command": f"/bin/mv -T {COPY} {DATA}", "no_params": True},
            "pg_hba": access_rules(config),
            "pg_ident": ["members /^.*$ postgres"],
            "parameters": local_settings(config, disk_size),
        },
    }


def slot_name(member: str) -> str:
    return member.lower().replace("-", "_").replace(".", "_")[:63]


def roster(shared: Json) -> set[str]:
    """The members that have replicated and were not forgotten since, whether or not they are up."""
    return set(shared.get("windlass_members", []))


def with_roster(shared: Json, members: set[str]) -> Json:
    former = {slot_name(member) for member in roster(shared)}
    other_slots = {name: slot for name, slot in shared.get("slots", {}).items() if name not in former}
    return shared | {
        "windlass_members": sorted(members),
        # With two members, or while the third is being copied, the loss of a standby must not stop writes.
        "synchronous_mode_strict": len(members) >= 3,
        # Patroni 3 would drop an absent member's slot after `ttl`.
        "slots": other_slots | {slot_name(member): {"type": "physical"} for member in sorted(members)},
    }


def with_settings(shared: Json, config: Config) -> Json:
    logical = {"type": "logical"}
    ignored = [entry for entry in shared.get("ignore_slots") or [] if entry != logical]
    return shared | {
        # Patroni's minimum. A primary that is cut off steps down within loop_wait + 2 * retry_timeout.
        "ttl": 20,
        "loop_wait": 2,
        "retry_timeout": 7,
        "primary_start_timeout": 5,
        "synchronous_mode": True,
        "synchronous_node_count": 1,
        # The synchronous standby has every acknowledged commit, however much uncommitted log it lacks.
        "maximum_lag_on_failover": 1 << 50,
        # Without etcd, the primary goes on for as long as it reaches every other member.
        "failsafe_mode": True,
        "member_slots_ttl": 0,
        # Patroni would drop a subscriber's slot whenever it is idle.
        "ignore_slots": [*ignored, logical] if config.settings.get("wal_level") == "logical" else ignored,
        "max_timelines_history": 20,
        "postgresql": {"parameters": shared_settings(config) | {"wal_keep_size": "64MB"}},
    }
