#!/usr/bin/python3
"""followed.py LAB ROUNDS NODE=INIT_PID...: times releases in the cluster of followed.sh, and prints a line of JSON for each.

It then counts the orders that each kind of bad release fails.

The first node has the worker. The baseline builds the same application there, and updates a service of its own.
"""

import hmac
import itertools
import json
import re
import sqlite3
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from datetime import datetime
from pathlib import Path
from urllib.request import Request, urlopen

LAB, ROUNDS = sys.argv[1], int(sys.argv[2])
INIT_PIDS = dict(argument.split("=") for argument in sys.argv[3:])
FIRST = next(iter(INIT_PIDS))
ROOT = Path(f"/proc/{INIT_PIDS[FIRST]}/root")
DESK = f"10.81.{LAB}.1"
WORKER = "http://127.0.0.1:8320"
APPLICATION = Path.home() / "shop"
POLL_SECONDS = 10
# The worker takes pushes in quick succession for a burst, and waits for more.
SECONDS_BETWEEN_PUSHES = 10
LAST_ROLL = """SELECT entry FROM roll_entry
    WHERE roll = (SELECT max(roll) FROM roll_entry WHERE entry ->> '$.event.kind' = 'done') ORDER BY id"""


def run(*words: str | Path) -> str:
    return subprocess.check_output(words, text=True, stdin=subprocess.DEVNULL)


def on_first(script: str) -> str:
    return run("nsenter", "--target", INIT_PIDS[FIRST], "--all", "--root", "--wd", "env", "-i", "HOME=/root", "sh", "-ec", script)


def fetch(request: Request | str) -> str:
    with urlopen(request, timeout=10) as response:
        return str(response.read().decode())


def wait_until(condition: Callable[[], bool], what: str) -> float:
    deadline = time.monotonic() + 300
    while not condition():
        if time.monotonic() > deadline:
            sys.exit(f"never: {what}")
        time.sleep(0.1)
    return time.time()


def all_serve(text: str) -> float:
    """A failed request ends the run: no release may cost one."""
    for node in INIT_PIDS:
        request = Request(f"http://10.81.{LAB}.1{node[-1]}/", headers={"Host": "shop.example.org"})

        def serves(request: Request = request, node: str = node) -> bool:
            page = fetch(request)
            return text in page and page.endswith(f" on {node}")

        wait_until(serves, f"{node} serves {text}")
    return time.time()


def last_report() -> dict[str, object]:
    return dict(json.loads(fetch(f"{WORKER}/api/v1/rolls?cluster=example&limit=1"))[0])


def seconds_of(stamp: str) -> float:
    return datetime.fromisoformat(re.sub(r"(\.\d{6})\d+", r"\1", stamp)).timestamp()


def milestones_of_roll() -> dict[str, float]:
    """When each phase ended."""
    ends = {"until the cluster's commit": (ROOT / "srv/windlass/cluster.git/refs/heads/main").stat().st_mtime}
    database = Path(f"/run/windlass-lab/{LAB}/nodes/{FIRST}/root/var/lib/windlass-worker/windlass.db")
    with closing(sqlite3.connect(f"file:{database}?mode=ro", uri=True)) as journal:
        entries = [json.loads(text) for (text,) in journal.execute(LAST_ROLL)]
    turns: list[str] = []
    for entry in entries:
        at = seconds_of(entry["at"])
        match entry["event"]:
            case {"kind": "opened"}:
                ends["render, check and plan"] = at
            case {"kind": "begun", "act": "activate", "node": node}:
                ends[f"node {len(turns)}: gates and soak" if turns else "stage and probe"] = at
                turns.append(node)
            case {"kind": "done", "act": "activate"}:
                ends[f"node {len(turns)}: switch"] = at
    images = "docker image inspect --format '{{json .Metadata.LastTagTime}}' $(docker image ls --quiet)"
    built = max(seconds_of(json.loads(line)) for line in on_first(images).splitlines())
    if built > ends["stage and probe"]:
        ends["build"] = built
    return ends


def print_result(scenario: str, began: float, served: float, reported: float, ends: dict[str, float]) -> None:
    phases, previous = [], began
    for name, end in sorted(ends.items(), key=lambda item: item[1]):
        phases.append((name, end - previous))
        previous = end
    result = {
        "scenario": scenario,
        "nodes": len(INIT_PIDS),
        "served": served - began,
        "reported": reported - began,
        "phases": phases,
    }
    print(json.dumps(result), flush=True)
    print(result, file=sys.stderr)


@contextmanager
def timed(scenario: str, text: str) -> Iterator[None]:
    """Times the release that the block starts, after which the page has this text."""
    before, began = last_report()["commit"], time.time()
    yield
    served = all_serve(text)
    reported = wait_until(lambda: last_report()["commit"] != before, "the roll is reported")
    if (report := last_report())["outcome"] != "rolled-out":
        sys.exit(f"{scenario}: {report}")
    ends = milestones_of_roll() | {f"node {len(INIT_PIDS)}: gates and soak": reported}
    print_result(scenario, began, served, reported, ends)


def git(*arguments: str) -> None:
    run("git", "-C", APPLICATION, *arguments)


def commit_version(fault: str = "") -> str:
    """First waits until a push would stand alone."""
    file, version = APPLICATION / "version", f"{fault}-{uuid.uuid4().hex}"
    pushed = (APPLICATION / ".git/refs/remotes/origin/main").stat().st_mtime
    time.sleep(max(0.0, pushed + POLL_SECONDS + SECONDS_BETWEEN_PUSHES - time.time()))
    file.write_text(version)
    git("commit", "--quiet", "--all", "--message", "Change the version")
    return version


