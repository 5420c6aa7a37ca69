"""main.py RESULTS FAULTS: plays faults on the tutorial's cluster, in the owner's shell.

faults.rs carries out each line `console: ACTION NODE`, and answers it.
"""

import json
import os
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

import verdict
from sequence import HARMLESS, NODES, TIMED, Fault, parse
from tutorial import SCRIPT, Run
from visitors import Visitors, visit

DEFAULT = "pause primary 5s, bad-link primary 60s, 5:3"
ALERTS = Path.home() / "host/messages"
DOCKERFILE = Path("stacks/shop/app/Dockerfile")
DELAY = SCRIPT.parents[2] / "lab/delay.py"
PATIENCE_SECONDS = 600
# The seconds for which orders are frequent and the phases are timed.
MEASURED = 45
# The same once the node is back in DNS.
RETURN_MEASURED = 20
# What an order needs, each as a command on a surviving node. The address is that of the database proxy.
PHASES = {
    "database": "timeout 3 psql -h 198.19.33.1 -qAtX -d shop -c \"SELECT pg_logical_emit_message(true, 'probe', '')\"",
    "files": "cd /srv/shared/shop/receipts && echo >.probe && sync .probe && rm .probe",
}


def console(action: str, node: str) -> None:
    print(f"console: {action} {node}")
    input()


def ssh(node: str, script: str) -> list[str]:
    unknown_host = ["-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null"]
    login = "admin" if node == "vps2" else "root"
    return ["timeout", "120", "ssh", "-nq", *unknown_host, f"{login}@{os.environ[node]}", f"sudo sh -c {shlex.quote(script)}"]


def parts() -> dict[str, str]:
    """Each node's name, by its part in PostgreSQL."""
    primary = subprocess.check_output(ssh("vps1", "windlass-postgresql primary"), text=True).strip()
    query = "windlass-postgresql psql -qAtX -c 'SHOW synchronous_standby_names'"
    standby = re.findall(r"vps\d", subprocess.check_output(ssh(primary, query), text=True))[0]
    return {"primary": primary, "standby": standby, "spare": (set(NODES) - {primary, standby}).pop()}


def time_phase(node: str, command: str) -> subprocess.Popen[str]:
    """Prints the time of each success."""
    loop = f"""end=$(($(date +%s) + {MEASURED})); while :; do
        if ({command}) >/dev/null 2>&1; then date +%s.%N; [ "$(date +%s)" -lt $end ] || exit; fi; sleep 0.5; done"""
    return subprocess.Popen(ssh(node, f"windlass-postgresql exec sh -c {shlex.quote(loop)}"), stdout=subprocess.PIPE, text=True)


def is_ready(node: str) -> bool:
    query = ["dig", "+short", "+time=1", "+tries=1", f"@{os.environ[node]}", "_ready.failover.example.org", "TXT"]
    readiness = subprocess.run(query, capture_output=True, text=True, check=False).stdout
    return "swarm=up" in readiness and "=down" not in readiness


def titles() -> list[str]:
    return [json.loads(line)["title"] for line in ALERTS.read_text().splitlines()]


