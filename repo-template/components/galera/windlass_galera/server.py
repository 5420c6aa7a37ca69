"""Runs SQL through MariaDB's client: on this member, on another, or on a private server."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from windlass_lib.errors import Failure

from .sql import SYSTEM_DATABASES, Table

OPTIONS = (
    *("--binary-mode", "--comments", "--skip-reconnect", "--quick", "-NB", "--connect-timeout=20"),
    *("--default-character-set=utf8mb4", "--max-allowed-packet=1G"),
)
# Accepts every value that a table may already have. A reader waits for as long as the cluster takes to write.
SESSION = (
    "sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone = '+00:00', autocommit = 1, "
    "max_statement_time = 0, net_write_timeout = 86400, wait_timeout = 86400"
)
ESCAPES = {b"n": b"\n", b"t": b"\t", b"0": b"\0"}
# Works before the member is synced, and changes nothing on the others. MariaDB's own tables are Aria.
UNREPLICATED = "wsrep_on = OFF, sql_log_bin = OFF, enforce_storage_engine = NULL"


@dataclass(frozen=True)
class Server:
    options: tuple[str, ...] = ()
    password: str = field(default="", repr=False)
    session: str = "wsrep_sync_wait = 15"

    @contextmanager
    def _client(self, stdin: Any, stdout: int) -> Iterator["subprocess.Popen[bytes]"]:
        command = ["mariadb", *self.options, *OPTIONS, f"--init-command=SET {SESSION}, {self.session}"]
        # The client finds root's option file in $HOME.
        environment = os.environ | {"HOME": "/root"} | ({"MYSQL_PWD": self.password} if self.password else {})
        with tempfile.TemporaryFile() as log:
            client = subprocess.Popen(command, stdin=stdin, stdout=stdout, stderr=log, env=environment)
            with suppress(BrokenPipeError), client:
                yield client
            if client.wait():
                # The client also prints the failed statement.
                log.seek(max(log.seek(0, 2) - 4096, 0))
                errors = re.findall(r"(?m)^ERROR [^:]*: (.*)", log.read().decode(errors="replace"))
                raise Failure(errors[-1] if errors else f"mariadb ended with status {client.returncode}")

    def lines(self, *statements: str) -> Iterator[bytes]:
        """The rows of the results as they arrive."""
        with tempfile.TemporaryFile() as script:
            script.write(";\n".join(statements).encode())
            script.seek(0)
            with self._client(script, subprocess.PIPE) as client:
                assert client.stdout
                try:
                    yield from (line[:-1] for line in client.stdout)
                except BaseException:
                    client.kill()
                    raise

    def run(self, *statements: str) -> list[list[str]]:
        rows = (line.split(b"\t") for line in self.lines(*statements))
        return [[re.sub(rb"\\(.)", lambda found: ESCAPES.get(found[1], found[1]), cell).decode() for cell in row] for row in rows]

    def feed(self, script: Iterable[bytes]) -> None:
        with self._client(subprocess.PIPE, subprocess.DEVNULL) as client:
            assert client.stdin
            try:
                client.stdin.writelines(script)
            except BaseException:
                client.kill()
                raise

    def select(self, columns: str, source: str = "DUAL") -> list[Any]:
        return [json.loads(row) for (row,) in self.run(f"SELECT JSON_ARRAY({columns}) FROM {source}")]

    def has(self, table: Table) -> bool:
        return bool(self.select("1", f"information_schema.tables WHERE {table.condition()}"))

    def tables(self, condition: str = "TRUE") -> list[Table]:
        """The applications' tables."""
        where = f"table_schema NOT IN {SYSTEM_DATABASES} AND table_type != 'VIEW' AND {condition}"
        return sorted(Table(*row) for row in self.select("table_schema, table_name", f"information_schema.tables WHERE {where}"))

    def responds(self) -> bool:
        with suppress(Failure):
            return bool(self.select("1"))
        return False


@contextmanager
def private_server(*options: str) -> Iterator[Server]:
    """A server outside the cluster, which only root and MariaDB's own user can reach."""
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile() as log:
        shutil.chown(folder, "mysql")
        socket = f"--socket={folder}/socket"
        command = ["/usr/sbin/mariadbd", *options, "--user=mysql", socket, f"--pid-file={folder}/pid", "--skip-log-error"]
        command += ["--wsrep-on=OFF", "--skip-networking", "--skip-grant-tables", "--skip-slave-start"]
        server = Server(("--no-defaults", socket), session=UNREPLICATED)
        with subprocess.Popen(command, stdout=log, stderr=log) as process:
            try:
                while not server.responds():
                    if process.poll() is not None:
                        log.seek(0)
                        errors = re.findall(r"\[ERROR\] (.*)", log.read().decode(errors="replace"))
                        raise Failure(f"MariaDB cannot open the data: {'; '.join(errors[:3])}")
                    time.sleep(0.2)
                yield server
            finally:
                process.terminate()


def configured_options(file: Path | None = None) -> list[str]:
    """The server's options in the order in which it reads them, from one file or from all."""
    command = ["my_print_defaults", *([f"--defaults-file={file}"] if file else []), "--mysqld"]
    # The server does not read root's own option file.
    return subprocess.check_output(command, text=True, env=os.environ | {"HOME": "/nonexistent"}).splitlines()
