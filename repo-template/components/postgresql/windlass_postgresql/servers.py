"""Finds and queries the PostgreSQL servers."""

import json
import socket
from contextlib import suppress
from typing import NamedTuple

from . import api, node
from .config_plan import PRIMARY_PORT, SHARED, TLS_LOGIN
from .member_plan import Role, Server, rank, role_of
from .node import Failure, NotYet

LOCAL = "/run/postgresql"
# These override whatever an application has set for its database.
SESSION_OPTIONS = "-cstatement_timeout=0 -csearch_path=pg_catalog -crole=none -cdefault_transaction_read_only=off"
OBSERVE = f"""
SELECT json_build_object(
    'in_recovery', pg_is_in_recovery(),
    'streaming', EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming' AND latest_end_lsn IS NOT NULL),
    'needs_standby', current_setting('synchronous_standby_names') <> '',
    'synchronous', ARRAY(SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'),
    'position', CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0',
    'paused', CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() ELSE false END,
    'settings', (SELECT json_object_agg(name, current_setting(name)) FROM unnest(ARRAY{list(SHARED)}) AS name))
"""


class Primary(NamedTuple):
    name: str
    address: str


def login(host: str) -> dict[str, str]:
    return {"host": host, "port": "5432", "user": "postgres", "connect_timeout": "5", **TLS_LOGIN}


def conninfo(host: str) -> str:
    return " ".join(f"{key}={value}" for key, value in login(host).items())


def quoted(value: str) -> str:
    """A value for a connection string or for postgresql.conf."""
    return "'" + value.replace("\\", "\\\\").replace("'", "\\'") + "'"


def target(host: str, database: str) -> str:
    return f"{conninfo(host)} dbname={quoted(database)} options={quoted(SESSION_OPTIONS)}"


def query(host: str, statement: str, timeout: float | None = 8, replication: bool = False, database: str = "postgres") -> str:
    source = f"{conninfo(host)} replication=1" if replication else f"{target(host, database)} client_encoding=UTF8"
    return node.run(node.newest_programs() / "psql", "-XwqAt", "-d", source, "-c", statement, postgres=True, timeout=timeout)


def column(host: str, statement: str, database: str = "postgres") -> list[str]:
    return list(json.loads(query(host, f"SELECT to_json(ARRAY({statement}))", timeout=300, database=database)))


def databases(host: str) -> list[str]:
    return column(host, "SELECT datname FROM pg_database WHERE datallowconn ORDER BY 1")


def identify(host: str) -> tuple[str, int]:
    """The server's system identifier, and the rank of its data."""
    system, timeline, lsn, _ = query(host, "IDENTIFY_SYSTEM", replication=True).split("|")
    return system, rank(int(timeline), lsn)


def observe(host: str = LOCAL) -> Server | None:
    try:
        return Server(**json.loads(query(host, OBSERVE)))
    except Failure:
        return None


def is_primary(address: str) -> bool:
    """The check of the database proxies."""
    with suppress(OSError), socket.create_connection((address, PRIMARY_PORT), timeout=2):
        return True
    return False


def local_role() -> Role:
    return role_of(observe(), is_primary(node.config().listen))


def known_keys() -> dict[str, str]:
    try:
        return api.keys(only_local=True)
    except NotYet:
        return {}


def find_primary() -> Primary | None:
    found = known_keys()
    for name, address in api.addresses(found).items():
        if found.get("leader", name) == name and is_primary(address):
            return Primary(name, address)
    return None


def await_primary() -> Primary:
    primary = node.poll(30, find_primary)
    if primary is None:
        raise NotYet("PostgreSQL has no primary; see `windlass status`")
    return primary
