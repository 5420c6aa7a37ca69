"""faulty_registry.py PORT: serves BusyBox under any name and tag, on the loopback.

Some names are special: `zstd`, `foreign` (another processor), `chart` (no image), `large` (300 MiB) and `absent`.
The file `fault` in the working directory, such as "manifests 429" or "blobs cut", fails the requests that have that word.
The file `requests` lists all requests.
"""

import gzip
import hashlib
import io
import json
import random
import subprocess
import sys
import tarfile
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from shutil import which

OCI = "application/vnd.oci.image"
ARCHITECTURE = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
CODES = {401: "UNAUTHORIZED", 403: "DENIED", 404: "MANIFEST_UNKNOWN", 429: "TOOMANYREQUESTS"}
stored = {}


def digest(content):
    return "sha256:" + hashlib.sha256(content).hexdigest()


def store(kind, content):
    content = content if isinstance(content, bytes) else json.dumps(content).encode()
    stored[digest(content)] = kind, content
    return {"mediaType": kind, "size": len(content), "digest": digest(content)}


def layer(name, tag):
    busybox = Path(which("busybox")).read_bytes()
    files = {"bin/sh": busybox, "version": f"{name}:{tag}\n".encode()}
    if name == "large":
        files["filling"] = (random.Random(1).randbytes(1024) + bytes(9216)) * 30720
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for path, content in files.items():
            member = tarfile.TarInfo(path)
            member.size, member.mode = len(content), 0o755
            tar.addfile(member, io.BytesIO(content))
    return archive.getvalue()


def zstd(content):
    """A frame of uncompressed blocks, because the machines have no such program."""
    size = 1 << 16
    blocks = [content[start : start + size] for start in range(0, len(content), size)]
    body = b"".join((len(block) << 3).to_bytes(3, "little") + block for block in blocks)
    return bytes.fromhex("28b52ffd0050") + body + bytes.fromhex("010000")


@cache
def image(name, tag):
    """The digest of its manifest."""
    files = layer(name, tag)
    if name == "zstd":
        packed = store(f"{OCI}.layer.v1.tar+zstd", zstd(files))
    else:
        packed = store(f"{OCI}.layer.v1.tar+gzip", gzip.compress(files, 1, mtime=0))
    config = {
        "architecture": ARCHITECTURE,
        "os": "linux",
        "config": {"Cmd": ["sh", "-c", "sleep 9999"], "StopSignal": "SIGKILL"},
        "rootfs": {"type": "layers", "diff_ids": [digest(files)]},
        "history": [{"created": "2024-01-01T00:00:00Z"}],
    }
    config_kind = "application/vnd.cncf.helm.config.v1+json" if name == "chart" else f"{OCI}.config.v1+json"
    manifest = store(f"{OCI}.manifest.v1+json", {"schemaVersion": 2, "config": store(config_kind, config), "layers": [packed]})
    if name == "foreign":
        entry = manifest | {"platform": {"os": "linux", "architecture": "s390x"}}
        manifest = store(f"{OCI}.index.v1+json", {"schemaVersion": 2, "manifests": [entry]})
    return manifest["digest"]


class Registry(BaseHTTPRequestHandler):
    def do_GET(self):
        with Path("requests").open("a") as log:
            print(self.command, self.path, file=log)
        word, fault = Path("fault").read_text().split() if Path("fault").exists() else ("/absent/", "404")
        fault = fault if word in self.path else ""
        if fault.isdigit():
            code = CODES.get(int(fault))
            body = json.dumps({"errors": [{"code": code, "message": "no"}]}) if code else "<html>Sorry</html>"
            self.answer(int(fault), "application/json" if code else "text/html", body.encode())
        elif self.path == "/v2/":
            self.answer(200, "application/json", b"{}")
        else:
            name, _, key = self.path.split("/")[-3:]
            # Another node may have resolved the tag.
            for tag in "12":
                if ":" in key and key not in stored:
                    image(name, tag)
            self.answer(200, *stored[key if ":" in key else image(name, key)], is_cut=fault == "cut")

    do_HEAD = do_GET

    def answer(self, status, kind, content, is_cut=False):
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(content)))
        self.send_header("Docker-Content-Digest", digest(content))
        self.send_header("Docker-Distribution-Api-Version", "registry/2.0")
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(content[:10] if is_cut else content)

    def handle(self):
        # Docker tries TLS first, and falls back only if the refusal has a status line.
        if self.rfile.peek(1).startswith(b"\x16"):
            self.wfile.write(b"HTTP/1.0 400 Bad Request\r\n\r\n")
        else:
            super().handle()


ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Registry).serve_forever()
