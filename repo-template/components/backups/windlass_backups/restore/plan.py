"""Orders the steps of a restore with several parts, in the form that `windlass run` reads from `input.plan`. No I/O."""

import json
from dataclasses import asdict, dataclass, field
from enum import StrEnum, auto

from ..system import Json
from .choice import Choice
from .targets import Kind, Target


class Verb(StrEnum):
    RECEIVE = auto()
    # Lists the runs and jobs that the restore ends, and the jobs that it runs.
    PREVIEW = auto()
    STAGE = auto()
    PAUSE = auto()
    SWAP = auto()
    RESUME = auto()
    REQUIRE_MIGRATED = auto()
    AWAIT = auto()
    ANNOUNCE = auto()
    CHECK = auto()
    DISCARD = auto()
    # Only after a failure or an interruption.
    REQUIRE_UNCHANGED = auto()
    UNDO_PAUSE = auto()
    # Only in a rebuild.
    REQUIRE_REBUILD = auto()
    START_SERVERS = auto()
    START_HELD = auto()
    ADMIT = auto()
    RECORD = auto()
    DUMP = auto()
    ACCEPT = auto()


@dataclass(frozen=True)
class Step:
    """The value of $WINDLASS_STEP."""

    verb: str
    # Parts or stacks.
    names: list[str]
    # For RECEIVE: the snapshot as KIND/NAME/TIME, the dump in it, and where the replay of logs stops.
    snapshot: str = ""
    below: str = "."
    stop: int | None = None
    # For RECEIVE under another name: whose backup it is.
    source: str = ""
    # For PREVIEW and RESUME: the stacks whose jobs run, each with the moment of its restored schema.
    moments: dict[str, int] = field(default_factory=dict)

    @staticmethod
    def parse(text: str) -> "Step":
        return Step(**json.loads(text))

    def on(self, nodes: list[str], on_failure: str, on_each: bool = False) -> Json:
        # A node with an earlier release refuses keys that it does not know.
        value = {key: item for key, item in asdict(self).items() if item or key not in ("source", "moments")}
        return {"value": json.dumps(value), "nodes": nodes, "on_each": on_each, "on_failure": on_failure}


@dataclass(frozen=True)
class Part:
    target: Target
    # The first of them that can receive it does.
    nodes: list[str]
    choice: Choice
    # Whose backup it gets, if not its own.
    source: str = ""


def _receive(part: Part) -> Step:
    point = part.choice.point
    snapshot = "/".join(point.snapshot.path.parts[-3:])
    return Step(Verb.RECEIVE, [part.target.name], snapshot, point.below, part.choice.stop, part.source)


def _down(stacks: list[str], verb: str = "is") -> str:
    return "".join(f"{stack} {verb} DOWN. To start it as it is: windlass run backups resume {stack}\n" for stack in stacks)


def _standing(names: list[str], failed: int) -> str:
    lists = (("Restored", names[:failed]), ("Unfinished", [names[failed]]), ("Unchanged", names[failed + 1 :]))
    return " ".join(f"{state}: {', '.join(parts)}." for state, parts in lists if parts)


def awaiting(stacks: list[str], managers: list[str]) -> list[Json]:
    failure = f"The data is restored, but {' or '.join(stacks)} is not healthy yet; see `windlass status`."
    steps = [
        Step(Verb.REQUIRE_MIGRATED, stacks).on(managers, "The data is restored, but its schema may be outdated."),
        Step(Verb.AWAIT, stacks).on(managers, failure, on_each=True),
        Step(Verb.ANNOUNCE, stacks).on(managers, failure),
    ]
    return steps if stacks else []


def previewing(stacks: list[str], moments: dict[str, int], managers: list[str]) -> list[Json]:
    return [Step(Verb.PREVIEW, stacks, moments=moments).on(managers, "Nothing was changed.")] if stacks else []


def resuming(stacks: list[str], moments: dict[str, int], managers: list[str]) -> list[Json]:
    return [Step(Verb.RESUME, stacks, moments=moments).on(managers, _down(stacks) + "The data is restored.")] if stacks else []


def undoing_pause(parts: list[Part], stacks: list[str], managers: list[str]) -> list[Json]:
    """A recovery ends at its first failure, so the stacks start only if no swap has begun."""
    begun = "The replacement may have begun, so a stack that is still stopped stays stopped."
    checks = [Step(Verb.REQUIRE_UNCHANGED, [part.target.name]).on(part.nodes, begun) for part in parts]
    return [*checks, Step(Verb.UNDO_PAUSE, stacks).on(managers, _down(stacks).strip(), on_each=True)] if stacks else []


def together(parts: list[Part], stacks: list[str], managers: list[str], afterwards: list[Json], again: str = "") -> list[Json]:
    """The groups that replace all parts while the stacks are stopped, and then delete what was received."""
    # Loading a dump is the likeliest swap to fail, and undoes itself. It also needs its server, which a volume may stop.
    parts = sorted(parts, key=lambda part: (Kind.DUMP, Kind.DATABASE, Kind.TABLES, Kind.FILES).index(part.target.kind))
    names = [part.target.name for part in parts]
    untouched = f"Nothing was changed in {', '.join(names)}."
    run = [Step(Verb.STAGE, [part.target.name]).on(part.nodes, untouched) for part in parts]
    if stacks:
        run.append(Step(Verb.PAUSE, stacks).on(managers, _down(stacks, "may be") + untouched))
    for index, part in enumerate(parts):
        standing = _down(stacks) + _standing(names, index) + again
        run.append(Step(Verb.SWAP, [part.target.name]).on(part.nodes, standing))
    run += afterwards
    for part in parts:
        if part.target.kind is Kind.TABLES:
            run.append(Step(Verb.CHECK, [part.target.name]).on(part.nodes, "Everything else is restored."))
    nodes = sorted({node for part in parts for node in part.nodes})
    return [
        {"prepare": [_receive(part).on(part.nodes, untouched) for part in parts], "run": run},
        {"run": [Step(Verb.DISCARD, []).on(nodes, "The received files were not deleted.", on_each=True)]},
    ]


def applications(parts_of: dict[str, list[Target]]) -> list[tuple[list[str], list[Target]]]:
    """Joins the stacks that share a part, so that none starts before all its data is back."""
    found: list[tuple[list[str], list[Target]]] = []
    for stack, parts in parts_of.items():
        related = [entry for entry in found if {*entry[1]} & {*parts}]
        stacks = [*(name for names, _ in related for name in names), stack]
        joined = [*(part for _, others in related for part in others), *parts]
        found = [*(entry for entry in found if entry not in related), (stacks, list(dict.fromkeys(joined)))]
    return found
