"""Puts a password in front of the machine's registry and of the Git repository /root/tool."""

import base64
import http.client
import shutil
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer


class Private(SimpleHTTPRequestHandler):
    # BuildKit tries TLS first, and falls back only if the refusal has a status line.
    default_request_version = "HTTP/1.0"

    def do_GET(self) -> None:
        if not base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).endswith(b":open-sesame"):
            self.send_response(401)
            self.send_header("WWW-Authenticate", 'Basic realm="private"')
            self.end_headers()
        elif self.path.startswith("/tool/"):
            super().do_GET()
        else:
            registry = http.client.HTTPConnection("127.0.0.1", 5001)
            registry.request(self.command, self.path, headers={"Accept": ", ".join(self.headers.get_all("Accept", []))})
            answer = registry.getresponse()
            self.send_response_only(answer.status)
            for name, value in answer.getheaders():
                self.send_header(name, value)
            self.end_headers()
            shutil.copyfileobj(answer, self.wfile)

    def do_HEAD(self) -> None:
        self.do_GET()


ThreadingHTTPServer(("127.0.0.1", 5002), partial(Private, directory="/root")).serve_forever()
