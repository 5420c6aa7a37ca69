"""The command line, for the component's actions, gates, units and tasks."""

import argparse
import fcntl
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from . import deploy, docker, drain, instances, jobs, queries, volumes
from .definitions import load, load_all
from .docker import DockerError
from .errors import StepError
from .spec import STACK

LOCK = "/run/windlass-stacks.changing"
STEPS = {"prepare": deploy.prepare, "switch": deploy.switch, "prune": deploy.prune}


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="windlass-stacks")
    verbs = parser.add_subparsers(dest="verb", required=True)
    for verb in (*STEPS, "check", "drain", "undrain"):
        verbs.add_parser(verb)
    of_stack = {verb: verbs.add_parser(verb) for verb in ("status", "digests", "moved", "logs", "exec", "restart", "stop", "job")}
    for verb, subparser in of_stack.items():
        subparser.add_argument("stack")
        if verb in ("logs", "exec", "restart", "stop", "job"):
            subparser.add_argument("service")
    of_stack["status"].add_argument("--local", action="store_true", help="only what is bound to this node")
    of_stack["logs"].add_argument("-n", "--tail", type=int, default=100)
    of_stack["logs"].add_argument("-f", "--follow", action="store_true")
    of_stack["exec"].add_argument("words", nargs=argparse.REMAINDER)
    of_stack["job"].add_argument("--timer", action="store_true")
    return parser


@contextmanager
def _exclusive() -> Iterator[None]:
    """A roll and a restart would open each other's ports."""
    with open(LOCK, "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _is_changing() -> bool:
    with open(LOCK, "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
        return False


def _drain_node() -> None:
    with suppress(DockerError):
        for service in (service for stack in load_all() for service in stack.services):
            if service.kind == "published" and service.may_run_here:
                instances.await_peer(service)
    drain.drain(docker.find("containers/json", label=STACK))


def _run(arguments: argparse.Namespace) -> int:
    match arguments.verb:
        case "status":
            return queries.status(load(arguments.stack), arguments.local, _is_changing())
        case "logs":
            queries.logs(load(arguments.stack), arguments.service, max(arguments.tail, 1), arguments.follow)
        case "exec":
            queries.execute(load(arguments.stack), arguments.service, arguments.words)
        case "digests":
            queries.digests(load(arguments.stack))
        case "job":
            jobs.trigger(load(arguments.stack).select(arguments.service)[0], arguments.timer)
        case "moved":
            volumes.accept_move(load(arguments.stack))
        case "stop":
            for service in reversed(load(arguments.stack).select(arguments.service)):
                deploy.stop(service)
        case "restart":
            with _exclusive():
                for service in load(arguments.stack).select(arguments.service):
                    deploy.restart(service, load_all())
        case "check":
            load_all()
        case "drain":
            _drain_node()
        case "undrain":
            drain.reopen()
        case step:
            with _exclusive():
                STEPS[step](load_all())
    return 0


def main(words: list[str]) -> int:
    try:
        return _run(_parser().parse_args(words))
    except StepError as error:
        sys.stdout.flush()
        print(*(f"  | {line}" for line in error.output), f"error: {error}", sep="\n", file=sys.stderr)
        # To a task, 75 means that another node should try.
        return 1 if words[0] in ("restart", "stop", "moved", "job") else error.status
    except OSError as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
