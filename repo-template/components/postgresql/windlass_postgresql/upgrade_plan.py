"""The steps of the tasks `upgrade` and `downgrade`, and what they write to etcd."""

import json
from dataclasses import asdict, dataclass
from enum import Enum

from .config_plan import Json, with_roster
from .member_plan import founding_keys

OLD_MAJOR = 15
NEW_MAJOR = 17
CHANGE_KEY = "version-change"


class Direction(Enum):
    UP = "upgrade"
    DOWN = "downgrade"

    @property
    def major(self) -> int:
        return NEW_MAJOR if self is Direction.UP else OLD_MAJOR


class Step(Enum):
    CHECK = "check"
    PREVIEW = "preview"
    SWITCH = "switch"
    FOLLOW = "follow"
    REPORT = "report"


@dataclass(frozen=True)
class VersionChange:
    """The cluster's last change of major version."""

    major: int
    node: str
    identity: str
    former_identities: list[str]


def last_change(keys: dict[str, str]) -> VersionChange | None:
    """None also after a manual override, which may have chosen data of either version."""
    change = VersionChange(**json.loads(keys[CHANGE_KEY])) if CHANGE_KEY in keys else None
    return change if change and change.identity == keys.get("id") else None


def is_superseded(identity: str, keys: dict[str, str]) -> bool:
    """Whether the cluster has left this data behind by a change of version."""
    change = last_change(keys)
    return change is not None and identity in change.former_identities


def switched_keys(keys: dict[str, str], name: str, major: int, system: str, identity: str) -> dict[str, str | None]:
    """The transaction that makes one member's new data the cluster's."""
    earlier = last_change(keys)
    change = VersionChange(major, name, identity, [*(earlier.former_identities if earlier else []), keys["id"]])
    shared = with_roster(json.loads(keys["config"]), {name})
    return founding_keys(name, system, identity, shared) | {CHANGE_KEY: json.dumps(asdict(change))}


def task_plan(direction: Direction, members: list[str], local_major: int, keys: dict[str, str]) -> Json:
    """The plan for `windlass run`. After the switch, a repeated task only completes the other members."""

    def on_one(step: Step, nodes: list[str], on_failure: str = "") -> Json:
        return {"value": step.value, "nodes": nodes, "on_failure": on_failure}

    change = last_change(keys)
    repeat = f"Repeat `windlass run postgresql {direction.value}` to continue."
    # A step for each member, because `on_each` would skip those that are unreachable. The new primary must run first.
    ordered = sorted(members, key=lambda name: not change or name != change.node)
    rest = [*(on_one(Step.FOLLOW, [name], repeat) for name in ordered), on_one(Step.REPORT, members)]
    if (change.major if change else local_major) == direction.major:
        return {"groups": [{"run": rest}]}
    needs = "a primary" if direction is Direction.UP else "the member that has kept the data from before the upgrade"
    prepare = [on_one(Step.CHECK, [name], "Nothing was changed.") for name in members]
    prepare.append(on_one(Step.PREVIEW, members, f"Nothing was changed. This check must pass on {needs}."))
    return {"groups": [{"prepare": prepare, "run": [on_one(Step.SWITCH, members, repeat), *rest]}]}
