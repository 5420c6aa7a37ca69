"""Keeps in the swarm which versions of a job have run. `job_history_plan` decides what follows from that."""

import json

from windlass_lib.docker import Json

from ..definitions import Service
from . import job_history_plan as plan, records
from .job_history_plan import History
from .spec import DIGEST, container_of

RECORD = "job-history"


def _version(job: Service, spec: Json) -> str:
    return records.digest(plan.version(job, container_of(spec)["Image"]))


def _load(job: Service) -> History:
    return dict(json.loads(records.get(RECORD, records.digest(plan.subject(job))) or "{}"))


def _save(job: Service, history: History) -> None:
    records.put(RECORD, records.digest(plan.subject(job)), json.dumps(history), job.stack)


def is_superseded(job: Service, spec: Json) -> bool:
    return plan.is_superseded(_load(job), _version(job, spec))


def record_start(job: Service, spec: Json) -> None:
    _save(job, plan.after_run(_load(job), _version(job, spec), has_finished=False))


def record_finish(job: Service, spec: Json) -> None:
    version = _version(job, spec)
    _save(job, plan.after_run(_load(job), version, has_finished=True))
    records.put("job", spec["Labels"][DIGEST], version, job.stack)


def record_earlier_run(job: Service, spec: Json) -> None:
    """A job may have finished under a copy of this component that kept no history."""
    _save(job, plan.with_earlier_run(_load(job), _version(job, spec)))


def forget_newer(job: Service, spec: Json) -> None:
    """Restored data may lack what newer versions did, so they must run again when they return."""
    history = _load(job)
    newer = plan.newer_versions(history, _version(job, spec))
    for record in records.newest_first("job"):
        labels = record["Spec"]["Labels"]
        if labels[records.STACK] == job.stack and labels[records.VALUE] in newer:
            records.forget(record)
    _save(job, {version: has_finished for version, has_finished in history.items() if version not in newer})


def forget_finish(job: Service, spec: Json) -> None:
    """The job then runs at its next deployment, although its definition stays."""
    forget_newer(job, spec)
    records.drop("job", spec["Labels"][DIGEST])
