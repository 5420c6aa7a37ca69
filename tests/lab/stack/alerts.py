#!/usr/bin/python3
"""A webhook target that appends each notification to /var/log/alerts, one a line."""

import json
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

LOG = Path("/var/log/alerts")


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with LOG.open("a") as log:
            print(json.dumps(body, separators=(",", ":")), file=log)
        self.send_response(204)
        self.end_headers()


LOG.touch()
HTTPServer(("127.0.0.1", 8399), Receiver).serve_forever()