class Trial:
    def __init__(self, results: Path) -> None:
        self.run = Run(results)
        self.visitors = Visitors()
        self.problems: list[str] = []

    def say(self, text: str) -> None:
        self.run.log(text, "faults.log")
        print(text)

    def require(self, holds: bool, problem: str) -> bool:
        if not holds:
            self.problems.append(problem)
            self.say(f"   PROBLEM {problem}")
        return holds

    def await_(self, condition: Callable[[], bool], problem: str, seconds: int = PATIENCE_SECONDS) -> bool:
        deadline = time.monotonic() + seconds
        while not (holds := condition()) and time.monotonic() < deadline:
            time.sleep(1)
        return self.require(holds, problem)

    def type(self, line: str, expected: str = "") -> bool:
        status, output = self.run.in_terminal(line)
        return self.require(status == 0 and expected in output, "\n".join([f"`{line}` failed:", *output.splitlines()[-8:]]))

    def step(self, name: str) -> None:
        self.type(f"bash {SCRIPT} {name} {self.run.results}")

    def is_healthy(self) -> bool:
        is_healthy = self.run.follow(["timeout", "20", "windlass", "status"])[1].startswith("All healthy")
        time.sleep(0 if is_healthy else 6)
        return is_healthy

    def commit_release(self) -> str:
        self.type("windlass pull")
        number = str(int(time.time()))
        DOCKERFILE.write_text(re.sub(r"RELEASE=\d+", f"RELEASE={number}", DOCKERFILE.read_text()))
        self.type(f"git commit -qam 'Release {number}'")
        return number

    def begin(self, fault: Fault, node: str) -> Callable[[], object]:
        """Causes the fault, and returns what ends it."""
        if fault.kind == "bad-link":
            link = subprocess.Popen([DELAY, f"vb-w{os.environ['LAB']}-{node}", "50", "2"])
            return lambda: (link.terminate(), link.wait())
        first, last = (TIMED | {"pause": TIMED["freeze"], "reboot": ("shut-down", "power-on")}).get(fault.kind, ("power-off", ""))
        console(first, node)
        return lambda: console(last, node) if last else self.replace(node)

    def replace(self, node: str) -> None:
        console("reinstall", node)
        self.step("limit_memory")
        self.type(f"windlass node replace {node}", f"Rebuilt {node}")

    def play(self, fault: Fault) -> None:
        before = parts()
        node = before.get(fault.node, fault.node)
        self.say(f"== {fault}: {node} is the {next(part for part, name in before.items() if name == node)}")
        self.step("forget_alerts")
        push = None
        if fault.release_lead:
            self.commit_release()
            with (self.run.results / "pushes.log").open("a") as log:
                push = subprocess.Popen(["timeout", "10m", "git", "push"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            time.sleep(fault.release_lead)
        witness = next(it for it in NODES if it != node)
        phases = {name: time_phase(witness, command) for name, command in PHASES.items()}
        self.visitors.hurry_until = time.time() + MEASURED
        time.sleep(3)
        began = time.time()
        end = self.begin(fault, node)
        unlisted = None
        while time.time() < began + fault.seconds:
            unlisted = unlisted or (None if len(self.visitors.listers(node)) == 2 else time.time() - began)
            time.sleep(0.2)
        ended = time.time()
        end()
        self.await_(lambda: len(self.visitors.listers(node)) == 2, f"{node} does not return to DNS")
        listed = time.time() - ended
        self.visitors.hurry_until = time.time() + RETURN_MEASURED
        self.await_(lambda: is_ready(node), f"{node} does not become ready")
        ready = time.time() - ended
        sent_in_outage = len(titles())
        times = {name: [float(it) for it in probe.communicate()[0].split()] for name, probe in phases.items()}
        if push:
            push.wait()
        if fault.kind in HARMLESS:
            self.require(parts()["primary"] == before["primary"] and not unlisted and not titles(), "it caused a failover")
            self.step("has_every_order")
        else:
            self.go_on_working()
        self.await_(self.is_healthy, "the cluster does not become healthy")
        orders = [it for it in self.visitors.orders if it.ended > began]
        gaps = {name: verdict.longest_gap(successes, began) for name, successes in times.items()}
        waits = [f"{name} {last - first:.0f} s" for name, (first, last) in gaps.items()]
        waits += [f"out of DNS after {unlisted:.0f} s"] if unlisted else []
        self.say(f"   outage {verdict.outage(orders, node, began, ended):.0f} s: {', '.join(waits)}")
        self.say(f"   after its end: in DNS {listed:.0f} s, ready {ready:.0f} s")
        late = verdict.failed_again(orders, node, began, ended)
        lines = [f"{it.edge} at {it.began - began:.0f} s: {it.error}" for it in late[:3] + late[3:][-1:]]
        self.require(not late, "\n      ".join([f"{len(late)} orders failed after the outage:", *lines]))
        self.judge_alerts(fault, node, sent_in_outage)

    def go_on_working(self) -> None:
        number = self.commit_release()
        if self.type("git push", "Rolled out"):
            self.await_(lambda: all(f"Release {number} on {it}" in visit(it, "/") for it in NODES), "an old release serves", 60)
        self.type("windlass backup now")
        self.step("has_every_order")

    def judge_alerts(self, fault: Fault, node: str, sent_in_outage: int) -> None:
        self.await_(lambda: verdict.are_resolved(titles()), "an alert is not resolved", 200)
        for title in titles():
            self.say(f"   alert: {title}")
        is_replaced, is_releasing = fault.kind == "replace", bool(fault.release_lead)
        false = verdict.false_alerts(titles(), node, sent_in_outage, is_replaced=is_replaced, is_releasing=is_releasing)
        self.require(not false, "an alert was false")


def main(results: Path, text: str) -> None:
    if text == "update":
        sys.exit(Run(results).in_terminal(f"bash {SCRIPT} update {results}")[0])
    faults = parse(text or DEFAULT)
    trial = Trial(results)
    trial.await_(trial.is_healthy, "the cluster is not healthy at the start")
    played = []
    # After a problem, the next fault would not begin on a sound cluster.
    while faults and not trial.problems:
        played.append(faults.pop(0))
        trial.play(played[-1])
    trial.visitors.stop()
    if trial.problems:
        sys.exit(f"Replay it with WINDLASS_FAULTS='{', '.join(map(str, played))}'")


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2])
