"""The tasks `run` and `end-run`."""

import os
import secrets
import signal
import subprocess
import sys
from contextlib import redirect_stdout, suppress

from windlass_lib import docker
from windlass_lib.docker import Json
from windlass_lib.image_name import ImageName

from ..definitions import Service, load, node
from ..errors import NOT_HERE, RetryLater, StepError
from ..log_archive import archive
from ..move import activity
from ..roll import updates
from ..storage import volumes
from ..swarm import records, spec, verdicts
from . import containers, plan as run_plan, relay
from .plan import Request

# Seconds for a command to end once its caller has gone. The agent kills this process after six.
GRACE = 3


def locate(stack: str, name: str) -> int:
    """Tells `windlass app run` that this node can run it. The command's own exit status then passes nothing on."""
    if not run_plan.choose(load(stack), name).may_run_here:
        return NOT_HERE
    records.swarm()
    print("{}")
    return 0


def start(stack: str, name: str, words: list[str], is_detached: bool) -> int:
    service = run_plan.choose(load(stack), name)
    if not service.may_run_here:
        raise RetryLater(f"{service} does not run on {node().name}")
    if is_detached and not words:
        raise StepError("a detached run needs a command after `--`")
    run_id = secrets.token_hex(4)
    container = containers.name_of(stack, run_id)
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        _create(service, container, Request(words, node().name, run_id if is_detached else "", sys.stdin.isatty()))
        if not is_detached and sys.stdin.isatty():
            return subprocess.call(["docker", "start", "--attach", "--interactive", container])
        if not is_detached:
            return relay.start(container)
        docker.request("POST", f"/containers/{container}/start", timeout=None).read()
        container = ""
    finally:
        if container:
            _end(container, GRACE)
            containers.remove(container)
    archive.catch_up()
    print(f"Started the run {run_id} on {node().name}.")
    print(f"Read its output:  windlass app logs {stack} {containers.SERVICE} --follow")
    print(f"End it early:     windlass run stacks end-run {stack} {run_id}")
    return 0


def _require_settled(stack: str) -> None:
    """What a run wrote during a restore or a move would be lost."""
    for existing in docker.find("services", label=f"{spec.STACK}={stack}"):
        if {spec.PAUSED, spec.MOVING, spec.HELD} & existing["Spec"]["Labels"].keys():
            raise StepError(f"{stack} {verdicts.why_stopped(existing)}")
    if activity.is_under_way(stack):
        raise StepError(f"the data of {stack} is being moved; try again when that has ended")


def _create(service: Service, name: str, request: Request) -> None:
    _require_settled(service.stack)
    # Standard output is the command's.
    with redirect_stdout(sys.stderr):
        update = updates.plan(service)
        volumes.make_folders(update)
    image = docker.call("GET", f"/images/{ImageName.parse(spec.container_of(update.wanted)['Image']).stored}/json")
    body = run_plan.body(service, update.wanted, image["Config"], _write_files(service, name), request)
    docker.call("POST", "/containers/create", {"name": name}, body)
    # A restore that began during the pull has not seen this container.
    _require_settled(service.stack)
    for network in service.compose.networks[1:]:
        docker.call("POST", f"/networks/{network.name}/connect", body={"Container": name})


def _write_files(service: Service, name: str) -> list[Json]:
    """Only Swarm's tasks can mount its configs and secrets. The specification already has the empty ones."""
    containers.FILES.mkdir(mode=0o700, exist_ok=True)
    (containers.FILES / name).mkdir()
    mounts = []
    for number, file in enumerate(service.compose.files):
        if content := spec.file_content(service, file):
            path = containers.FILES / name / str(number)
            path.write_bytes(content)
            os.chown(path, int(file.uid), int(file.gid))
            path.chmod(file.mode)
            mounts.append({"Type": "bind", "Source": str(path), "Target": file.target, "ReadOnly": True})
    return mounts


def _end(name: str, seconds: int) -> None:
    with suppress(StepError):
        docker.call("POST", f"/containers/{name}/stop", {"t": seconds})


def end(stack: str, run_id: str) -> int:
    name = containers.name_of(stack, run_id)
    if not docker.inspect(f"/containers/{name}/json"):
        raise RetryLater(f"{stack} has no run {run_id} on {node().name}")
    docker.call("POST", f"/containers/{name}/stop", {"t": containers.GRACE})
    archive.catch_up()
    print(f"The run {run_id} has ended.")
    return 0
