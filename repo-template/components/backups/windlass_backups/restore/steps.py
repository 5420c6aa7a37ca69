"""Carries out one step of a plan from `restore_plan`."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from windlass_lib.errors import Failure, printable
from windlass_lib.process import run

from .. import datasets, swarm, volumes
from ..system import PROGRAM, STATE, read_json, save_json, settings, uninterrupted
from . import migrations, recovery, restore, survivors
from .plan import Step, Verb
from .rebuild import Rebuild
from .targets import Keyword

NOT_HERE = 75
OF_A_PART = {
    Verb.STAGE: restore.stage,
    Verb.SWAP: restore.swap,
    Verb.CHECK: restore.require_complete,
    Verb.REQUIRE_UNCHANGED: restore.require_unchanged,
}
# The services that ran when this node last paused any, with that restore's run.
PAUSED = STATE / "paused.json"


def send(value: str, until: str = "") -> None:
    if (step := Step.parse(value)).verb == Verb.RECEIVE:
        recovery.extract_planned(step, dump_only=until == Keyword.DUMP.value)


def _stopping(stacks: list[str]) -> Callable[[swarm.User], bool]:
    loading = {dataset.users[0] for dataset in datasets.defined() if dataset.is_dumped}
    return lambda user: user[0] in stacks and user not in loading


def _undo_pause(stacks: list[str], run_id: str) -> None:
    """What an earlier restore has left stopped may have half of its data replaced, and stays stopped."""
    record = read_json(PAUSED) if PAUSED.exists() else {}
    if record.get("run") == run_id and record["users"]:
        uninterrupted(lambda: swarm.resume(lambda user: list(user) in record["users"]))
        print(f"Started {' and '.join(stacks)} again, with unchanged data.")


def resume(*stacks: str) -> None:
    if unknown := {*stacks} - {*datasets.stacks()}:
        raise Failure(f"there is no stack {min(unknown)}")
    # Nothing tells how far the unfinished restore has come.
    moments = {stack: migrations.FOREIGN for stack in stacks if stack in swarm.paused_stacks()}
    uninterrupted(lambda: swarm.start(moments))
    # A stack of only jobs has no paused service.
    for stack in stacks:
        swarm.start_held(stack, migrations.FOREIGN)
    swarm.require_migrated(stacks)


def _moments(step: Step) -> swarm.Moments:
    return {stack: step.moments.get(stack) for stack in step.names}


def of_restore(value: str, run_id: str) -> int:
    step = Step.parse(value)
    match verb := Verb(step.verb):
        case Verb.RECEIVE:
            # The other parts may take days to arrive.
            restore.prepare(step.names[0], run_id, "7d", source=step.source, is_alone=False)
        case Verb.PREVIEW:
            # Windlass also runs the input of this step. It is empty, but must be read.
            sys.stdin.read()
            for line in swarm.consequences(_moments(step)):
                print(printable(line))
        case Verb.PAUSE:
            STATE.mkdir(exist_ok=True)
            save_json(PAUSED, {"run": run_id, "users": sorted(swarm.unpaused(_stopping(step.names)))})
            swarm.pause(_stopping(step.names))
            swarm.end_writers(step.names)
        case Verb.UNDO_PAUSE:
            _undo_pause(step.names, run_id)
        case Verb.RESUME:
            uninterrupted(lambda: swarm.start(_moments(step)))
        case Verb.REQUIRE_MIGRATED:
            swarm.require_migrated(step.names)
        case Verb.AWAIT:
            for stack in step.names:
                swarm.await_stack(stack)
        case Verb.ANNOUNCE:
            swarm.await_edges()
            print(*(f"The stack {stack} is healthy." for stack in step.names), sep="\n")
        case Verb.DISCARD:
            restore.discard(run_id)
        case _:
            if not restore.has_received(step.names[0], run_id):
                return NOT_HERE
            OF_A_PART[verb](step.names[0], run_id)
    return 0


@contextmanager
def _keeping_owner(name: str) -> Iterator[None]:
    """A package's user, such as the registry's, may have another number on the new machine."""
    path = volumes.locate(datasets.find(name))
    new = path.stat() if path.exists() else None
    yield
    if new and path.exists():
        old = path.stat()
        for prefix, before, now in (("", old.st_uid, new.st_uid), (":", old.st_gid, new.st_gid)):
            if before and now and before != now:
                run("chown", "--recursive", "--no-dereference", f"--from={prefix}{before}", f"{prefix}{now}", path)


def of_rebuild(value: str, run_id: str, *lost: str) -> int:
    step = Step.parse(value)
    if step.verb in (Verb.RECEIVE, Verb.REQUIRE_REBUILD, Verb.START_SERVERS, Verb.ADMIT):
        survivors.require_rebuild()
    match Verb(step.verb):
        case Verb.RECEIVE:
            restore.prepare(step.names[0], run_id, "7d", only_if_lost=True, is_alone=False)
        case Verb.REQUIRE_REBUILD:
            pass
        case Verb.START_SERVERS:
            swarm.resume({datasets.find(name).users[0] for name in step.names}.__contains__)
        case Verb.START_HELD:
            for stack in step.names:
                uninterrupted(partial(swarm.start_held, stack, migrations.PRESENT))
        case Verb.SWAP if step.names[0].startswith("folder/"):
            with _keeping_owner(step.names[0]):
                restore.swap(step.names[0], run_id)
        case Verb.ADMIT:
            swarm.pause(_stopping(step.names))
            for stack in step.names:
                swarm.admit(stack, [found.users[0][1] for found in datasets.of_stack(stack) if found.is_dumped and found.is_here])
        case Verb.RECORD:
            Rebuild.parse(lost).record(step.names)
        case Verb.DUMP:
            if settings()["name"] in settings()["galera"]:
                run(PROGRAM, "dump")
            run(PROGRAM, "dump-postgres")
        case Verb.ACCEPT:
            Rebuild.parse(lost).accept()
        case _:
            return of_restore(value, run_id)
    return 0
