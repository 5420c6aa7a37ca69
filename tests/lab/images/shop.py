"""A site that stores a row, and a file where it has /uploads, for each POST. Some values of $VERSION are broken releases."""

import os
import signal
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlsplit

import pymysql

VERSION = os.environ["VERSION"]
UPLOADS = Path("/uploads")


def sql(statement, *values):
    if "DATABASE_URL" not in os.environ:
        return
    url = urlsplit(os.environ["DATABASE_URL"])
    with pymysql.connect(host=url.hostname, user=url.username, password=url.password, database=url.path[1:]) as connection:
        connection.cursor().execute(statement, values)
        # Long enough for every restart to meet a transaction.
        time.sleep(0.3 if values else 0)
        connection.commit()


class Shop(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self, work):
        try:
            if VERSION == "error":
                raise KeyError("PAYMENT_URL")
            status, body = 200, work() or f"{VERSION} on {os.environ['WINDLASS_NODE']}"
        except Exception as error:
            print(repr(error), flush=True)
            status, body = 500, repr(error)
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        if status != 200:
            self.send_header("X-Error", body)
        self.end_headers()
        self.wfile.write(body.encode())

    def store(self):
        if VERSION.endswith("typo"):
            raise KeyError("price")
        if VERSION == "hang":
            time.sleep(3600)
        name = self.path.rsplit("/", 1)[1]
        sql("INSERT INTO visits VALUES (%s)", name)
        if UPLOADS.is_dir():
            with (UPLOADS / name).open("w") as file:
                file.write(name)
                file.flush()
                os.fsync(file.fileno())

    def do_GET(self):
        if VERSION == "reset" and self.path.startswith("/items/"):
            self.close_connection = True
            return
        self.answer(lambda: sql("SELECT 1 FROM visits LIMIT 1"))

    def do_POST(self):
        self.answer(self.store)

    def log_message(self, *_):
        pass


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
if sys.argv[1:] == ["migrate"]:
    if VERSION == "bad-migration":
        sql("ALTER TABLE absent ADD price INT")
    # Not IF NOT EXISTS: in Galera, any DDL on a table can fail a transaction that writes to it.
    try:
        sql("SELECT 1 FROM visits LIMIT 1")
    except pymysql.ProgrammingError:
        sql("CREATE TABLE visits (name VARCHAR(64) PRIMARY KEY)")
    sql("CREATE TABLE IF NOT EXISTS migrations (id SERIAL, version TEXT)")
    sql("INSERT INTO migrations (version) VALUES (%s)", VERSION)
elif VERSION == "crash":
    sys.exit(f"cannot parse {os.environ.get('DATABASE_URL')}")
else:
    print(f"shop {VERSION} listens", flush=True)
    server = ThreadingHTTPServer(("", 8000), Shop)
    # HAProxy ends each health check with a reset.
    server.handle_error = lambda *_: None
    server.serve_forever()
