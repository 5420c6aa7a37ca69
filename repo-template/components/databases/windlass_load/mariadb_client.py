"""Runs SQL through MariaDB's client. In binary mode it obeys no `system`, `source` or `tee` in its input."""

import json
import re
import secrets
import subprocess
import tempfile
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from windlass_lib.errors import Failure
from windlass_lib.process import attempt_bytes

from .statements import Statement
from .stream import unprivileged

OPTIONS = (
    *("--binary-mode", "--local-infile=0", "--comments", "--skip-reconnect", "-NB", "--connect-timeout=20"),
    *("--default-character-set=utf8mb4", "--max-allowed-packet=1G"),
    "--init-command=SET sql_mode = '', autocommit = 1, max_statement_time = 0, foreign_key_checks = 0, "
    "lock_wait_timeout = 60, wsrep_sync_wait = 1",
)
ESCAPES = {b"n": b"\n", b"t": b"\t", b"0": b"\0"}


def _complaint(log: bytes) -> str:
    """The client also prints the whole statement."""
    lines = log.decode(errors="replace").splitlines()
    return next((line for line in reversed(lines) if line.startswith("ERROR")), "".join(lines[-1:]))[:400].rstrip(".")


def as_root(*statements: str) -> list[list[bytes]]:
    done = attempt_bytes("mariadb", *OPTIONS, given=";\n".join(statements).encode())
    if done.returncode:
        raise Failure(_complaint(done.stderr))
    rows = (row.split(b"\t") for row in done.stdout.split(b"\n") if row)
    return [[re.sub(rb"\\(.)", lambda found: ESCAPES.get(found[1], found[1]), cell) for cell in row] for row in rows]


def select(columns: str, source: str) -> list[Any]:
    return [json.loads(row) for (row,) in as_root(f"SELECT JSON_ARRAY({columns}) FROM {source}")]


@dataclass(frozen=True)
class Login:
    # The option that names the server.
    server: str
    user: str
    password: str
    database: str

    def run(self, statements: Iterable[Statement]) -> None:
        """Stops at the first error. Each statement keeps its line, so that the error names a line of the dump."""
        who = [self.server, f"--user={self.user}", f"--database={self.database}", "--skip-ssl-verify-server-cert"]
        delimiter, written = f";{secrets.token_hex(6)};", 1
        with tempfile.TemporaryFile() as log:
            command = ["mariadb", "--no-defaults", *OPTIONS, *who, f"--delimiter={delimiter}"]
            client = unprivileged(command, subprocess.DEVNULL, log, MYSQL_PWD=self.password)
            assert client.stdin
            is_sent = False
            with suppress(BrokenPipeError), client:
                for line, statement in statements:
                    client.stdin.writelines((b"\n" * (line - written), statement, delimiter.encode()))
                    written = max(line, written) + statement.count(b"\n")
                is_sent = True
            if client.wait() or not is_sent:
                log.seek(max(log.seek(0, 2) - 4096, 0))
                raise Failure(_complaint(log.read()) or f"mariadb ended with status {client.returncode}")
