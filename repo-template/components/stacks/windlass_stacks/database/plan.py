"""Decides when a stack may leave its own PostgreSQL for the cluster's, and the steps of the task `move-database`. No I/O."""

import json
import re
import shlex
from dataclasses import dataclass, replace
from enum import StrEnum, auto

from windlass_lib.docker import Json
from windlass_lib.image_name import ImageName

from ..definitions import Service, Stack
from ..errors import StepError
from ..move.plan import State
from ..storage.plan import name_of, written
from ..storage.refusals import Refusal
from ..swarm.spec import DATA, KIND, POSTGRESQL, container_of, environment_of

DATA_FOLDER = re.compile(r"/(var/lib/(postgresql|pgsql)|bitnami/postgresql|home/postgres)(/|$)")
DATABASE_VARIABLES = ("POSTGRES_DB", "POSTGRESQL_DATABASE", "MARIADB_DATABASE", "MYSQL_DATABASE")


@dataclass(frozen=True)
class DatabaseMove:
    stack: str
    server: str
    database: str
    state: State = State.WANTED
    # The run of the task that last stopped the stack. From then on the database may hold a copy that nothing has used.
    run: str = ""

    @property
    def key(self) -> str:
        return f"database {self.stack} {self.server} {self.database}"


@dataclass(frozen=True)
class Request:
    """The arguments of the task."""

    source: str = ""
    may_replace: bool = False
    sort: str = ""

    def command(self, stack: str) -> str:
        """For a refusal, which adds `sort`."""
        arguments = [stack, *([f"from={self.source}"] if self.source else []), *(["replace=true"] if self.may_replace else [])]
        return f"windlass run stacks move-database {shlex.join(arguments)}"


class Verb(StrEnum):
    TRY_SCHEMA = auto()
    LIST_WRITERS = auto()
    FREEZE = auto()
    SEND = auto()
    SETTLE = auto()
    CHECK_USE = auto()
    START = auto()


def database_of(stack: Stack) -> str:
    return next((service.postgresql for service in stack.services), "")


def is_server(spec: Json) -> bool:
    """By its specification, because its definition is gone."""
    data = spec["Labels"].get(DATA, "")
    is_named = "postg" in ImageName.parse(container_of(spec)["Image"]).path or data == environment_of(spec).get("PGDATA")
    has_folder = bool(data and is_named) or any(map(DATA_FOLDER.match, (data, *written(spec))))
    return has_folder and spec["Labels"].get(KIND) not in ("job", "scheduled")


def _is_stale(stack: Stack, known: DatabaseMove) -> bool:
    has_server = any(service.name == known.server or service.engine == "postgres" for service in stack.services)
    return known.state is State.USED and not database_of(stack) and has_server


def stale(stack: Stack, known: DatabaseMove | None) -> list[Refusal]:
    if not known or not _is_stale(stack, known):
        return []
    problem = f"{known.server} would start without what was written to the cluster's database {known.database} since the move"
    return [Refusal((stack.name,), f"stale {known.key} {known.run}", problem, "Keep `x-database`")]


def review(stack: Stack, deployed: list[Json], known: DatabaseMove | None) -> tuple[list[Refusal], DatabaseMove | None]:
    """Returns the refusals, and the record to keep. `deployed` also has the services under the stack's former name."""
    used = known if known and known.state is State.USED else None
    if not database_of(stack):
        return stale(stack, known), used
    defined = {(stack.name, service.name) for service in stack.services}
    servers = {name_of(spec): spec for spec in deployed if is_server(spec)}
    removed, refusals, record = servers.keys() - defined, [], used
    for name, spec in sorted(servers.items()):
        move = DatabaseMove(*name, database_of(stack))
        move = known if known and known.key == move.key else move
        if name in defined:
            # The two have been running side by side.
            if POSTGRESQL in spec["Labels"]:
                continue
            remedy = f"To move the data, remove {move.server} in the same commit"
        elif move.state in (State.COPIED, State.USED):
            record = move
            continue
        elif len(removed) == 1 and move.stack == stack.name and not used:
            record, remedy = move, f"To move the data: `windlass run stacks move-database {stack.name}`"
        else:
            remedy = "Load a dump first: `windlass help moving-in`"
        refusals.append(Refusal((stack.name,), move.key, f"the database {move.database} lacks the data of {move.server}", remedy))
    return refusals, record


