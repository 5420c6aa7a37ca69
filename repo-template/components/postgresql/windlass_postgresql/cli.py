"""usage: windlass-postgresql COMMAND

status             lists the members
switchover [NODE]  makes a standby the primary
psql [ARGUMENT…]   runs psql on the primary, as the superuser
exec PROGRAM…      the same for any client, such as pg_dump
primary            prints the primary's name
role               prints whether this node is `primary` or `standby`
bindir             prints the directory of the server's programs
dump-kept NAME DATABASE [OPTION…]
                   runs pg_dump on data that was replaced"""

import inspect
import os
import signal
import sys
from collections.abc import Callable

from . import collations, data, guard, kept, membership, node, servers, settings, slots, status, switchover, upgrade
from .node import Failure, NotYet


def execute(program: str, *arguments: str) -> None:
    login = servers.login(servers.await_primary().address)
    environment = {"PGDATABASE": "postgres", **os.environ, **{f"PG{key.upper()}": value for key, value in login.items()}}
    environment["PATH"] = f"{node.programs()}:{os.environ.get('PATH', os.defpath)}"
    # Python ignores this signal, and the program would inherit that.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    os.execvpe(program, [program, *arguments], environment)


COMMANDS: dict[str, Callable[..., int | None]] = {
    "status": status.table,
    "switchover": switchover.switchover,
    "psql": lambda *arguments: execute("psql", *arguments),
    "exec": execute,
    "primary": lambda: print(servers.await_primary().name),
    "role": status.print_role,
    "bindir": lambda: print(node.programs()),
    "dump-kept": kept.dump,
    # For component.yaml.
    "check": settings.check,
    "state": membership.state,
    "bootstrap": membership.bootstrap,
    "start": membership.start,
    "forget": membership.forget,
    "reload": settings.reload,
    "align": settings.align,
    "watch-role": status.watch_role,
    "watch-lag": status.watch_lag,
    "watch-disk": status.watch_disk,
    "watch-slots": slots.watch,
    "drop-slot": slots.drop,
    "erase-preview": data.preview_erasure,
    "kept": kept.show,
    "delete-kept": kept.delete,
    "version-plan": upgrade.print_plan,
    "version-step": upgrade.run_step,
    # For the units and Patroni.
    "provide-locale": collations.provide_default,
    "before-start": settings.before_start,
    "configure": settings.configure,
    "before-stop": switchover.before_stop,
    "before-promotion": membership.before_promotion,
    "switch-version": upgrade.switch,
    "guard": guard.main,
}


def main(arguments: list[str]) -> int:
    try:
        command = COMMANDS[arguments[0]]
        inspect.signature(command).bind(*arguments[1:])
    except (LookupError, TypeError):
        print(__doc__, file=sys.stderr)
        return 2
    try:
        return command(*arguments[1:]) or 0
    except (Failure, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return os.EX_TEMPFAIL if isinstance(error, NotYet) else 1
