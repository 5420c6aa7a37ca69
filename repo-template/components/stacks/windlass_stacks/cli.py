"""The command line, for the component's actions, gates, units and tasks."""

import argparse
import os
import signal
import sys
import threading
from contextlib import suppress
from pathlib import Path

from windlass_lib import docker
from windlass_lib.docker import DockerError

from . import lock, ports, progress
from .builds.server import serve as serve_images
from .database import move as database_move
from .database.plan import Request
from .definitions import health_paths, load, load_all
from .errors import RetryLater, StepError
from .handover import addresses, drain, instances
from .keep import alerts, keep, recover, saved, sharing
from .log_archive import archive, release_secrets, search_plan, show as log_show
from .move import move
from .one_off import run as one_off, writers
from .roll import deploy, manual, new_machine, pauses, restored
from .status import crashes, logs, queries, release, status, usage
from .status.socket import serve as serve_status
from .storage import consent
from .swarm import jobs, records, settled
from .swarm.spec import STACK
from .trial import spares

STEPS = {
    "prepare": deploy.prepare,
    "switch": deploy.switch,
    "prune": deploy.prune,
    "require-started": new_machine.require_started,
}
DEFAULT_TAIL = 100


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="windlass-stacks")
    verbs = parser.add_subparsers(dest="verb", required=True)
    for verb in (*STEPS, "check", "drain", "undrain", "follow", "serve-images", "move-input", "move-step", "await-edges"):
        verbs.add_parser(verb)
    for verb in ("volumes", "save-ended", "stop-and-save", "may-restart", "recover-step"):
        verbs.add_parser(verb)
    recovery = verbs.add_parser("recover-plan")
    recovery.add_argument("stack")
    recovery.add_argument("--copy", default="")
    verbs.add_parser("end-trials").add_argument("--expired", action="store_true", help="only those that no worker follows")
    verbs.add_parser("top").add_argument("stack")
    verbs.add_parser("judge-release").add_argument("seconds", type=int, help="since the roll began")
    for verb in ("pause", "resume"):
        verbs.add_parser(verb).add_argument("ids", nargs="+", help="of Swarm services")
    for verb in ("list-writers", "end-writers", "require-migrated"):
        verbs.add_parser(verb).add_argument("stack")
    for verb in ("list-migrations", "start-restored", "start-held"):
        subparser = verbs.add_parser(verb)
        subparser.add_argument("stack")
        subparser.add_argument("moment", type=int, help="of the restored data, in seconds since 1970; 0 if it is unknown")
    of_service = ("logs", "exec", "run", "locate-run", "end-run", "restart", "stop", "job")
    of_stack = {
        verb: verbs.add_parser(verb)
        for verb in ("status", "digests", "move-plan", "moved", "migrate", "refused", "accept", "await-stack", *of_service)
    }
    for verb, subparser in of_stack.items():
        subparser.add_argument("stack")
        if verb in of_service:
            subparser.add_argument("service")
    of_stack["status"].add_argument("--local", action="store_true", help="only what is bound to this node")
    of_stack["logs"].add_argument("-n", "--tail", type=int, help=f"default: {DEFAULT_TAIL}, or all with --since or --grep")
    of_stack["logs"].add_argument("--since", type=search_plan.parse_time, default=0, metavar="TIME", help="ISO 8601")
    of_stack["logs"].add_argument("--until", type=search_plan.parse_time, default=search_plan.NEVER, metavar="TIME")
    of_stack["logs"].add_argument("--grep", action="append", default=[], metavar="TEXT")
    of_stack["logs"].add_argument("--hide-probes", action="store_true")
    of_stack["logs"].add_argument("--local", action="store_true", help="only this node's lines")
    of_stack["logs"].add_argument("-f", "--follow", action="store_true")
    of_stack["logs"].add_argument("--failed", action="store_true", help="the last failed start or job")
    of_stack["logs"].add_argument("--last-error", action="store_true", help="only that line; keeps the log for --failed")
    of_stack["logs"].add_argument("--build", metavar="TAG", help="the build of the image with this tag")
    of_stack["move-plan"].add_argument("--share", default="", metavar="VOLUMES")
    of_stack["exec"].add_argument("words", nargs=argparse.REMAINDER)
    of_stack["run"].add_argument("detach", help="`true`, or else attached")
    of_stack["run"].add_argument("words", nargs=argparse.REMAINDER)
    of_stack["job"].add_argument("--timer", action="store_true")
    for verb in ("database-plan", "database-input", "database-step"):
        subparser = verbs.add_parser(verb)
        for name in ("stack", "--source", "--replace", "--sort"):
            subparser.add_argument(name)
    return parser


def _drain_node() -> None:
    with suppress(DockerError):
        for service in (service for stack in load_all() for service in stack.services):
            if service.kind == "published" and service.may_run_here:
                instances.await_peer(service)
    drain.drain(docker.find("containers/json", label=STACK))


def _log_query(arguments: argparse.Namespace) -> search_plan.Query:
    default_tail = 0 if arguments.since or arguments.grep else DEFAULT_TAIL
    return search_plan.Query(
        stack=arguments.stack,
        service=arguments.service,
        since=arguments.since,
        until=arguments.until,
        # Python 3.11 turns the value `--` into an empty list.
        texts=["--" if text == [] else text for text in arguments.grep],
        probe_paths=health_paths(arguments.stack) if arguments.hide_probes else None,
        tail=default_tail if arguments.tail is None else max(arguments.tail, 1),
        follow=arguments.follow,
    )


