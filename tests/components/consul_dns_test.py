"""Which nodes consul-dns names on vps1 in a partition. The suite `healing` has the real Consul, MariaDB and BIND."""

import io
import json
import runpy
import unittest
from contextlib import suppress
from pathlib import Path
from unittest.mock import MagicMock, mock_open, patch

PROGRAM = Path(__file__).resolve().parents[2] / "repo-template/components/consul-dns/windlass-consul-dns"
NODES = ["vps1", "vps2", "vps3"]
NAMES = {
    "domain": "cluster.example.org",
    "ttl": 5,
    "servers": ["ns.example.org."],
    "contact": "admin@example.org",
    "public": ["public"],
    "private": "mesh",
    "nodes": {node: {"public": f"192.0.2.{node[-1]}"} for node in NODES},
    "consuls": NODES,
    "edges": NODES,
    "sites": ["shop", "static"],
    "database_sites": ["shop"],
    "database_proxies": ["127.0.0.1"],
    "forwards": [],
}


def answers(alive: list[str], greeting: bytes) -> dict[str, list[int]]:
    """Runs the program until its first pause. Returns the numbers of the nodes that its zone has for each site."""
    members = json.dumps([{"Name": node, "Status": 1 if node in alive else 4} for node in NODES])
    connection = MagicMock()
    connection.__enter__.return_value = connection
    connection.makefile.side_effect = [io.BytesIO(f"HTTP/1.0 200 OK\r\n\r\n{body}".encode()) for body in (members, "[]")]
    connection.recv.return_value = greeting
    files = mock_open(read_data=json.dumps(NAMES).encode())
    with (
        patch("socket.create_connection", return_value=connection),
        patch("subprocess.run", return_value=MagicMock(returncode=0, stdout="")),
        patch("os.replace"),
        patch("time.sleep", side_effect=InterruptedError),
        suppress(InterruptedError),
    ):
        runpy.run_path(str(PROGRAM), {"open": files}, "__main__")
    zone = files.return_value.write.call_args.args[0].splitlines()
    return {site: [int(line[-1]) for line in zone if line.startswith(f"{site}.site A ")] for site in ("shop", "static")}


class Partition(unittest.TestCase):
    def test_a_minority_without_its_database_names_the_others_for_sites_that_need_it(self) -> None:
        self.assertEqual(answers(["vps1"], b""), {"shop": [2, 3], "static": [1]})

    def test_a_minority_with_its_database_names_itself(self) -> None:
        self.assertEqual(answers(["vps1"], b"x"), {"shop": [1], "static": [1]})

    def test_a_majority_names_no_unreachable_node(self) -> None:
        self.assertEqual(answers(["vps1", "vps2"], b""), {"shop": [1, 2], "static": [1, 2]})
