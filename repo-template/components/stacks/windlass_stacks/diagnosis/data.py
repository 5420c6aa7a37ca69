"""Looks at the data of each stack whose first release has started. It only warns, so no failure here fails a roll."""

import subprocess
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

from windlass_lib.process import attempt

from .. import progress
from ..builds import peers as build_peers
from ..database.mariadb import MariaDb
from ..database.source import Source
from ..definitions import Service, Stack, load, node
from ..errors import StepError
from ..handover import instances
from ..keep import guard as keep_guard
from ..swarm import services
from . import data_plan, first_release

# Seconds: for an application that migrates after it has begun to answer, and for one query.
PATIENCE, TIMEOUT = 6, 20
SYSTEM_SCHEMAS = "'information_schema', 'pg_catalog', 'mysql', 'performance_schema', 'sys'"
COUNT = f"""
SELECT count(*) FROM information_schema.tables WHERE table_type != 'VIEW' AND table_schema NOT IN ({SYSTEM_SCHEMAS})
"""


def review(stacks: list[Stack]) -> None:
    for stack in (stack for stack in stacks if first_release.is_pending(stack.name)):
        with suppress(StepError, OSError):
            for warning in _warnings(stack):
                progress.step(warning)
        first_release.note_started(stack.name)


def _warnings(stack: Stack) -> Iterator[str]:
    if _lacks_tables(stack):
        yield data_plan.of_empty_database(stack.name, any(service.kind == "job" for service in stack.services))
    for service in stack.services:
        names = {service.swarm_name(name) for name in service.nodes}
        found = (
            source for existing in filter(None, map(services.deployed, names)) for source in keep_guard.sources(existing["Spec"])
        )
        yield from filter(None, dict.fromkeys(data_plan.of_finding(service, source.finding) for source in found))


def _servers(stack: Stack) -> list[Service]:
    return [service for service in stack.services if service.engine in ("postgres", "mariadb", "mysql")]


def _lacks_tables(stack: Stack) -> bool:
    # A stack of only a database has its clients elsewhere.
    if all(service.engine for service in stack.services) or not (stack.database or _servers(stack)):
        return False
    deadline = time.monotonic() + PATIENCE
    while (has_tables := _ask_nodes(stack)) is False and time.monotonic() < deadline:
        time.sleep(2)
    return has_tables is False


def _ask_nodes(stack: Stack) -> bool | None:
    """The answer of the first node that can query the database."""
    if (own := has_tables(stack.name)) is not None:
        return own
    for name in sorted({*services.ready_nodes().values()} - {node().name}):
        with suppress(StepError):
            reply = build_peers.ask(name, {"verb": "tables", "stack": stack.name}, lambda _text: None)
            if reply.get("has_tables") is not None:
                return bool(reply["has_tables"])
    return None


def has_tables(name: str) -> bool | None:
    """For this node or another. None if this node has no database of the stack, or cannot query it."""
    stack = load(name)
    with suppress(StepError, OSError, ValueError, subprocess.TimeoutExpired):
        if stack.database:
            if stack.services[0].postgresql:
                return _is_counted("/usr/local/sbin/windlass-pg-databases", "sql", stack.database, "-XAtc", COUNT)
            return _is_counted("/usr/local/sbin/windlass-databases", "sql", stack.database, "-NBe", COUNT)
        for server in _servers(stack):
            for container in instances.containers(server):
                enter = ("timeout", str(TIMEOUT), "docker", "exec", "-i", container["Id"])
                if server.engine != "postgres":
                    return int(MariaDb(enter).sql(COUNT)) > 0
                source = Source(enter, server.server.data)
                return any(replace(source, database=database).has_tables() for database in source.databases())
    return None


def _is_counted(*command: str) -> bool:
    """Raises ValueError unless the command prints a number."""
    return int(attempt(*command, timeout=TIMEOUT).stdout) > 0
