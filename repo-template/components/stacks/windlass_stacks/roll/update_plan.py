"""Decides whether one service is updated, and how. No I/O: `updates`, `services` and `jobs` act on the answers."""

from dataclasses import dataclass, field
from enum import Enum, auto

from windlass_lib.docker import Json
from windlass_lib.image_name import ImageName

from ..database import password_plan
from ..definitions import Service
from ..rendered import COMMIT_VARIABLE
from ..storage import plan as storage_plan
from ..swarm.spec import DIGEST, ESCAPED_BRACES, SECOND, STOPPED, is_stopped

# Seconds. After about a minute Swarm starts the new container although the old one is still stopping.
SWARM_WAITS = 50
# The label of a scheduled job's service that has the minute of its last start.
SLOT = "windlass.slot"


@dataclass(frozen=True)
class Update:
    service: Service
    wanted: Json
    existing: Json | None
    # The node that it is planned for.
    node_name: str = ""
    # The deployed specifications that it continues, on any node and under any name. Its own comes first.
    previous: list[Json] = field(default_factory=list)
    # The wanted specifications of its stack.
    siblings: list[Json] = field(default_factory=list)

    @property
    def is_new(self) -> bool:
        return not self.existing or is_stopped(self.existing["Spec"])

    @property
    def password_changes(self) -> list[password_plan.Change]:
        # Without storage, each container creates the database anew.
        if not self.previous or not all(map(storage_plan.written, (self.previous[0], self.wanted))):
            return []
        return password_plan.changes(self.service.engine, self.previous[0], self.wanted)

    @property
    def name(self) -> str:
        return str(self.wanted["Name"])


def is_current(existing: Json | None, spec: Json) -> bool:
    if not existing or existing["Spec"]["Labels"].get(DIGEST) != spec["Labels"][DIGEST]:
        return False
    # What people most often change by hand.
    have, want = (side["TaskTemplate"]["ContainerSpec"] for side in (existing["Spec"], spec))
    old, new = map(_compared_variables, (have, want))
    return bool(have["Image"].endswith(ImageName.parse(want["Image"]).digest or want["Image"]) and old == new)


def _compared_variables(container: Json) -> list[str]:
    """The commit follows from the image, and a container of an earlier release lacks it."""
    entries = [entry for entry in container.get("Env", []) if not entry.startswith(f"{COMMIT_VARIABLE}=")]
    return [entry.replace(ESCAPED_BRACES, "{{") for entry in entries]


def is_due(update: Update, is_finished_job: bool) -> bool:
    if update.service.kind == "job":
        return not is_finished_job
    return not is_current(update.existing, update.wanted)


class Action(Enum):
    CARRY_OUT = auto()
    # An earlier update may have been interrupted before it was judged.
    VERIFY = auto()
    LEAVE = auto()


def action(update: Update, is_finished_job: bool, is_rollback: bool) -> Action:
    if is_rollback and update.service.kind == "job":
        return Action.LEAVE
    # The owner may be copying its data for the roll that was refused.
    existing = update.existing["Spec"] if update.existing else None
    if is_rollback and existing and is_stopped(existing) and STOPPED not in existing["Labels"]:
        return Action.LEAVE
    if is_due(update, is_finished_job):
        return Action.CARRY_OUT
    return Action.LEAVE if is_rollback else Action.VERIFY


def has_not_returned(service: Service, after: Update | None) -> bool:
    """After a rollback's step. `after` is None if the service could not be planned."""
    if service.kind == "job":
        return False
    return after is None or action(after, is_finished_job=False, is_rollback=True) is Action.CARRY_OUT


class Method(Enum):
    RUN_ONCE = auto()
    SCHEDULE = auto()
    DRAIN_AND_REPLACE = auto()
    APPLY_AND_AWAIT = auto()


def method(service: Service, here: str) -> Method:
    if service.kind == "job":
        return Method.RUN_ONCE
    if service.kind == "scheduled":
        return Method.SCHEDULE
    if service.kind == "published" and here in service.nodes:
        return Method.DRAIN_AND_REPLACE
    return Method.APPLY_AND_AWAIT


class Change(Enum):
    RECREATE = auto()
    STOP_AND_UPDATE = auto()
    UPDATE = auto()


def change(old: Json, new: Json) -> Change:
    """How a Swarm service gets from one specification to the next."""
    # Swarm cannot change a service's name or mode.
    if old["Name"] != new["Name"] or old["Mode"].keys() != new["Mode"].keys():
        return Change.RECREATE
    if grace_period(old) > SWARM_WAITS and new["Mode"] == {"Replicated": {"Replicas": 1}}:
        return Change.STOP_AND_UPDATE
    return Change.UPDATE


def grace_period(spec: Json) -> float:
    """In seconds."""
    return float(spec["TaskTemplate"]["ContainerSpec"].get("StopGracePeriod", 0) / SECOND)


def timer_slot(now: float) -> str:
    """The nearest minute, so that nodes whose clocks differ agree on it."""
    return str(round(now / 60))


def has_started_in(slot: str, existing: Json) -> bool:
    return bool(existing["Spec"]["Labels"].get(SLOT) == slot)


def is_started_job(spec: Json) -> bool:
    """A scheduled job has no replica between its runs."""
    replicas = spec["Mode"].get("Replicated", {}).get("Replicas")
    is_job = spec["TaskTemplate"]["RestartPolicy"]["Condition"] == "none"
    return bool(is_job and replicas)
