"""Runs a server outside the cluster, on a data directory that Patroni does not use."""

import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import node, servers
from .node import Failure

ISOLATED = [
    "--listen_addresses=",
    "--port=5432",
    "--ssl=off",
    "--archive_mode=off",
    "--primary_conninfo=",
    "--synchronous_standby_names=",
    "--max_logical_replication_workers=0",
    "--logging_collector=off",
]


@contextmanager
def server(folder: Path, *options: str) -> Iterator[str]:
    """Yields the directory of the server's socket."""
    postgres = node.programs_of(node.major_of(folder)) / "postgres"
    with tempfile.TemporaryDirectory() as socket, tempfile.TemporaryFile("w+", errors="replace") as log:
        shutil.chown(socket, "postgres")
        files = [f"--hba_file={folder}/pg_hba.conf", f"--ident_file={folder}/pg_ident.conf"]
        command = ["setpriv", "--pdeathsig=INT", str(postgres), f"-D{folder}", f"-k{socket}", *files, *ISOLATED, *options]
        with subprocess.Popen(command, cwd="/", env=node.ENVIRONMENT, stdout=log, stderr=log, **node.as_postgres()) as process:
            try:
                while servers.observe(socket) is None:
                    if process.poll() is not None:
                        log.seek(0)
                        raise Failure(f"PostgreSQL does not start in {folder}:\n{log.read()[-2000:]}")
                    time.sleep(0.5)
                yield socket
            finally:
                process.send_signal(signal.SIGINT)
