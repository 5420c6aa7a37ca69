"""Keeps defaults.cnf from changing what an existing database does.

A member that has data when it first gets the defaults notes its behaviour, here and in a replicated table. Members
that join later follow that table. A new cluster has no such table.
"""

import json
import os
import time
from dataclasses import asdict, dataclass, replace
from enum import StrEnum, auto
from pathlib import Path

from windlass_lib.sql.mariadb import text

from . import defaults_plan as plan, engines
from .defaults_plan import LOOKUPS, UTC, ZONE, Account, Behaviour
from .files import write
from .server import Server, configured_options
from .sql import Table

DEFAULTS = Path("/etc/mysql/mariadb.conf.d/51-windlass-defaults.cnf")
EXCEPTIONS = Path("/etc/mysql/windlass-exceptions.cnf")
STATE = Path("/var/lib/windlass-galera/behaviour.json")
# One file for each setting that the owner should decide; `watch` prints them.
WARNINGS = Path("/var/lib/windlass-galera/warnings")
RECORD = Table("windlass", "inherited")


class Stage(StrEnum):
    TO_FOLLOW = auto()
    TO_RECORD = auto()
    SETTLED = auto()


@dataclass(frozen=True)
class State:
    stage: Stage
    behaviour: Behaviour = Behaviour()


def _read() -> State:
    stored = json.loads(STATE.read_text())
    return State(Stage(stored["stage"]), Behaviour(**stored["behaviour"]))


def _save(state: State) -> None:
    write(STATE, json.dumps(asdict(state)))
    ours = configured_options(DEFAULTS)
    earlier, later = plan.around(configured_options(), ours)
    lines = plan.exceptions(state.behaviour, _machine_zone(), earlier, ours, later) + engines.options(earlier)
    write(EXCEPTIONS, "\n".join([f"# Written by Windlass for {DEFAULTS.name}.", "[mariadbd]", *lines, ""]))


def _machine_zone() -> str:
    if {*time.tzname} <= {"UTC", "GMT"}:
        return UTC
    return os.path.realpath("/etc/localtime").partition("/zoneinfo/")[2].removeprefix("posix/") or "SYSTEM"


def _can_use_tcp(privileges: str) -> bool:
    entry = json.loads(privileges)
    # In `auth_or`, an empty object stands for the method at the top level.
    methods = [method or entry for method in entry.get("auth_or", [{}])]
    usable = [it for it in methods if it.get("plugin") != "unix_socket" and it.get("authentication_string") != "invalid"]
    return bool(usable) and not entry.get("account_locked")


def _named_accounts(server: Server) -> list[Account]:
    """A grant may also name a host for which there is no account."""
    accounts = {(user, host): entry for user, host, entry in server.run("SELECT user, host, priv FROM mysql.global_priv")}
    grants = server.run(*(f"SELECT user, host FROM mysql.{table}" for table in ("db", "tables_priv", "procs_priv")))
    entries = {(user, host): "{}" for user, host in grants} | accounts
    return plan.needs_lookups([Account(*who, _can_use_tcp(entry)) for who, entry in entries.items()])


def _observed(server: Server, has_data: bool) -> State:
    """A server that cannot be queried may have any account."""
    if not server.responds():
        return State(Stage.TO_RECORD, Behaviour(_machine_zone(), True)) if has_data else State(Stage.TO_FOLLOW)
    ((zone, skips_lookups),) = server.run("SELECT @@global.time_zone, @@skip_name_resolve")
    resolves_names = skips_lookups == "0" and bool(_named_accounts(server))
    if has_data:
        return State(Stage.TO_RECORD, Behaviour(_machine_zone() if zone == "SYSTEM" else zone, resolves_names))
    return State(Stage.TO_RECORD, Behaviour(UTC, True)) if resolves_names else State(Stage.TO_FOLLOW)


