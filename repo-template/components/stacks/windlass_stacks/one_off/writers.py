"""Lists and ends what writes to a stack's data besides its services: one-off runs on all nodes, jobs and cron jobs."""

from collections.abc import Callable

from windlass_lib import docker
from windlass_lib.docker import Json

from ..builds import peers as build_peers
from ..definitions import node
from ..errors import StepError
from ..swarm import jobs, services, verdicts
from ..swarm.spec import KIND, SERVICE, STACK
from . import containers


def _runs(stack: str, is_ending: bool) -> list[str]:
    found = []
    for name in sorted({*services.ready_nodes().values()} & {*node().members}):
        message = {"verb": "runs", "stack": stack, "is_ending": is_ending}
        is_here = name == node().name
        reply = containers.answer(stack, is_ending) if is_here else build_peers.ask(name, message, lambda _text: None)
        found += [f"the run {run_id} on {name}" for run_id in reply["runs"]]
    return found


def _running(stack: str, kind: str) -> list[Json]:
    deployed = docker.find("services", label=f"{STACK}={stack}")
    return [existing for existing in deployed if existing["Spec"]["Labels"][KIND] == kind and jobs.is_running(existing)]


def _named(found: list[Json], noun: str) -> list[str]:
    return [f"the {noun} {existing['Spec']['Labels'][SERVICE]}" for existing in found]


def describe(stack: str, tell: Callable[[str], None], awaits_jobs: bool = False) -> None:
    """For a confirmation."""
    migrations = _named(_running(stack, "job"), "job")
    ended = [*_runs(stack, False), *_named(_running(stack, "scheduled"), "cron job"), *([] if awaits_jobs else migrations)]
    for name in ended:
        tell(f"{stack}: {name} is running, and will be ENDED.")
    for name in migrations if awaits_jobs else []:
        tell(f"{stack}: {name} is running, and will be waited for.")


def await_jobs(stack: str, tell: Callable[[str], None]) -> None:
    """For a move, which keeps the data, and so would keep half a migration."""
    for existing in _running(stack, "job"):
        name = existing["Spec"]["Labels"][SERVICE]
        tell(f"{stack}: waiting for the job {name}")
        if not verdicts.has_ended(jobs.await_end(existing["Spec"]["Name"])):
            raise StepError(f"the job {name} is still running; `windlass run stacks stop {stack} {name}` ends it")


def end(stack: str, tell: Callable[[str], None]) -> None:
    scheduled, migrations = _running(stack, "scheduled"), _running(stack, "job")
    for existing in scheduled:
        services.stop(existing)
    for existing in migrations:
        services.remove(existing)
    for name in (*_runs(stack, True), *_named(scheduled, "cron job"), *_named(migrations, "job")):
        tell(f"{stack}: ended {name}")
