"""Chooses the services that stop while their data is replaced. `windlass-stacks` stops and starts them."""

import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress

from windlass_lib import docker
from windlass_lib.errors import Failure, last_line

from .errors import HalfReplaced
from .system import Json

STACK, SERVICE, KIND = "windlass.stack", "windlass.service", "windlass.kind"
PAUSED = "windlass.paused"
STACKS = "/usr/local/sbin/windlass-stacks"
# The exit status for a verb that the program does not have.
UNKNOWN_VERB = 2
User = tuple[str, str]
# For each stack, the moment of its restored schema, or None if its jobs need not run.
Moments = Mapping[str, int | None]


def _user(service: Json) -> User:
    return service["Spec"]["Labels"][STACK], service["Spec"]["Labels"][SERVICE]


def _is_paused(service: Json) -> bool:
    return PAUSED in service["Spec"]["Labels"]


def _find(is_affected: Callable[[User], bool]) -> list[Json]:
    found = docker.find("services", label=STACK)
    lasting = [service for service in found if service["Spec"]["Labels"].get(KIND) in ("published", "internal", "scheduled")]
    return [service for service in lasting if is_affected(_user(service))]


def unpaused(is_affected: Callable[[User], bool]) -> set[User]:
    return {_user(service) for service in _find(is_affected) if not _is_paused(service)}


def paused_stacks() -> set[str]:
    return {_user(service)[0] for service in _find(bool) if _is_paused(service)}


def _tell(line: str) -> None:
    """The operator may have lost the connection, which must not leave a stack half started."""
    with suppress(OSError):
        print(line, file=sys.stderr, flush=True)


def _stacks(*words: str, tell: Callable[[str], None] = _tell) -> None:
    """The log that it prints before an error stays out of the failure."""
    with tempfile.TemporaryFile() as errors:
        with subprocess.Popen([STACKS, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors) as child:
            for line in child.stdout or ():
                tell(line.decode(errors="replace").rstrip("\n"))
        errors.seek(0)
        printed = errors.read()
    if child.returncode == UNKNOWN_VERB:
        raise Failure("this needs a newer version of stacks: run `windlass component update` first")
    if child.returncode:
        message = (b"\n" + printed).partition(b"\nerror: ")[2].decode(errors="replace").strip()
        raise Failure(message or f"windlass-stacks failed: {last_line(printed)}")


def consequences(moments: Moments) -> list[str]:
    """For the confirmation: the runs and jobs that the restore ends, and the jobs that it runs."""
    lines: list[str] = []
    for stack, moment in moments.items():
        _stacks("list-writers", stack, tell=lines.append)
        if moment is not None:
            _stacks("list-migrations", stack, str(moment), tell=lines.append)
    return lines


def end_writers(stacks: Iterable[str]) -> None:
    """After the pause, which keeps further one-off runs from starting."""
    for stack in stacks:
        _stacks("end-writers", stack)


def pause(is_affected: Callable[[User], bool]) -> None:
    """Chooses by stack and service."""
    if ids := [service["ID"] for service in _find(is_affected)]:
        _stacks("pause", *ids)


def resume(is_affected: Callable[[User], bool]) -> None:
    if ids := [service["ID"] for service in _find(is_affected) if _is_paused(service)]:
        _stacks("resume", *ids)


def admit(stack: str, servers: list[str]) -> None:
    """Lets a paused stack use the volumes of a new machine, and starts the servers that dumps are loaded into."""
    _stacks("moved", stack)
    for server in servers:
        _stacks("restart", stack, server)


def start(moments: Moments) -> None:
    """Resumes the stacks, and runs their jobs before their own code starts. A failed job does not keep a stack down."""
    for stack, moment in moments.items():
        if moment is not None:
            _stacks("start-restored", stack, str(moment))
    resume(lambda user: user[0] in moments)


def start_held(stack: str, moment: int) -> None:
    """Like `start`, but only if a rebuild has created the stack paused."""
    _stacks("start-held", stack, str(moment))


def require_migrated(stacks: Iterable[str]) -> None:
    for stack in stacks:
        _stacks("require-migrated", stack)


def await_stack(stack: str) -> None:
    _stacks("await-stack", stack)


def await_edges() -> None:
    _stacks("await-edges")


@contextmanager
def stopped(
    is_affected: Callable[[User], bool], moments: Moments | None = None, *, always_resume: bool = False
) -> Iterator[None]:
    """What was paused before stays paused, and so does everything if the data is left half replaced.

    `moments` has the stacks of a restore with only this part. A restore with several has steps for their runs and jobs.
    """
    running, unfinished = unpaused(is_affected), paused_stacks()
    try:
        pause(is_affected)
        end_writers(moments or {})
        yield
        start({stack: moment for stack, moment in (moments or {}).items() if stack not in unfinished})
    except HalfReplaced as error:
        if always_resume or not running:
            raise
        stack, running = min(running)[0], set()
        raise HalfReplaced(f"{stack} is DOWN: restore again, then run `windlass run backups resume {stack}`. {error}") from None
    finally:
        resume(running.__contains__)
