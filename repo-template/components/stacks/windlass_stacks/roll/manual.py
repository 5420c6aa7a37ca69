"""The tasks that change a stack outside of a roll."""

from windlass_lib import docker
from windlass_lib.docker import Json

from .. import lock
from ..definitions import load, load_all, node
from ..errors import StepError
from ..handover import drain
from ..keep import plan as keep_plan
from ..storage import guard, volumes
from ..swarm import job_history, jobs as swarm_jobs, records, services, spec
from . import new_machine, plan as roll_plan, stopping, updates


def restart(stack_name: str, name: str) -> None:
    with lock.exclusive():
        stack, stacks = load(stack_name), load_all()
        if all(service.is_stopped for service in stack.select(name)):
            raise StepError(f"{name or stack_name} has `x-stopped`; `windlass app start {stack_name}` starts it")
        chosen = [service for service in stack.select(name) if roll_plan.restarts_here(service, node().name)]
        planned = updates.related([updates.plan(service) for service in stack.active], stacks) if chosen else []
        due = [update for update in planned if update.service in chosen and (update.service.kind != "scheduled" or update.is_new)]
        in_containers = [refusal for update in due for refusal in guard.container_data(update, keep_plan.replaced(update, True))]
        # This node's files may differ from what is deployed.
        guard.check(due, volumes.moves(stack), in_containers)
        for update in due:
            try:
                volumes.make_folders(update)
                updates.carry_out(update, stacks)
            finally:
                drain.reopen()
                records.drop("unverified", update.name)


def stop(stack_name: str, name: str) -> None:
    """On all nodes, until it is restarted or any stack changes."""
    # A roll holds the lock while it waits for a job. After a rollback, the job may be in no definition.
    jobs = [job for job in docker.find("services", label=f"{spec.KIND}=job") if job["Spec"]["Labels"][spec.STACK] == stack_name]
    jobs = [job for job in jobs if name in ("", job["Spec"]["Labels"][spec.SERVICE])]
    # A refusal must come before any job is ended.
    if not name:
        _stoppable(stack_name, name)
    for job in jobs:
        services.remove(job)
    if name and jobs:
        return
    with lock.exclusive():
        for existing in _stoppable(stack_name, name):
            print(f"stopping {existing['Spec']['Name']}", flush=True)
            stopping.stop(existing)


def _stoppable(stack_name: str, name: str) -> list[Json]:
    found = stopping.running(load(stack_name).select(name))
    stopping.require_saved(found)
    return [existing for _, existing in found]


def moved(stack_name: str) -> None:
    with lock.exclusive():
        stack = load(stack_name)
        volumes.forget_locations(stack)
        for service in stack.services:
            if service.local_data and service.nodes[0] in services.ready_nodes().values():
                volumes.make_folders(updates.plan(service))


def migrate(stack_name: str) -> None:
    """Runs the finished jobs again, as for restored data that is older than the release."""
    with lock.exclusive():
        ready = services.ready_nodes().values()
        for service in (service for stack in new_machine.built([load(stack_name)]) for service in stack.services):
            if not roll_plan.migrates_here(service, node().name, ready):
                continue
            if updates.is_finished_job(update := updates.plan(service)) or job_history.why_unmigrated(service):
                if service.is_stopped:
                    job_history.forget_finish(service, update.wanted)
                    print(f"{service.name} is stopped, and runs when {stack_name} is next started")
                else:
                    swarm_jobs.run_once(service, update.wanted, again=True)
