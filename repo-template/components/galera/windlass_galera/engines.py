"""Makes a new cluster refuse tables whose rows Galera would not replicate. An existing cluster is only offered that.

All members must agree, because each runs a schema change itself. So the member that begins with no data creates a
replicated table as a mark, and every member follows that mark after its start.
"""

from enum import StrEnum, auto
from pathlib import Path

from .defaults_plan import setting
from .files import write
from .server import Server
from .sql import Table

STATE = Path("/var/lib/windlass-galera/engines")
# Exists while the running server has another policy than the cluster.
OUTDATED = Path("/run/windlass-galera.engines")
# In `mysql`, so that the member still counts as one without data.
MARK = Table("mysql", "windlass_innodb_only")
ENFORCE = "enforce_storage_engine"
OPTIONS = (
    f"{ENFORCE}=InnoDB",
    # MariaDB's default without NO_ENGINE_SUBSTITUTION. A table then becomes InnoDB unless its statement names an engine.
    "sql_mode=STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_CREATE_USER",
)


class Policy(StrEnum):
    ANY = auto()
    INNODB = auto()
    # The same, but the mark is still missing.
    TO_MARK = auto()


def _read() -> Policy:
    return Policy(STATE.read_text()) if STATE.exists() else Policy.ANY


def expected(stored: Policy, step: str, has_data: bool, was_member: bool) -> Policy:
    """The policy with which a member starts. If that is not the cluster's, it starts once more."""
    if step == "bootstrap":
        return stored if has_data else Policy.TO_MARK
    if stored is Policy.TO_MARK and step == "join":
        return Policy.INNODB
    return Policy.INNODB if not was_member and (step == "join" or not has_data) else stored


def before_stop(step: str, has_data: bool, was_member: bool) -> None:
    write(STATE, expected(_read(), step, has_data, was_member))


def options(earlier: list[str]) -> list[str]:
    """Lines for the option file, without what the owner has set in an earlier one."""
    return [] if _read() is Policy.ANY else [line for line in OPTIONS if setting(line) not in map(setting, earlier)]


def mark(cluster: Server) -> None:
    if _read() is Policy.TO_MARK:
        cluster.run(f"CREATE TABLE IF NOT EXISTS {MARK.sql} (id INT PRIMARY KEY) ENGINE = InnoDB")


def follow(member: Server, cluster: Server) -> None:
    mark(cluster)
    is_marked = member.has(MARK)
    if is_marked == (_read() is Policy.ANY):
        OUTDATED.touch()
    write(STATE, Policy.INNODB if is_marked else Policy.ANY)
