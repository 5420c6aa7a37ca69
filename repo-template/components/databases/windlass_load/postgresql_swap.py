"""Gives a loaded database the name of the live one, which is kept. Restores of the component `backups` end here too."""

import subprocess
import threading
import time
from contextlib import closing, suppress

from windlass_lib.errors import Failure
from windlass_lib.process import require
from windlass_lib.sql.postgresql import identifier

from . import load_plan
from .postgresql_session import USER_OBJECT, Session


def swap(admin: Session, live: str, loaded: str) -> list[str]:
    """Returns remarks for the operator."""
    existing = admin.run("SELECT datname FROM pg_database")
    if loaded not in existing:
        raise Failure(f"the loaded copy of {live} is gone, so nothing was replaced")
    kept = load_plan.kept_name(live, time.time(), existing)
    _rename(admin, {old: new for old, new in ((live, kept), (loaded, live)) if old in existing})
    problem = f"{live} has the new data, but its users may lack access. Run `windlass-pg-databases grant` on a member"
    require("windlass-pg-databases", "grant", problem=problem, stdout=subprocess.DEVNULL)
    return [f"The replaced data is in the database {kept}."] if live in existing and not _drop_if_empty(admin, kept) else []


def _rename(admin: Session, names: dict[str, str]) -> None:
    """One transaction. RENAME keeps new sessions out and waits five seconds for the others, so they are ended meanwhile."""
    numbers, has_ended = admin.run("SELECT oid FROM pg_database WHERE datname = ANY(%s)", list(names)), threading.Event()

    def end_sessions() -> None:
        # Neither of the two, because a restore may replace the database `postgres`.
        with suppress(Failure), closing(Session("template1")) as other:
            while not has_ended.wait(0.1):
                other.run("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datid = ANY(%s)", numbers)

    helper = threading.Thread(target=end_sessions)
    helper.start()
    try:
        admin.run(";".join(f"ALTER DATABASE {identifier(old)} RENAME TO {identifier(new)}" for old, new in names.items()))
    finally:
        has_ended.set()
        helper.join()


def _drop_if_empty(admin: Session, database: str) -> bool:
    # A damaged database may be the reason for a restore.
    with suppress(Failure):
        with closing(Session(database)) as session:
            catalogs = ("pg_class", "pg_proc", "pg_largeobject_metadata")
            if any(session.run(f"SELECT 1 FROM {catalog} WHERE {USER_OBJECT} LIMIT 1") for catalog in catalogs):
                return False
        admin.run(f"DROP DATABASE {identifier(database)} WITH (FORCE)")
        return True
    return False
