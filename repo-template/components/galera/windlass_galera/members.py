"""Lets this member read tables on all members, through a temporary account."""

import hashlib
import secrets
import time
from collections.abc import Iterator
from contextlib import contextmanager

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import text

from .server import Server
from .sql import Table

READER = "windlass_convert"
# For a member to apply the CREATE USER.
LOGIN_SECONDS = 60


def allow_reading(local: Server, table: Table) -> None:
    local.run(f"GRANT SELECT ON {table.sql} TO {READER}")


def _log_in(address: str, password: str) -> Server:
    host, _, port = address.rpartition(":")
    where = ("--no-defaults", f"--host={host}", f"--port={port}", "--compress", "--skip-ssl-verify-server-cert")
    server = Server((*where, f"--user={READER}"), password)
    deadline = time.monotonic() + LOGIN_SECONDS
    while not server.responds() and time.monotonic() < deadline:
        time.sleep(0.5)
    return server


@contextmanager
def connected(local: Server, expected: int) -> Iterator[dict[str, Server]]:
    """All members by name, with this one first."""
    addresses = local.run("SHOW GLOBAL STATUS LIKE 'wsrep_incoming_addresses'")[0][1].split(",")
    if len(addresses) < expected:
        raise Failure(f"only {len(addresses)} of {expected} members are up, and another may have rows. Run `windlass status`")
    ((own_name, own_address),) = local.select("@@wsrep_node_name, @@wsrep_node_incoming_address")
    password = secrets.token_hex()
    hashed = "*" + hashlib.sha1(hashlib.sha1(password.encode()).digest()).hexdigest().upper()
    try:
        local.run(f"CREATE OR REPLACE USER {READER} IDENTIFIED BY PASSWORD {text(hashed)}")
        others = [_log_in(address, password) for address in addresses if address != own_address]
        named = {server.select("@@wsrep_node_name")[0][0]: server for server in others}
        yield {own_name: local} | dict(sorted(named.items()))
    finally:
        local.run(f"DROP USER IF EXISTS {READER}")
