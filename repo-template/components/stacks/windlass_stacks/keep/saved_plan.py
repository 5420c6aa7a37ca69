"""Describes data outside volumes, in a running container or saved from one, and words its alerts. No I/O."""

from dataclasses import dataclass, field, replace
from enum import StrEnum, auto

from windlass_lib.docker import Json
from windlass_lib.leftovers.plan import Kind, Verdict

from ..storage.refusals import Refusal
from ..swarm.spec import SERVICE, STACK
from . import plan as keep_plan
from .evidence_plan import Evidence, Finding
from .plan import Source

# A service that keeps crashing leaves a copy each time. Of those that lived fewer seconds, so many are kept.
SHORT_LIFE, MOST_SHORT_LIVED = 600, 10
# Windlass cuts a longer value of a health check.
LONGEST_VALUE = 40


class Stage(StrEnum):
    # Only a running container has it.
    LIVE = auto()
    # It is saved. The swarm has yet to tell whether it is disposable.
    NEW = auto()
    # It is saved, and its application runs without it.
    WAITING = auto()
    # The volume has got this copy, or another one of the same database.
    RECOVERED = auto()


@dataclass(frozen=True)
class Data:
    """One finding in one container."""

    stack: str
    service: str
    node: str
    container: str
    swarm_service: str
    finding: Finding
    # The part of its folder that no visitor can have named.
    public_folder: str
    # The paths of the container's mounts.
    mounts: list[str] = field(default_factory=list)
    stage: Stage = Stage.LIVE
    # Of a saved copy: its folder's name, and when and after how many seconds its container ended.
    name: str = ""
    ended: str = ""
    lifetime: float = 0

    @property
    def source(self) -> Source:
        """With as much of the container's specification as the refusals need."""
        mounts = [{"Target": target} for target in self.mounts]
        spec = {"Labels": {STACK: self.stack, SERVICE: self.service}, "TaskTemplate": {"ContainerSpec": {"Mounts": mounts}}}
        return Source(spec, self.node, self.container, self.finding)

    @property
    def is_uploads(self) -> bool:
        return self.finding.evidence is Evidence.UPLOADS

    @property
    def subject(self) -> str:
        return keep_plan.SUBJECTS[self.finding.evidence].format(self.finding.path)

    def refusal(self, is_spread: bool = False) -> Refusal:
        return keep_plan.refusal_of(self.source, self.source.spec, is_spread)


def parse(stored: Json) -> Data:
    finding = Finding(stored["finding"]["path"], Evidence(stored["finding"]["evidence"]))
    return replace(Data(**stored), finding=finding, stage=Stage(stored["stage"]))


def surplus(copies: list[Data]) -> list[Data]:
    """The copies that a crash loop has piled up. Uploads never are, because each copy has its own."""
    groups: dict[tuple[str, str, str], list[Data]] = {}
    for data in sorted(copies, key=lambda data: -data.lifetime):
        if data.lifetime < SHORT_LIFE and not data.is_uploads:
            groups.setdefault((data.stack, data.service, data.finding.path), []).append(data)
    return [data for group in groups.values() for data in group[MOST_SHORT_LIVED:]]


def databases_first(found: list[Data]) -> list[Data]:
    return sorted(found, key=lambda data: (data.is_uploads, data.service, data.finding))


def _value(data: Data) -> str:
    """Notifications quote it."""
    end = f" of {data.service}"
    folder, room = data.public_folder, max(LONGEST_VALUE - len(end), 12)
    return (folder if len(folder) <= room else f"...{folder[3 - room :]}") + end


def alert_line(found: list[Data], is_spread: bool) -> str:
    """The health check's value, and a remark that stays in the cluster. `is_spread` is about the first one's service."""
    first = found[0]
    if first.stage is Stage.LIVE:
        remark = f"{first.refusal().problem}. {first.refusal(is_spread).remedy}"
    else:
        remark = f"{first.service} had {first.subject} until {first.ended}"
    others = len({(data.service, data.finding.path) for data in found}) - 1
    return f"{_value(first)}: {remark}" + (f" ({others} more)" if others else "")


def obstacle_to_restart(found: list[Data]) -> str:
    """For the result of an upgrade, which notifications may quote."""
    first = databases_first(found)[0]
    return (
        f"{first.stack}: {first.service} has data outside its volumes, in {first.public_folder}. "
        f"To keep it, run `windlass run stacks move {first.stack}`"
    )


def of_leftover(data: Data, is_accepted: bool) -> Verdict:
    if data.stage is Stage.RECOVERED:
        return Verdict(Kind.REPLACED, f"saved from {data.service}, whose volume has got this copy or another")
    if is_accepted:
        return Verdict(Kind.REPLACED, f"saved from {data.service}, and accepted as disposable")
    return Verdict(Kind.KEPT, f"only copy: {data.service} of {data.stack} had {data.subject}")
