"""A shop whose orders fail as $RELEASE says. With the argument `db` it holds the schema's version, which `migrate` raises."""

import itertools
import os
import signal
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen

RELEASE, SCHEMA = os.environ.get("RELEASE", ""), os.environ.get("SCHEMA", "1")
ORDERS = itertools.count()
BALLAST = b"x" * (int(os.environ.get("MIB", "0")) << 20)


def order():
    if RELEASE == "typo" or (RELEASE == "flaky" and next(ORDERS) % 3 == 0):
        raise KeyError("price")
    if RELEASE == "crash":
        os._exit(1)
    if RELEASE == "hang":
        time.sleep(3600)


class Shop(BaseHTTPRequestHandler):
    schema = SCHEMA

    def answer(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def do_GET(self):
        if self.path.startswith("/schema"):
            Shop.schema = self.path.partition("=")[2] or Shop.schema
            return self.answer(200, Shop.schema)
        if self.path == "/poll":
            time.sleep(6)
        if self.path == "/stock" and urlopen("http://db:8000/schema").read().decode() > SCHEMA:
            return self.answer(500, RELEASE)
        self.answer(404 if self.path.endswith(".js") and self.path != f"/app.{RELEASE}.js" else 200, RELEASE)

    def do_POST(self):
        try:
            order()
        except KeyError as error:
            print(f"KeyError: {error}", flush=True)
            return self.answer(500, RELEASE)
        self.answer(200, RELEASE)

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 500

    def handle_error(self, *_):
        pass


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
if sys.argv[1:] == ["migrate"]:
    urlopen(f"http://db:8000/schema={SCHEMA}").read()
else:
    Server(("", 8000), Shop).serve_forever()