def before_stop(server: Server, has_data: bool, is_joining: bool) -> None:
    if is_joining:
        # A former member most likely joins the same cluster, and then needs no second start.
        _save(State(Stage.TO_FOLLOW, _read().behaviour if STATE.exists() else Behaviour()))
    elif not has_data or not STATE.exists():
        _save(_observed(server, has_data))


def before_start(server: Server, has_data: bool) -> None:
    _save(_read() if STATE.exists() else _observed(server, has_data))


def follow(server: Server, order: list[str]) -> None:
    """Runs before the proxies use a member that has joined, because its health report starts after MariaDB's unit."""
    state = _read()
    if state.stage is not Stage.TO_FOLLOW:
        return
    rows = server.select("node, zone, resolves_names", RECORD.sql) if server.has(RECORD) else []
    behaviour = plan.followed({node: Behaviour(zone, bool(resolves)) for node, zone, resolves in rows}, order)
    # MariaDB would not start with a zone that it does not know.
    if server.select(f"CONVERT_TZ(NOW(), '{UTC}', {text(behaviour.zone)})") == [[None]]:
        behaviour = replace(behaviour, zone=_machine_zone())
    # Members with an earlier release record their behaviour later.
    _save(State(Stage.SETTLED if rows else Stage.TO_FOLLOW, behaviour))
    if behaviour != state.behaviour:
        server.run(f"SET GLOBAL time_zone = {text(plan.zone_of(configured_options()))}")


def record(cluster: Server) -> None:
    state = _read()
    if state.stage is Stage.TO_RECORD:
        columns = "node VARCHAR(64) PRIMARY KEY, zone VARCHAR(64), resolves_names BOOL"
        cluster.run(
            f"CREATE DATABASE IF NOT EXISTS {RECORD.database}",
            f"CREATE TABLE IF NOT EXISTS {RECORD.sql} ({columns}) ENGINE = InnoDB",
            f"REPLACE {RECORD.sql} VALUES (@@wsrep_node_name, {text(state.behaviour.zone)}, {state.behaviour.resolves_names})",
        )
        _save(replace(state, stage=Stage.SETTLED))


def _undecided() -> Behaviour:
    """The inherited behaviour, as far as the owner's settings do not replace it."""
    earlier, later = plan.around(configured_options(), configured_options(DEFAULTS))
    owners = {*map(plan.setting, earlier + later)}
    behaviour = _read().behaviour
    return Behaviour(UTC if ZONE in owners else behaviour.zone, behaviour.resolves_names and LOOKUPS not in owners)


def needs_restart(server: Server) -> bool:
    """Whether a member has learnt only from its state transfer that the cluster looks up names."""
    return _undecided().resolves_names and server.run("SELECT @@skip_name_resolve") == [["1"]]


def warn(server: Server) -> None:
    behaviour = _undecided()
    for file in WARNINGS.glob("*"):
        file.unlink()
    add = "add to `components` in cluster.yaml: galera: {{ vars: {{ settings+: {{ {} }} }} }}\n".format
    if behaviour.zone != UTC:
        line = add(f'{ZONE}: "{UTC if behaviour.zone == "SYSTEM" else behaviour.zone}"')
        write(
            WARNINGS / "zone", f"{behaviour.zone}: NOW() can shift in a failover or rebuild. To give all members one zone, {line}"
        )
    if engines.ENFORCE not in map(plan.setting, configured_options()):
        first = "any: the rows of a MyISAM table would stay on one member. To allow only InnoDB, convert such tables, and"
        write(WARNINGS / "engines", f"{first} {add(f'{engines.ENFORCE}: InnoDB')}")
    if behaviour.resolves_names:
        names = [f"{account.user}@{account.host}" for account in _named_accounts(server)]
        more = f" and {len(names) - 1} more" if names[1:] else ""
        first = f"Replace the host name of {names[0]}{more} with an address, then" if names else "No account needs them, so"
        write(WARNINGS / "lookups", f"on: logins fail while the DNS resolver is down. {first} {add('skip-name-resolve: true')}")
