"""The tasks behind `windlass db dump` and `db tunnel`. Each prints one line of JSON, and then its data."""

import json
import os
import subprocess
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field

from ..errors import Failure

# Without owners and grants, a dump also loads where the roles are missing.
PG_DUMP_OPTIONS = ("--no-owner", "--no-privileges", "--encoding=UTF8", "--lock-wait-timeout=60000")
MARIADB_DUMP_OPTIONS = (
    "--single-transaction",
    "--routines",
    "--events",
    "--hex-blob",
    "--no-tablespaces",
    "--max-allowed-packet=1G",
)


@dataclass(frozen=True)
class Endpoint:
    engine: str
    address: str
    port: int
    database: str
    user: str
    password: str = field(repr=False)


def dump(database: str, command: Sequence[str]) -> None:
    """Compresses on the node, because the owner's link is the slowest part."""
    print(json.dumps({"database": database}), flush=True)
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as dumper:
        compressed = subprocess.call(["nice", "gzip", "-3"], stdin=dumper.stdout)
    if compressed or dumper.returncode:
        raise Failure(f"the dump of {database} did not reach its end")


def relay(endpoint: Endpoint, *prefix: str) -> None:
    """Connects standard input and output to the server. `prefix` is a command that runs the relay."""
    print(json.dumps(asdict(endpoint)), flush=True)
    command = [*prefix, "socat", "STDIO", f"TCP:{endpoint.address}:{endpoint.port},nodelay,connect-timeout=10"]
    os.execvp(command[0], command)
