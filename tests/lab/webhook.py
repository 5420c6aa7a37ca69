#!/usr/bin/python3
"""webhook.py ADDRESS PORT FILE: appends each notification to the file as a line, for as long as that file exists."""

import json
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

address, port, received = sys.argv[1], int(sys.argv[2]), Path(sys.argv[3])


class Handler(BaseHTTPRequestHandler):
    timeout = 5

    def do_POST(self) -> None:
        notification = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with received.open("a") as file:
            print(*(notification[key] for key in ("change", "kind", "subject", "time", "title")), file=file)
        self.send_response(204)
        self.end_headers()


server = HTTPServer((address, port), Handler)
server.timeout = 1
received.touch()
while received.exists():
    server.handle_request()
