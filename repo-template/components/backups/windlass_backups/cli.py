"""The command line, for the tasks, checks and units of the components."""

import os
import signal
import sys
from collections.abc import Callable

from windlass_lib.errors import Failure, NotHere, printable

from . import datasets, offsite, offsite_keys, serve
from .copies import commands as copy_commands, planner as copy_planner
from .errors import EXPECTED, ChangedMeanwhile, Unreplayable
from .galera import backup as galera_backup, divergence, scratch
from .restore import planner, rebuild, recovery, restore, steps
from .retry import despite_upgrades
from .servers import servers
from .store import dispatch, drill, reports
from .system import read_json, settings
from .wal import member as wal_member, scratch as wal_scratch


def _dump_servers() -> None:
    datasets.for_each((it for it in datasets.defined() if it.is_dumped and it.is_here), servers.dump)


def _with_galera(step: Callable[[], None]) -> None:
    despite_upgrades(lambda: galera_backup.unless_stopped(step))


def _pull_logs() -> None:
    if datasets.has_kind("postgresql"):
        dispatch.pull_all(datasets.POSTGRESQL)


def _check() -> None:
    datasets.refuse_ambiguous_exclusions()
    for dataset in datasets.defined():
        if not {*dataset.nodes} <= {*settings()["members"]}:
            advice = "add the node, or use `exclude` if that data needs no backup"
            raise Failure(f"{dataset.name} is on a node without the component backups; {advice}")


COMMANDS: dict[str, Callable[..., int | None]] = {
    "check": _check,
    "dump": lambda: _with_galera(galera_backup.dump),
    "logs": lambda: _with_galera(galera_backup.logs),
    "checksums": lambda: _with_galera(galera_backup.checksums),
    "dump-postgres": lambda: despite_upgrades(_dump_servers),
    "trim-archive": wal_member.trim,
    "check-archive": wal_member.check,
    "serve": serve.serve,
    "prepare": restore.prepare,
    "apply": restore.apply,
    "discard": restore.discard,
    "plan": planner.plan,
    "plan-as": copy_planner.plan,
    "copy-table": copy_commands.copy_table,
    "drop-copy": copy_commands.drop_copy,
    "plan-rebuild": rebuild.plan,
    "start-empty": rebuild.start_empty,
    "send": steps.send,
    "step": steps.of_restore,
    "rebuild-step": steps.of_rebuild,
    "resume": steps.resume,
    "pull": lambda pattern="": despite_upgrades(lambda: dispatch.pull_all(pattern)),
    "pull-logs": lambda: despite_upgrades(_pull_logs),
    "pull-one": dispatch.pull_one,
    "drill": lambda: despite_upgrades(drill.drill),
    "extract": recovery.extract,
    "scratch": lambda: scratch.main(read_json(scratch.WORK / "request.json")),
    "scratch-postgresql": lambda: wal_scratch.main(read_json(scratch.WORK / "request.json")),
    "list": reports.show,
    "newest-git": reports.newest_git,
    "accept": reports.accept,
    "age": reports.age,
    "losses": reports.check_losses,
    "gaps": reports.check_gaps,
    "summary": reports.summary,
    "check-members": divergence.check,
    "differences": divergence.advise,
    "copy": lambda: despite_upgrades(offsite.copy),
    "copy-git": lambda: despite_upgrades(offsite.copy_git),
    "fetch": offsite.fetch,
    "add-password": offsite_keys.add_password,
    "add-given-password": offsite_keys.add_given_password,
    "drop-passwords": offsite_keys.drop_passwords,
    "restic": lambda *words: offsite.restic(list(words)),
}


def _terminate(*_: object) -> None:
    # `timeout` repeats the signal, which would interrupt the cleanup.
    signal.signal(signal.SIGTERM, lambda *_: None)
    raise SystemExit(143)


def main(words: list[str]) -> int:
    os.umask(0o077)
    signal.signal(signal.SIGTERM, _terminate)
    try:
        if not words or words[0] not in COMMANDS:
            raise Failure(f"the commands are: {', '.join(COMMANDS)}")
        return COMMANDS[words[0]](*words[1:]) or 0
    except NotHere as error:
        if str(error):
            print(printable(error), file=sys.stderr)
        return 75
    except EXPECTED as error:
        print(f"error: {printable(error)}", file=sys.stderr)
        return error.STATUS if isinstance(error, ChangedMeanwhile | Unreplayable) else 1
