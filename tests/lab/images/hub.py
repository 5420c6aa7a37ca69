#!/usr/bin/python3
"""hub.py ADDRESS PORT CERTIFICATE KEY [NAME:TAG TAR CONFIG]...: stands in for Docker Hub, in Docker's `registry-mirrors`.

Each root file system becomes an official image. CONFIG is JSON, such as {"Cmd": ["/start"]}.
"""

import gzip
import hashlib
import json
import ssl
import subprocess
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

MANIFEST = "application/vnd.docker.distribution.manifest.v2+json"
ARCHITECTURE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
responses = {"/v2/": ("application/json", b"{}")}


def digest(content):
    return "sha256:" + hashlib.sha256(content).hexdigest()


def add_blob(name, kind, content):
    responses[f"/v2/library/{name}/blobs/{digest(content)}"] = "application/octet-stream", content
    return {"mediaType": f"application/vnd.docker.{kind}", "size": len(content), "digest": digest(content)}


def add_image(reference, tar, config):
    name, tag = reference.split(":")
    files = Path(tar).read_bytes()
    image = {
        "architecture": ARCHITECTURE,
        "os": "linux",
        "config": json.loads(config),
        "rootfs": {"type": "layers", "diff_ids": [digest(files)]},
        "history": [{"created": "2024-01-01T00:00:00Z"}],
    }
    manifest = {
        "schemaVersion": 2,
        "mediaType": MANIFEST,
        "config": add_blob(name, "container.image.v1+json", json.dumps(image).encode()),
        "layers": [add_blob(name, "image.rootfs.diff.tar.gzip", gzip.compress(files, 1, mtime=0))],
    }
    content = json.dumps(manifest).encode()
    for key in (tag, digest(content)):
        responses[f"/v2/library/{name}/manifests/{key}"] = MANIFEST, content


class Hub(BaseHTTPRequestHandler):
    def do_GET(self):
        found = responses.get(self.path.partition("?")[0])
        if not found:
            self.send_error(404)
            return
        kind, content = found
        self.send_response(200)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(content)))
        self.send_header("Docker-Content-Digest", digest(content))
        self.send_header("Docker-Distribution-Api-Version", "registry/2.0")
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(content)

    do_HEAD = do_GET


for first in range(5, len(sys.argv), 3):
    add_image(*sys.argv[first : first + 3])
# Docker 20.10 builds with a mirror only over TLS.
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(sys.argv[3], sys.argv[4])
server = ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Hub)
server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()
