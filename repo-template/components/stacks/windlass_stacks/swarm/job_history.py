"""Keeps in the swarm which versions of a job have run. `job_history_plan` decides what follows from that."""

import json
import time

from windlass_lib.docker import Json

from ..definitions import Service
from . import job_history_plan as plan, records
from .job_history_plan import History
from .spec import DIGEST, container_of

RECORD = "job-history"
# Why a job has not run since its data was restored.
UNMIGRATED = "unmigrated"


def _version(job: Service, spec: Json) -> str:
    return records.digest(plan.version(job, container_of(spec)["Image"]))


def _load(job: Service) -> History:
    return dict(json.loads(records.get(RECORD, records.digest(plan.subject(job))) or "{}"))


def _save(job: Service, history: History) -> None:
    records.put(RECORD, records.digest(plan.subject(job)), json.dumps(history), job.stack)


def is_superseded(job: Service, spec: Json) -> bool:
    return plan.is_superseded(_load(job), _version(job, spec))


def record_start(job: Service, spec: Json) -> None:
    _save(job, plan.after_run(_load(job), _version(job, spec), plan.UNFINISHED))


def record_finish(job: Service, spec: Json) -> None:
    _save(job, plan.after_run(_load(job), _version(job, spec), int(time.time())))
    record_attempt(job, spec)
    mark_migrated(job)


def record_attempt(job: Service, spec: Json) -> None:
    """No roll runs this definition of the job again."""
    records.put("job", spec["Labels"][DIGEST], _version(job, spec), job.stack)


def record_earlier_run(job: Service, spec: Json) -> None:
    """A job may have finished under a copy of this component that kept no history."""
    _save(job, plan.with_earlier_run(_load(job), _version(job, spec)))


def was_superseded_at(job: Service, spec: Json, moment: int) -> bool:
    version = _version(job, spec)
    return plan.is_superseded(plan.as_of(_load(job), version, moment), version)


def rewind(job: Service, spec: Json, moment: int = 0) -> None:
    """Data of that moment lacks what newer versions did since, so they must run again when they return."""
    history = _load(job)
    earlier = plan.as_of(history, _version(job, spec), moment)
    newer = history.keys() - earlier.keys()
    for record in records.newest_first("job"):
        labels = record["Spec"]["Labels"]
        if labels[records.STACK] == job.stack and labels[records.VALUE] in newer:
            records.forget(record)
    _save(job, earlier)


def forget_finish(job: Service, spec: Json) -> None:
    """The job then runs at its next deployment, although its definition stays."""
    rewind(job, spec)
    records.drop("job", spec["Labels"][DIGEST])


def mark_unmigrated(job: Service, reason: str) -> None:
    records.put(UNMIGRATED, f"{job.stack} {job.name}", reason, job.stack)


def mark_migrated(job: Service) -> None:
    records.drop(UNMIGRATED, f"{job.stack} {job.name}")


def why_unmigrated(job: Service) -> str | None:
    return records.get(UNMIGRATED, f"{job.stack} {job.name}")
