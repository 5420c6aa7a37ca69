"""Starts a stack whose data the component backups has replaced, and runs its jobs on that data.

`moment` is the time as of which the data is, or 0 if the stack's history says nothing about it.
"""

from contextlib import suppress

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import lock, progress
from ..definitions import Service, Stack, load
from ..errors import StepError
from ..swarm import job_history, jobs, services
from ..swarm.spec import PAUSED, SERVICE, STACK
from . import new_machine, pauses, restored_plan, updates


def _jobs(stack: Stack) -> list[Service]:
    return [service for built in new_machine.built([stack]) for service in built.services if service.kind == "job"]


def preview(name: str, moment: int) -> None:
    for job in _jobs(load(name)):
        if job_history.was_superseded_at(job, updates.plan(job).wanted, moment):
            print(f"{name}: the job {job.name} is skipped, because it has run on that data for a newer release.")
        elif job.is_stopped:
            print(f"{name}: the job {job.name} runs on the restored data when you start the stack.")
        else:
            print(
                f"{name}: the job {job.name} of the running release runs on the restored data. "
                f"If you are undoing that migration, first run `windlass app rollback {name}`."
            )


def start(name: str, moment: int, only_if_held: bool) -> None:
    """The services start even if a job fails. `require_migrated` and the health checks then report that job."""
    stack, was_held = load(name), new_machine.was_held(name)
    if only_if_held and not was_held:
        return new_machine.release(name)
    due = _jobs(stack)
    for job in due:
        job_history.mark_unmigrated(job, "it has not ended")
    for service in restored_plan.start_order(stack):
        if service in due:
            _run(stack, service, moment, was_held)
        else:
            _resume(stack, service)
    new_machine.release(name)
    # Those that this node's release does not define, or that a deployment has created meanwhile.
    pauses.resume([existing["ID"] for existing in _paused(name)])


def _paused(stack: str) -> list[Json]:
    return [existing for existing in docker.find("services", label=f"{STACK}={stack}") if PAUSED in existing["Spec"]["Labels"]]


def _resume(stack: Stack, service: Service) -> None:
    found = [existing for existing in _paused(stack.name) if existing["Spec"]["Labels"][SERVICE] == service.name]
    for existing in found:
        services.apply(pauses.resumed(existing["Spec"]), existing)
    for existing in found if restored_plan.is_awaited(service, stack) else []:
        # The others start in any case; `await_stack` reports the failure.
        with suppress(StepError):
            services.await_healthy(service, existing["Spec"]["Name"], False)


def _run(stack: Stack, job: Service, moment: int, was_held: bool) -> None:
    wanted = None
    try:
        with lock.exclusive():
            wanted = updates.plan(job).wanted
            job_history.rewind(job, wanted, moment)
            if job_history.is_superseded(job, wanted):
                progress.step(f"{job.stack}: skipping {job.name}, because it has run for a newer release")
            elif job.is_stopped:
                job_history.forget_finish(job, wanted)
                progress.step(f"{job.name} is stopped, and runs when {job.stack} is next started")
            elif failed := [
                other.name for other in _jobs(stack) if other.name in job.needs and job_history.why_unmigrated(other)
            ]:
                raise StepError(f"it waits for the job {failed[0]}")
            else:
                jobs.run_once(job, wanted, again=True)
            job_history.mark_migrated(job)
    except StepError as error:
        job_history.mark_unmigrated(job, str(error))
        progress.step(f"warning: the job {job.name} has not migrated the restored data of {job.stack}: {error}")
        # A job that cannot run twice would otherwise fail every later roll of the rebuilt cluster.
        if was_held and wanted:
            job_history.record_attempt(job, wanted)


def require_migrated(name: str) -> None:
    for job in load(name).active:
        if job.kind == "job" and job_history.why_unmigrated(job):
            raise StepError(
                f"{name} runs on restored data that its job {job.name} has NOT migrated. "
                f"Correct the cause, and run `windlass run stacks migrate {name}`"
            )