def after_start(stack: Stack, known: DatabaseMove) -> DatabaseMove | None:
    """The record once any service of the stack starts."""
    has_server = any(service.name == known.server for service in stack.services)
    if known.state is State.USED:
        return None if has_server or _is_stale(stack, known) else known
    if has_server or not database_of(stack):
        return replace(known, state=State.WANTED)
    if known.state is not State.COPIED:
        raise StepError(f"{stack.name} cannot use {known.database} before `windlass run stacks move-database` has filled it")
    return replace(known, state=State.USED)


def choose(wanted: str, has_tables: dict[str, bool]) -> str:
    """One of the container's databases."""
    filled = sorted(name for name in has_tables if has_tables[name])
    if wanted in filled:
        return wanted
    if not filled:
        raise StepError("the container has no tables, so there is nothing to move. `windlass run stacks accept STACK` goes ahead")
    if wanted or len(filled) > 1:
        raise StepError(f"the container has tables in the databases {', '.join(filled)}. Choose one with `from=NAME`")
    return filled[0]


def choose_server(stack: Stack, name: str) -> Service:
    """The service that `windlass db` means."""
    servers = [service for service in stack.select(name) if service.engine in ("postgres", "mariadb", "mysql")]
    if not servers:
        raise StepError(f"{name or stack.name} runs no PostgreSQL, MariaDB or MySQL")
    if len(servers) > 1:
        raise StepError(f"{stack.name} has several databases: name one of {', '.join(server.name for server in servers)}")
    return servers[0]


def choose_for_client(wanted: str, present: list[str], environment: dict[str, str]) -> str:
    """The database that is named, or else the one that the image has created, or else the only one."""
    created = [environment[name] for name in DATABASE_VARIABLES if environment.get(name) in present]
    candidates = [wanted] if wanted else created[:1] or [name for name in present if name != "postgres"] or present
    if len(candidates) != 1 or candidates[0] not in present:
        raise StepError(f"choose one of the container's databases with `--database`: {', '.join(present) or 'it has none'}")
    return candidates[0]


def steps(move: DatabaseMove, stack: Stack, here: str, request: Request) -> Json:
    """In the form of `input.plan`. `stack` is the release that still has the server."""

    def step(verb: Verb, nodes: list[str], service: str = "") -> Json:
        return {"value": json.dumps({"verb": verb, "service": service}), "nodes": nodes, "on_each": verb is Verb.START}

    def copy(verb: Verb) -> Json:
        order = {
            "database": move.database,
            "is_trial": verb is Verb.TRY_SCHEMA,
            "may_replace": request.may_replace or bool(move.run),
            "sort": request.sort,
            "command": request.command(stack.name),
        }
        return step(verb, server.nodes) | {"peer": {"component": "databases", "value": json.dumps(order)}}

    if move.state is State.USED:
        return {"groups": [{"run": [{"retry": True}]}]}
    (server,) = stack.select(move.server)
    others = [service for service in stack.services if service is not server and service.kind != "job"]
    starts = [step(Verb.START, service.nodes, service.name) for service in (server, *others)]
    again = request.command(stack.name) + (f" sort={request.sort}" if request.sort else "")
    stopped = f"{stack.name} may be DOWN. Correct the error above, and run `{again}`"
    group = {
        # An interrupted run may have stopped the server.
        "prepare": [starts[0], copy(Verb.TRY_SCHEMA), step(Verb.LIST_WRITERS, [here])],
        "run": [
            step(Verb.FREEZE, [here]),
            copy(Verb.SEND),
            step(Verb.SETTLE, [here]),
            {"retry": True},
            step(Verb.CHECK_USE, [here]),
        ],
        "recover": [start | {"on_failure": stopped} for start in starts],
    }
    return {"groups": [group]}
