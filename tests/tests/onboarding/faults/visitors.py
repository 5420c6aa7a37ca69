"""The write load: a visitor at each edge, and a resolver that asks each name server."""

import os
import subprocess
import threading
import time
from pathlib import Path

from sequence import NODES
from verdict import Order


class Visitors:
    def __init__(self) -> None:
        self.orders: list[Order] = []
        # The nodes in each name server's last answer.
        self.answers: dict[str, set[str]] = {}
        # GlusterFS copies few files a second here, so orders are frequent only while an outage is measured.
        self.hurry_until = 0.0
        self.is_over = threading.Event()
        loops = [self.order_continually, self.resolve_continually]
        self.threads = [threading.Thread(target=loop, args=[node], daemon=True) for loop in loops for node in NODES]
        for thread in self.threads:
            thread.start()

    def stop(self) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join()

    def listers(self, node: str) -> set[str]:
        """The other nodes whose name servers list this one."""
        return {server for server, listed in dict(self.answers).items() if server != node and node in listed}

    def resolve_continually(self, server: str) -> None:
        while not self.is_over.wait(1):
            query = ["dig", "+short", "+time=1", "+tries=1", f"@{os.environ[server]}", "shop.failover.example.org"]
            addresses = subprocess.run(query, capture_output=True, text=True, check=False).stdout.split()
            self.answers[server] = {node for node in NODES if os.environ[node] in addresses}

    def order_continually(self, edge: str) -> None:
        while not self.is_over.wait(0.5 if time.time() < self.hurry_until else 3):
            began, was_listed, reference = time.time(), bool(self.listers(edge)), f"order-{time.time_ns()}"
            answer = visit(edge, f"/orders/{reference}", "-d", "item=tea")
            error = "" if "Thank you" in answer else answer.strip()[:100] or "no answer"
            self.orders.append(Order(edge, began, time.time(), was_listed, error))
            # In the form that `has_every_order` of tutorial.sh reads.
            with (Path.home() / "orders").open("a") as file:
                print(int(time.time()), "failed" if error else "ok", reference, edge, error, file=file)


def visit(edge: str, path: str, *options: str) -> str:
    """The page, or curl's error."""
    site = ["--resolve", f"shop.example.org:443:{os.environ[edge]}", f"https://shop.example.org{path}"]
    curl = ["curl", "-fsS", "-m", "10", "--cacert", str(Path.home() / "roots.pem"), *site, *options]
    return subprocess.run(curl, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout
