"""Which certificates a site with `scheme: https` accepts. Another HAProxy plays its targets."""

import csv
import re
import socket
import subprocess
import unittest
from contextlib import closing
from functools import cache
from http.client import HTTPConnection
from socketserver import UDPServer
from textwrap import indent
from threading import Thread

from edge_fixture import LOG, EdgeCase, add_addresses, certificate, isolate, lab_haproxy, render

PUBLIC, PRIVATE, NAME = "203.0.113.9", "192.168.50.9", "origin.example.net"
# The site, its target, the name and issuer of the target's certificate, the site's variables, and whether it is served.
CASES = [
    ("valid", PUBLIC, "valid.example.org", "public", "", True),
    ("wrong-name", PUBLIC, "other.example.org", "public", "", False),
    ("self-signed", PUBLIC, "self-signed.example.org", None, "", False),
    ("unknown-ca", PUBLIC, "unknown-ca.example.org", "own", "", False),
    ("ipv6", "2001:db8::9", "ipv6.example.org", None, "", False),
    ("names-site", NAME, "names-site.example.org", "public", "", True),
    ("names-target", NAME, NAME, "public", "", True),
    ("names-neither", NAME, "other.example.org", "public", "", False),
    ("named-self-signed", NAME, NAME, None, "", False),
    ("private", PRIVATE, "appliance", None, "", True),
    ("private-ipv6", "fd00::9", "appliance", None, "", True),
    ("private-name", "nas.home.arpa", "appliance", None, "", True),
    ("own-ca", PUBLIC, "own-ca.example.org", "own", "ca: |\n{own}", True),
    ("only-own-ca", PUBLIC, "only-own-ca.example.org", "public", "ca: |\n{own}", False),
    ("private-ca", PRIVATE, "private-ca.example.org", None, "ca: |\n{own}", False),
    ("pinned", PUBLIC, "pinned.example.org", None, "ca: |\n{itself}", True),
    ("renamed", PUBLIC, "appliance", None, "server: sni str(appliance) check-sni appliance\nca: |\n{itself}", True),
    ("unverified", PUBLIC, "appliance", None, "server: verify none", True),
]
TARGETS = """
defaults
    mode http
    timeout client 30s
    timeout connect 5s
    timeout server 30s
frontend targets
    bind :8000
    http-request return content-type text/plain string target
"""


def resolve(request, client, _server):
    """Answers a DNS query with an IPv4 address."""
    query, connection = request
    question = query[12 : query.index(0, 12) + 5]
    record = bytes.fromhex("c00c 0001 0001 0000003c 0004") + socket.inet_aton(PRIVATE if b"arpa" in question else PUBLIC)
    connection.sendto(query[:2] + bytes.fromhex("8180 0001 0001 0000 0000") + question + record, client)


def status(site):
    with closing(HTTPConnection("127.0.0.1", timeout=20)) as client:
        client.request("POST", "/", b"password", {"Host": f"{site}.example.org"})
        return client.getresponse().status


@cache
def prepare():
    """Returns the configurations of the edge and of its targets."""
    add_addresses(PUBLIC, PRIVATE, "2001:db8::9", "fd00::9")
    certificate("public", "ca")
    subprocess.run(["mount", "--bind", "/run/public.crt", "/etc/ssl/certs/ca-certificates.crt"], check=True)
    own, sites, targets = certificate("own", "ca"), {}, TARGETS
    for port, (site, address, name, issuer, variables, _) in enumerate(CASES, 8001):
        itself = certificate(site, name, issuer)
        targets += f"    bind :::{port} v4v6 ssl crt /run/{site}.pem alpn h2,http/1.1\n"
        sites[site] = f'on: {{ address: "{address}" }}\nport: {port}\nscheme: https\n'
        if variables:
            lines = variables.format(own=indent(own, "  "), itself=indent(itself, "  "))
            sites[site] += f"vars:\n  haproxy:\n{indent(lines, '    ')}"
    return render(sites).replace("parse-resolv-conf", "nameserver test 127.0.0.1:53"), targets


class WithThisMachinesHaproxy(EdgeCase):
    def setUp(self):
        self.config, targets = prepare()
        self.serve(targets, 8000)

    def test_requests_and_health_checks_reach_only_a_target_that_is_private_or_proves_its_name(self):
        server = self.enterContext(UDPServer(("127.0.0.1", 53), resolve))
        Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.serve(self.config)
        for site, *_, is_served in CASES:
            with self.subTest(site):
                if is_served:
                    self.until(lambda site=site: "L7OK" in self.checks(site))
                else:
                    self.until(lambda site=site: self.checks(site) == {"L6RSP"})
                self.until(lambda site=site, wanted=200 if is_served else 503: status(site) == wanted)

    def test_a_request_is_verified_before_any_health_check(self):
        self.serve(re.sub(r"(:\d+) check ", r"\1 ", self.config))
        for site, address, *_, is_served in CASES:
            if address == PUBLIC:
                self.assertEqual(status(site), 200 if is_served else 503, (site, LOG.read_text()))

    def checks(self, site):
        with socket.socket(socket.AF_UNIX) as admin:
            if admin.connect_ex("/run/haproxy/admin.sock"):
                return set()
            admin.sendall(f"show stat site-{site} 4 -1\n".encode())
            with admin.makefile() as lines:
                return {row["check_status"] for row in csv.DictReader(lines)}


class WithTheLabsHaproxy(WithThisMachinesHaproxy):
    program = lab_haproxy()


if __name__ == "__main__":
    isolate()
    unittest.main()
