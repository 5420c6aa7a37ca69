"""dns_provider.py ADDRESS PORT TOKEN: Cloudflare's API for example.org, and the zone's name server.

Parameters and fields follow the types that Cloudflare generates from its OpenAPI schema (cloudflare-python).
A record is served only some seconds after the API has accepted it. Each change is printed.
"""

import json
import re
import socket
import struct
import sys
import threading
import time
import uuid
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlsplit

ADDRESS, PORT, TOKEN = sys.argv[1:]
ZONE_ID = "0" * 32
RECORDS = f"/client/v4/zones/{ZONE_ID}/dns_records"
# Longer than the worker's fixed delays together.
PROPAGATION_SECONDS = 13
A, NS, TXT = 1, 2, 16

records = {"f" * 32: {"id": "f" * 32, "type": "TXT", "name": "_acme-challenge.example.org", "content": '"other"'}}
served_from: dict[str, float] = {}


class Api(BaseHTTPRequestHandler):
    def reply(self, status: int, body: object) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def succeed(self, result: object) -> None:
        self.reply(200, {"success": True, "errors": [], "messages": [], "result": result})

    def fail(self, status: int, code: int, message: str) -> None:
        self.reply(status, {"success": False, "errors": [{"code": code, "message": message}], "result": None})

    def create(self) -> None:
        record = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        assert self.headers["Content-Type"] == "application/json"
        assert set(record) <= {"comment", "content", "name", "proxied", "tags", "ttl", "type"}
        assert record["type"] == "TXT"
        assert 60 <= record["ttl"] <= 86400
        assert re.fullmatch('"[^"]{1,255}"', record["content"])
        if any((old["name"], old["content"]) == (record["name"], record["content"]) for old in records.values()):
            self.fail(400, 81058, "An identical record already exists.")
            return
        record["id"] = uuid.uuid4().hex
        served_from[record["id"]] = time.monotonic() + PROPAGATION_SECONDS
        records[record["id"]] = record
        print("added", record["name"], record["content"], flush=True)
        self.succeed(record)

    def route(self) -> None:
        url = urlsplit(self.path)
        query = dict(parse_qsl(url.query))
        folder, _, last = url.path.rpartition("/")
        if self.headers["Authorization"] != f"Bearer {TOKEN}":
            self.fail(403, 9109, "Invalid access token")
        elif (self.command, url.path) == ("GET", "/client/v4/zones"):
            zone = {"id": ZONE_ID, "name": "example.org", "status": "active"}
            self.succeed([zone] if query["name"] == zone["name"] else [])
        elif (self.command, url.path) == ("GET", RECORDS):
            assert set(query) <= {"name.exact", "page", "per_page", "type"}
            self.succeed([record for record in records.values() if record["name"] == query["name.exact"]])
        elif (self.command, url.path) == ("POST", RECORDS):
            self.create()
        elif (self.command, folder) == ("DELETE", RECORDS) and last in records:
            record = records.pop(last)
            print("removed", record["name"], record["content"], flush=True)
            self.reply(200, {"result": {"id": last}})
        else:
            self.fail(404, 81044, "Record does not exist.")

    do_GET = do_POST = do_DELETE = route


def values(name: str, kind: int) -> list[bytes]:
    if (name, kind) == ("example.org", NS):
        return [b"\2ns\7example\3org\0"]
    if (name, kind) == ("ns.example.org", A):
        return [socket.inet_aton(ADDRESS)]
    texts = [
        record["content"].strip('"').encode()
        for record in list(records.values())
        if (name, kind) == (record["name"], TXT) and served_from.get(record["id"], 0) <= time.monotonic()
    ]
    return [bytes([len(text)]) + text for text in texts]


def serve_dns(server: socket.socket) -> None:
    while True:
        query, client = server.recvfrom(512)
        labels, end = [], 12
        while length := query[end]:
            labels.append(query[end + 1 : end + 1 + length].decode().lower())
            end += 1 + length
        kind = int.from_bytes(query[end + 1 : end + 3], "big")
        found = values(".".join(labels), kind)
        authoritative_answer, pointer_to_question = 0x8580, 0xC00C
        header = query[:2] + struct.pack("!5H", authoritative_answer, 1, len(found), 0, 0)
        answers = [struct.pack("!3HIH", pointer_to_question, kind, 1, 60, len(value)) + value for value in found]
        server.sendto(header + query[12 : end + 5] + b"".join(answers), client)


dns = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
dns.bind((ADDRESS, 53))
threading.Thread(target=serve_dns, args=[dns], daemon=True).start()
HTTPServer(("127.0.0.1", int(PORT)), Api).serve_forever()