def _run(arguments: argparse.Namespace) -> int:
    match arguments.verb:
        case "status":
            if (code := status.show(load(arguments.stack), arguments.local, lock.is_held())) and arguments.local:
                release.explain_instances(load(arguments.stack))
            return code
        case "judge-release":
            return release.judge(load_all(), arguments.seconds)
        case "logs" if arguments.build is not None:
            print(logs.of_build(arguments.stack, arguments.build))
        case "logs" if arguments.last_error:
            queries.show_last_error(load(arguments.stack))
        case "logs" if arguments.failed:
            queries.show_failures(arguments.stack, arguments.service)
        case "logs":
            log_show.show(_log_query(arguments), arguments.local)
        case "top":
            return usage.show(arguments.stack)
        case "locate-run":
            return one_off.locate(arguments.stack, arguments.service)
        case "run":
            return one_off.start(arguments.stack, arguments.service, arguments.words, arguments.detach == "true")
        case "end-run":
            return one_off.end(arguments.stack, arguments.service)
        case "exec":
            queries.execute(load(arguments.stack), arguments.service, arguments.words)
        case "digests":
            queries.digests(load(arguments.stack))
        case "job":
            jobs.trigger(load(arguments.stack).select(arguments.service)[0], arguments.timer)
        case "move-plan":
            move.plan(arguments.stack, arguments.share)
        case "move-input" | "move-step":
            move.step(is_input=arguments.verb == "move-input")
        case "database-plan":
            database_move.plan(arguments.stack, Request(arguments.source, arguments.replace == "true", arguments.sort))
        case "database-input" | "database-step":
            database_move.step(arguments.stack, arguments.source, is_input=arguments.verb == "database-input")
        case "moved":
            manual.moved(arguments.stack)
        case "migrate":
            manual.migrate(arguments.stack)
        case "stop":
            manual.stop(arguments.stack, arguments.service)
        case "restart":
            manual.restart(arguments.stack, arguments.service)
        case "pause":
            pauses.pause(arguments.ids)
        case "resume":
            pauses.resume(arguments.ids)
        case "list-writers":
            writers.describe(arguments.stack, print)
        case "end-writers":
            writers.end(arguments.stack, print)
        case "list-migrations":
            restored.preview(arguments.stack, arguments.moment)
        case "start-restored" | "start-held":
            restored.start(arguments.stack, arguments.moment, only_if_held=arguments.verb == "start-held")
        case "require-migrated":
            restored.require_migrated(arguments.stack)
        case "await-stack":
            pauses.await_stack(arguments.stack)
        case "await-edges":
            pauses.await_edges()
        case "refused":
            consent.show(arguments.stack, keep.refusal_keys(), alerts.to_accept(arguments.stack))
        case "accept":
            with lock.exclusive():
                consent.give(arguments.stack, keep.refusal_keys(), alerts.to_accept(arguments.stack))
        case "end-trials":
            with lock.exclusive():
                deploy.end_trials(load_all(), arguments.expired)
        case "save-ended":
            saved.save_ended()
        case "stop-and-save":
            print(saved.stop_and_save())
        case "may-restart":
            if obstacle := alerts.obstacle_to_restart():
                print(obstacle)
                return 1
        case "recover-plan":
            recover.plan(arguments.stack, arguments.copy)
        case "recover-step":
            recover.step()
        case "follow":
            threading.Thread(target=crashes.follow, daemon=True).start()
            threading.Thread(target=serve_status, daemon=True).start()
            threading.Thread(target=settled.serve, daemon=True).start()
            threading.Thread(target=ports.follow, daemon=True).start()
            threading.Thread(target=archive.follow, daemon=True).start()
            threading.Thread(target=saved.follow, daemon=True).start()
            threading.Thread(target=spares.follow, daemon=True).start()
            signal.signal(signal.SIGTERM, ports.stop_following)
            addresses.follow()
        case "serve-images":
            serve_images()
        case "volumes":
            sharing.show(load_all())
        case "check":
            load_all()
        case "drain":
            _drain_node()
        case "undrain":
            drain.reopen()
        case step:
            with lock.exclusive(), records.retried_without_quorum():
                stacks = load_all()
                release_secrets.remember(stacks, tells_others=step == "prepare")
                STEPS[step](stacks)
    return 0


def main(words: list[str]) -> int:
    try:
        return _run(_parser().parse_args(words))
    except StepError as error:
        sys.stdout.flush()
        for line in (*(f"  | {line}" for line in error.output), f"error: {error}"):
            print(line, file=sys.stderr)
            if words[0] in STEPS:
                progress.journal(line)
        if isinstance(error, RetryLater) and (mark := os.environ.get("WINDLASS_WAIT")):
            Path(mark).touch()
        # To a task, 75 means that another node should try.
        is_final = words[0] in ("restart", "stop", "move-step", "database-step", "recover-step", "moved", "job", "migrate")
        return 1 if is_final else error.status
    except OSError as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
