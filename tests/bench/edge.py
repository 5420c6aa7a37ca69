#!/usr/bin/python3
"""edge.py WINDLASS: requests a second through the rendered haproxy.cfg and through a plain HAProxy, as a Markdown table.

Needs root, haproxy, journald and wrk. The application is another HAProxy that answers at once, which is the edge's worst case.
"""

import os
import re
import resource
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from statistics import median

ROUNDS = 3
# The cost of one rule is smaller than the noise between two rounds.
PAIRS = 15
HOST = "app.example.org"
PORT = 9100
WRK = ["wrk", "-t1", "-c32", "-d1s", "-H", f"Host: {HOST}", "http://127.0.0.1/"]
DEFAULTS = "global\n maxconn 4000\ndefaults\n mode http\n timeout connect 5s\n timeout client 60s\n timeout server 60s\n"
APPLICATION = f"{DEFAULTS}frontend app\n bind :{PORT}\n http-request return content-type text/plain string ok\n"
PLAIN = f"{DEFAULTS}listen plain\n bind :80\n server app 127.0.0.1:{PORT}\n"
COUNTER = "/run/counter/count-requests"
JOURNAL = "/run/systemd/journal/dev-log"
LOGGING = " log /dev/log local0\n option httplog\n option forwardfor\n"


def isolate() -> None:
    """Restarts this program in namespaces of its own, whose processes all end with it."""
    if os.getpid() != 1:
        os.execvp("unshare", ["unshare", "--net", "--pid", "--kill-child", "--mount-proc", sys.executable, "-B", *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for folder in ("/run", "/etc/haproxy", "/var/lib/haproxy"):
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "none", folder], check=True)
    os.mkdir("/run/haproxy")


def render(windlass: str) -> str:
    """Fills /etc/haproxy for a service that starts first, with the default health check. Returns haproxy.cfg."""
    with tempfile.TemporaryDirectory() as folder:
        repository = Path(folder, "cluster")
        subprocess.run([windlass, "init", repository, "--example", "stack"], check=True, input=b"", stdout=subprocess.DEVNULL)
        for site in repository.glob("sites/*.yaml"):
            site.write_text(site.read_text().replace("tls: true\n", ""))
        (repository / "sites/app.yaml").write_text(f"hosts: [{HOST}]\non: {{ stack: app }}\n")
        (repository / "stacks/app").mkdir()
        (repository / "stacks/app/compose.yaml").write_text(f'services:\n  web: {{ image: "app:1", ports: ["{PORT}:80"] }}\n')
        command = [windlass, "render", "--quiet", "-C", str(repository), "--node", "vps1", "--out", f"{folder}/out"]
        subprocess.run(command, check=True, stdout=sys.stderr)
        shutil.copytree(f"{folder}/out/vps1/etc/haproxy", "/etc/haproxy", dirs_exist_ok=True)
        shutil.copytree(f"{folder}/out/vps1/usr/local/lib/windlass/haproxy", Path(COUNTER).parent, dirs_exist_ok=True)
    return Path("/etc/haproxy/haproxy.cfg").read_text()


def is_listening(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def haproxy(config: str, port: int, program: Sequence[str] = ("haproxy",)) -> Iterator[int]:
    """Yields the process id, once it listens."""
    path, log = Path(f"/run/{port}.cfg"), Path(f"/run/{port}.log")
    path.write_text(config)
    with log.open("w") as output, subprocess.Popen([*program, "-db", "-f", path], stdout=output, stderr=output) as process:
        try:
            while not is_listening(port):
                if process.poll() is not None:
                    sys.exit(log.read_text())
                time.sleep(0.02)
            yield process.pid
        finally:
            process.kill()


def cpu_microseconds(pid: int) -> float:
    return sum(int(thread.read_text().split()[0]) for thread in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1000


def measure(config: str) -> tuple[float, float]:
    """Returns the requests a second, and the proxy's processor time for each. Log lines are written and discarded."""
    with haproxy(re.sub(r"log /\S+", "log 127.0.0.1:514", config), 80) as pid:
        # The edge reuses connections according to the last second's rate.
        subprocess.check_output(WRK)
        before = cpu_microseconds(pid)
        report = subprocess.check_output(WRK, text=True)
        used = cpu_microseconds(pid) - before
    found = re.search(r"(\d+) requests in.*Requests/sec: *([\d.]+)", report, re.DOTALL)
    if not found or "Non-2xx" in report or "Socket errors" in report:
        sys.exit(f"requests failed:\n{report}")
    return float(found[2]), used / int(found[1])


def counting_cost(edge: str) -> tuple[int, float]:
    """Returns the requests that the counter found in a real journal, and its processor time for each."""
    subprocess.run(["mount", "-t", "tmpfs", "none", "/var/log"], check=True)
    # No systemd gives HAProxy a unit here.
    Path(COUNTER).write_text(Path(COUNTER).read_text().replace("_SYSTEMD_UNIT=haproxy.service", ""))
    with subprocess.Popen(["/lib/systemd/systemd-journald"], stderr=subprocess.DEVNULL) as journald:
        while not Path(JOURNAL).exists():
            if journald.poll() is not None:
                sys.exit("journald has not started")
            time.sleep(0.02)
        with haproxy(edge.replace("chroot ", "# "), 80):
            subprocess.check_output([*WRK, "-d5s"])
        journald.terminate()
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    rows = subprocess.check_output(["sh", COUNTER, "-60", "0"], text=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    requests = sum(int(row.split()[6]) for row in rows.splitlines() if row.startswith("row "))
    if not requests:
        sys.exit(f"nothing was counted:\n{rows}")
    return requests, (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) * 1e6 / requests


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    isolate()
    edge = render(sys.argv[1])
    configs = {
        "Plain HAProxy with keep-alive": PLAIN,
        "The same with a request log and `X-Forwarded-For`": PLAIN + LOGGING,
        "Windlass' edge": edge,
        "The edge with unlimited keep-alive": re.sub(r".*txn\.(closing|rate).*| pool-purge-delay 100ms", "", edge),
        "The edge with a connection for each request": edge.replace(
            "backend site-app\n", "backend site-app\n option http-server-close\n"
        ),
    }
    with haproxy(APPLICATION, PORT), socket.socket(type=socket.SOCK_DGRAM) as syslog:
        syslog.bind(("127.0.0.1", 514))
        rounds = [[measure(config) for config in configs.values()] for _ in range(ROUNDS)]
        unmarked = re.sub(r".*set-log-level.*", "", edge)
        marking = median(measure(edge)[0] / measure(unmarked)[0] for _ in range(PAIRS))
        counted, counting = counting_cost(edge)
    rates = [median(rate for rate, _ in samples) for samples in zip(*rounds, strict=True)]
    costs = [median(cost for _, cost in samples) for samples in zip(*rounds, strict=True)]
    print("| Proxy | Requests a second | ÷ plain | Processor time for each request |\n|---|--:|--:|--:|")
    for name, rate, cost in zip(configs, rates, costs, strict=True):
        print(f"| {name} | {rate:,.0f} | {rate / rates[0]:.2f} | {cost:.0f} µs |")
    print(f"\nThe rule that marks Windlass' probes changes the edge's requests a second by {marking - 1:+.1%}.")
    print(f"Counting {counted:,} requests in the journal took {counting:.1f} µs of processor time for each.")


if __name__ == "__main__":
    main()
