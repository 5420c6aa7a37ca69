"""A private registry on loopback with the one tag team/shop:1, whose digest is in the file `digest`. Prints its port."""

import base64
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path


class Registry(BaseHTTPRequestHandler):
    def do_HEAD(self):
        if self.headers["Authorization"] == "Bearer granted" and self.path == "/v2/team/shop/manifests/1":
            self.send_response(200)
            self.send_header("Docker-Content-Digest", Path("digest").read_text().strip())
        else:
            self.send_response(401)
            self.send_header("WWW-Authenticate", f'Bearer realm="http://{self.headers["Host"]}/token",scope="pull"')
        self.end_headers()

    def do_GET(self):
        is_known = self.headers["Authorization"] == "Basic " + base64.b64encode(b"me:hunter").decode()
        self.send_response(200 if is_known and self.path == "/token?scope=pull" else 401)
        self.end_headers()
        self.wfile.write(b'{"token": "granted"}')


server = HTTPServer(("127.0.0.1", 0), Registry)
print(server.server_port, flush=True)
server.serve_forever()
