"""Finds and queries the PostgreSQL servers."""

import json
import socket
from contextlib import suppress
from typing import NamedTuple

from . import api, node
from .config_plan import PRIMARY_PORT, SHARED, TLS_LOGIN
from .member_plan import Role, Server, role_of
from .node import Failure, NotYet

LOCAL = "/run/postgresql"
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


def query(host: str, statement: str, timeout: float = 8, replication: bool = False) -> str:
    target = f"{conninfo(host)} dbname=postgres replication={int(replication)} options=-cstatement_timeout=0"
    return node.run(node.newest_programs() / "psql", "-XwqAt", "-d", target, "-c", statement, postgres=True, timeout=timeout)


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
