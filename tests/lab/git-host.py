#!/usr/bin/python3
"""git-host.py ADDRESS FOLDER: serves the folder's Git repositories over HTTPS with its `host.pem`, while that file exists.

It also stands in for ntfy, and appends each message to `messages`. Like Debian 13's ntfy, it cannot replace messages.
"""

import os
import ssl
import subprocess
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

address, folder = sys.argv[1], Path(sys.argv[2])


class Handler(BaseHTTPRequestHandler):
    timeout = 30

    def do_GET(self) -> None:
        path, _, query = self.path.partition("?")
        request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if ".git/" not in path and path.count("/") > 1:
            self.send_error(404)
            return
        if ".git/" not in path:
            with (folder / "messages").open("ab") as file:
                file.write(request + b"\n")
            self.respond([], b"{}")
            return
        variables = {
            "GIT_PROJECT_ROOT": str(folder),
            "GIT_HTTP_EXPORT_ALL": "1",
            "GIT_PROTOCOL": self.headers.get("Git-Protocol", ""),
            "CONTENT_TYPE": self.headers.get("Content-Type", ""),
            "PATH_INFO": path,
            "QUERY_STRING": query,
            "REMOTE_USER": "you",
            "REQUEST_METHOD": self.command,
        }
        response = subprocess.check_output(["git", "http-backend"], input=request, env=os.environ | variables)
        head, _, body = response.partition(b"\r\n\r\n")
        self.respond(head.decode().splitlines(), body)

    def do_POST(self) -> None:
        self.do_GET()

    def respond(self, headers: list[str], body: bytes) -> None:
        self.send_response(200)
        for header in [*headers, f"Content-Length: {len(body)}"]:
            self.send_header(*header.split(": ", 1))
        self.end_headers()
        self.wfile.write(body)


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(folder / "host.pem")
server = ThreadingHTTPServer((address, 443), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.timeout = 1
while (folder / "host.pem").exists():
    server.handle_request()
