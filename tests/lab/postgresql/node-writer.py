#!/usr/bin/python3
"""node-writer.py LOG TABLE DSN: inserts rows from a node, and logs each attempt as writers.py does.

The line of an acknowledged row ends with the server's timeline. The session stays open, so that a deposed
primary is tried at once. A commit is never cancelled, because PostgreSQL would report that as a success.
"""

import socket
import sys
import time
from contextlib import closing

import psycopg2

LOG, TABLE, DSN = sys.argv[1:]
NODE = socket.gethostname()
INSERT = f"INSERT INTO {TABLE} (text) VALUES (%s) RETURNING left(pg_walfile_name(pg_current_wal_lsn()), 8)"


def record(outcome: str) -> None:
    with open(LOG, "a") as log:
        log.write(f"{time.time():.4f} {NODE} {outcome}\n")
    time.sleep(0.2)


def write_until_disconnected() -> None:
    with closing(psycopg2.connect(DSN)) as connection:
        connection.autocommit = True
        cursor = connection.cursor()
        while True:
            cursor.execute("SELECT pg_is_in_recovery()")
            if cursor.fetchall()[0][0]:
                record("standby")
                continue
            text = f"{time.time():.4f}-{NODE}"
            cursor.execute(INSERT, [text])
            record(f"201 {text} {cursor.fetchall()[0][0]}")


while True:
    try:
        write_until_disconnected()
    except psycopg2.Error as error:
        record(type(error).__name__)