def push_and_poll(share_of_interval: float) -> str:
    version, log = commit_version(), Path.home() / "git.log"
    size = log.stat().st_size
    wait_until(lambda: log.stat().st_size != size, "the worker polls")
    time.sleep(share_of_interval * POLL_SECONDS)
    with timed("polling", version):
        git("push", "--quiet")
    return version


def push_with_webhook() -> None:
    version = commit_version()
    body = json.dumps(
        {"ref": "refs/heads/main", "repository": {"full_name": "shop", "clone_url": f"https://{DESK}/shop.git"}}
    ).encode()
    signature = hmac.digest((ROOT / "etc/windlass/worker/hook.secret").read_bytes().strip(), body, "sha256").hex()
    headers = {
        "Content-Type": "application/json",
        "X-Gitea-Event": "push",
        "X-Gitea-Delivery": version,
        "X-Gitea-Signature": signature,
    }
    with timed("webhook", version):
        git("push", "--quiet")
        if "woken" not in (answer := fetch(Request(f"{WORKER}/hooks/gitea", body, headers))):
            sys.exit(f"the webhook woke nothing: {answer}")


def command(scenario: str, text: str, *arguments: str) -> None:
    with timed(scenario, text):
        process = subprocess.Popen(["windlass", "app", *arguments, "--push"], stdin=subprocess.DEVNULL, stdout=sys.stderr)
    if process.wait() != 0:
        sys.exit(f"{scenario} failed")


def order() -> bool:
    request = Request(f"http://10.81.{LAB}.1{FIRST[-1]}/orders/1", b"", {"Host": "shop.example.org"})
    try:
        return bool(fetch(request))
    except OSError:
        return False


@contextmanager
def orders(rate: int) -> Iterator[list[Future[bool]]]:
    """They keep their rate whether or not the shop answers."""
    sent: list[Future[bool]] = []
    has_ended, began = threading.Event(), time.monotonic()
    with ThreadPoolExecutor(10 * rate) as pool:

        def send() -> None:
            for count in range(300 * rate):
                if has_ended.wait(max(began + count / rate - time.monotonic(), 0)):
                    return
                sent.append(pool.submit(order))

        (sender := threading.Thread(target=send)).start()
        try:
            yield sent
        finally:
            has_ended.set()
            sender.join()


def print_cost(fault: str, rate: int, failed: int | None) -> None:
    """`failed` is None if the release stays."""
    result = {"fault": fault, "nodes": len(INIT_PIDS), "rate": rate, "failed": failed}
    print(json.dumps(result), flush=True)
    print(result, file=sys.stderr)


def push_fault(fault: str, rate: int) -> None:
    commit_version(fault)
    before = last_report()["commit"]
    with orders(rate) as sent:
        git("push", "--quiet")
        wait_until(lambda: last_report()["commit"] != before, "the roll is reported")
    is_undone = last_report()["outcome"] == "rolled-back"
    print_cost(fault, rate, sum(not answer.result() for answer in sent) if is_undone else None)


def baseline_fault() -> None:
    """The script sees no visitor, so it matters only whether it keeps the release."""
    image = build_baseline("typo")
    on_first(f"docker service update --quiet --no-resolve-image --update-failure-action rollback --image {image} bare")
    stays = image in on_first("docker service inspect --format '{{.Spec.TaskTemplate.ContainerSpec.Image}}' bare")
    print_cost("typo, with the script", 0, None if stays else 0)


def build_baseline(fault: str = "") -> str:
    image = f"{DESK}:5001/bare:{uuid.uuid4().hex}"
    push = f"docker push --quiet {image}" if len(INIT_PIDS) > 1 else ""
    on_first(f"cd /root/bare; echo {fault}-{image} >version; docker build --quiet --tag {image} .; {push}")
    return image


@contextmanager
def baseline_service() -> Iterator[None]:
    run("cp", "-rT", Path(__file__).parent / "followed", ROOT / "root/bare")
    # As Windlass does, so that Docker's first health check does not take 30 seconds.
    health = "--health-start-interval 1s --health-start-period 1m"
    options = f"--name bare --mode global --update-order start-first --no-resolve-image {health}"
    on_first(f"docker service create --quiet {options} {build_baseline()}")
    try:
        yield
    finally:
        with suppress(subprocess.CalledProcessError):
            on_first("docker service rm bare")


def baseline() -> None:
    """Swarm reports a task as running once it is healthy, and would then route requests to it."""
    began = time.time()
    image = build_baseline()
    built = time.time()
    on_first(f"docker service update --quiet --no-resolve-image --image {image} bare")
    tasks = "docker inspect $(docker service ps --quiet --filter desired-state=running bare)"
    starts: list[float] = []

    # The command can return before the last node has begun.
    def all_run() -> bool:
        new = [task["Status"] for task in json.loads(on_first(tasks)) if task["Spec"]["ContainerSpec"]["Image"] == image]
        starts[:] = [seconds_of(status["Timestamp"]) for status in new if status["State"] == "running"]
        return len(starts) == len(INIT_PIDS)

    reported = wait_until(all_run, "the baseline runs on every node")
    print_result("baseline", began, max(starts), reported, {"build": built, "update": reported})


with baseline_service():
    for index in range(ROUNDS):
        if len(INIT_PIDS) == 1:
            # The pushes spread evenly over the time between two polls.
            polled = push_and_poll((index + 0.5) / ROUNDS)
            command("env", f" in colour{index} ", "env", "shop", f"COLOUR=colour{index}")
            push_with_webhook()
            command("rollback", polled, "rollback", "shop")
        else:
            push_with_webhook()
        baseline()
    baseline_fault()
for bad_release in itertools.product(("typo", "crash", "hang"), (4, 200)):
    push_fault(*bad_release)
# The next measurement begins with a version that works.
repaired = commit_version()
git("push", "--quiet")
all_serve(repaired)
