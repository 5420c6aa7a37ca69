#!/usr/bin/python3 -B
"""backup-tables.py [MB...]: time and peak memory of a backup, drill and restore of Galera, by default at 200 and 2000 MB.

It needs the packages of `scripts/setup.sh test mariadb`, and eight times the size in TMPDIR.
"""

import os
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path
from threading import Event

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "components"))

from mariadb_fixture import Backups, Member
from windlass_backups.galera import backup as galera_backup

# With InnoDB's overhead a row takes about 1 kB.
ROWS = "SELECT seq, 0, RANDOM_BYTES(100), REPEAT(MD5(seq), 25) FROM seq_{}_to_{}"
BATCH = 10_000


def resident(without: int) -> int:
    """The bytes of this process and its descendants."""
    processes = {}
    for path in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            fields = path.read_text().rpartition(")")[2].split()
            processes[int(path.parent.name)] = int(fields[1]), int(fields[21])
    family = [os.getpid()]
    for member in family:
        family += [child for child, (parent, _) in processes.items() if parent == member and child != without]
    return sum(processes[member][1] for member in family) * os.sysconf("SC_PAGE_SIZE")


def measure(label: str, step, live_server: int) -> None:
    done, began = Event(), time.monotonic()

    def peak() -> int:
        highest = 0
        while not done.wait(0.25):
            highest = max(highest, resident(live_server))
        return highest

    with ThreadPoolExecutor(1) as pool:
        sampler = pool.submit(peak)
        try:
            step()
        finally:
            done.set()
    print(f"{label}: {time.monotonic() - began:.0f} s, {sampler.result() / 1e6:.0f} MB", flush=True)


def run(megabytes: int) -> None:
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        member = Member(stack, folder / "member")
        backups, server, rows = Backups(stack, folder, member.server), member.process.pid, megabytes * 1000
        member.sql("CREATE DATABASE shop", "CREATE TABLE shop.orders (id INT PRIMARY KEY, paid INT, token BLOB, note TEXT)")
        batches = (f"INSERT INTO orders {ROWS.format(first, min(first + BATCH, rows) - 1)}" for first in range(0, rows, BATCH))
        member.sql("USE shop", "SET wsrep_on = 0, sql_log_bin = 0", *batches, "ANALYZE TABLE orders")
        size = member.sql("SELECT data_length DIV 1e6 FROM information_schema.tables WHERE table_name = 'orders'")
        print(f"{rows} rows, {size} MB")
        measure("dump and checksums", galera_backup.dump, server)
        member.sql(f"UPDATE shop.orders SET paid = 1 WHERE id < {rows // 20}")
        measure("logs", galera_backup.logs, server)
        measure("restore, on the store", lambda: backups.prepare("shop"), server)
        measure("restore, on the node", lambda: backups.apply("shop"), server)
        assert member.sql("SELECT COUNT(*), SUM(paid) FROM shop.orders") == f"{rows}\t{rows // 20}"
        measure("drill", backups.scratch, server)


for argument in sys.argv[1:] or ("200", "2000"):
    run(int(argument))
