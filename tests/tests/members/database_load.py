"""Writes rows through both addresses of the database proxy, and logs each request in /var/tmp/requests."""

import socket
import threading
import time
import uuid
from pathlib import Path

import pymysql

LOG = Path("/var/tmp/requests").open("a", buffering=1)  # noqa: SIM115
ADDRESSES = {"one": "198.19.33.1", "local": "198.19.33.2"}


def connect(writer: str) -> pymysql.Connection:
    password = Path("/var/tmp/password").read_text()
    return pymysql.connect(host=ADDRESSES[writer], user="shop", password=password, database="shop")


def request(connection: pymysql.Connection) -> str:
    row = uuid.uuid4().hex
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO orders VALUES (%s)", row)
        time.sleep(0.3)
        cursor.execute("SELECT @@wsrep_node_name")
        connection.commit()
        return f"{row} {cursor.fetchone()[0]}"


def load(writer: str, pooled: bool) -> None:
    kind = f"{socket.gethostname()} {'pool' if pooled else writer}"
    connection = None
    while True:
        try:
            if pooled and connection and is_alive(connection):
                result = request(connection)
            else:
                connection = connect(writer)
                result = request(connection)
            if not pooled:
                connection.close()
            LOG.write(f"ok {time.time():.1f} {kind} {result}\n")
        except (pymysql.Error, OSError) as error:
            LOG.write(f"failed {time.time():.1f} {kind} {error!r}\n")
            connection = None
        time.sleep(1 if pooled else 0.05)


def is_alive(connection: pymysql.Connection) -> bool:
    try:
        connection.ping(reconnect=False)
    except pymysql.Error:
        return False
    return True


for arguments in [("one", False), ("local", False), ("local", True)]:
    threading.Thread(target=load, args=arguments).start()
