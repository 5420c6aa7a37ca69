"""Makes PostgreSQL's databases and users match their definitions. It never drops data.

grant         adds what is missing; whatever worked before still works
revoke        takes away what is no longer defined, now or after `revoke_delay`
revoke-now    the same without the delay
revoke-due    the delayed part of `revoke`
login NAME    logs in as each user of a database
sql NAME      opens psql as the database's owner; further words are options for it
dump NAME     sends a dump to `windlass db dump`
connect NAME  relays a connection through the proxy, for `windlass db tunnel`
queries NAME  shows the primary's blocked and most expensive queries
"""

import hashlib
import json
import os
import sys
from pathlib import Path

from windlass_lib import systemd
from windlass_lib.errors import Failure, NotHere
from windlass_lib.process import run

from . import passwords, server
from .server import Session
from .user_plan import OWNER, Database, User

PROGRAM = "/usr/local/sbin/windlass-pg-databases"
ON_PRIMARY = ("/usr/local/sbin/windlass-postgresql", "exec")
PRELOAD = "add `pg_stat_statements` to `shared_preload_libraries` in postgresql's `settings`"
FOLDER = Path("/etc/windlass/databases/postgresql")
# The fingerprint of a delayed `revoke`.
DUE = Path("/run/windlass-pg-databases.due")
TIMER = "windlass-pg-databases-revoke"


def defined_names() -> list[str]:
    return sorted(path.stem for path in FOLDER.glob("defined/*.json"))


def node_setting(name: str) -> str:
    return str(json.loads((FOLDER / "node.json").read_bytes())[name])


def read_database(key: str) -> Database:
    if key not in defined_names():
        raise Failure(f"no database {key} is defined in PostgreSQL; there are: {', '.join(defined_names()) or 'none'}")
    definition = json.loads((FOLDER / "defined" / f"{key}.json").read_bytes())
    secrets = json.loads((FOLDER / "passwords" / f"{key}.json").read_bytes())
    users = []
    for name, access in definition["users"].items():
        # As stacks read it.
        password = secrets[name].removesuffix("\n") if secrets[name].count("\n") == 1 else secrets[name]
        if not 0 < len(password.encode()) <= passwords.LONGEST or "\0" in password:
            raise Failure(f"the password of {name} must have 1 to {passwords.LONGEST} bytes and no NUL; set its secret again")
        users.append(User(name, definition["name"], access, password))
    return Database(definition["name"], definition["locale"], definition["extensions"], users)


def fingerprint(session: Session) -> str:
    """Changes with this node's files, and when a later roll has added passwords or users on another node."""
    files = [path.read_text("utf-8") for path in sorted(FOLDER.glob("*/*.json"))]
    return hashlib.sha256(json.dumps([files, session.run("TABLE windlass.users ORDER BY name")]).encode()).hexdigest()


def revoke_later(session: Session, delay: str) -> None:
    systemd.unschedule(TIMER)
    DUE.touch(mode=0o600)
    DUE.write_text(fingerprint(session))
    systemd.schedule(TIMER, delay, PROGRAM, "revoke-due")
    print(f"any old passwords and removed users stay valid for {delay} seconds")


def on_primary(verb: str) -> None:
    databases = [read_database(key) for key in defined_names()]
    with server.locked() as session:
        if verb == "grant":
            server.grant(session, databases)
        elif verb == "revoke" and (delay := node_setting("revoke_delay")) != "0":
            revoke_later(session, delay)
        elif verb == "revoke-due" and DUE.read_text() != fingerprint(session):
            print("nothing is revoked, because definitions or users have changed meanwhile")
        else:
            server.revoke(session, databases)


def become(user: User) -> None:
    """Sets the environment to connect as an application does, without the superuser's certificate."""
    for name in [name for name in os.environ if name.startswith("PG")]:
        del os.environ[name]
    os.environ.update(PGHOST=node_setting("proxy"), PGPORT="5432", PGUSER=user.name, PGDATABASE=user.database)
    os.environb[b"PGPASSWORD"] = user.password.encode()


def reachable_owner(key: str) -> User:
    """Becomes the database's owner, or passes the task to the next node."""
    owner = next(user for user in read_database(key).users if user.access == OWNER)
    become(owner)
    try:
        with server.connected(f"use the database {key} from this node"):
            return owner
    except Failure as failure:
        raise NotHere(str(failure)) from None


def reachable_database(key: str) -> str:
    """Leaves the environment to the superuser."""
    database = reachable_owner(key).database
    for name in ("PGDATABASE", "PGPASSWORD"):
        del os.environ[name]
    return database


def as_superuser(script: str) -> str:
    return run(*ON_PRIMARY, "psql", "-XqAtw", "--set=ON_ERROR_STOP=1", given=script.encode(), name="psql")


def run_task(verb: str, key: str) -> None:
    # Only the tasks import these, so that rolls also work with an older copy of the library.
    from windlass_lib.sql import activity, streams

    if verb == "connect":
        owner = reachable_owner(key)
        streams.relay(streams.Endpoint("postgresql", node_setting("proxy"), 5432, owner.database, owner.name, owner.password))
    elif verb == "dump":
        # As the superuser, because row-level security may hide rows from the owner.
        os.environ["PGDATABASE"] = database = reachable_database(key)
        streams.dump(database, [*ON_PRIMARY, "pg_dump", *streams.PG_DUMP_OPTIONS])
    else:
        print(activity.of_postgresql(as_superuser, reachable_database(key), PRELOAD))


def dispatch(words: list[str]) -> None:
    match words:
        case ["grant" | "revoke" | "revoke-now" | "revoke-due" as verb]:
            os.execv("/usr/local/sbin/windlass-postgresql", ["windlass-postgresql", "exec", PROGRAM, "on-primary", verb])
        case ["on-primary", verb]:
            on_primary(verb)
        case ["login", key]:
            for user in read_database(key).users:
                become(user)
                with server.connected(f"log in as {user.name}") as session:
                    session.run("SELECT 1")
        case ["sql", key, *options]:
            reachable_owner(key)
            os.execvp("psql", ["psql", *options])
        case ["dump" | "connect" | "queries" as verb, key, *_]:
            run_task(verb, key)
        case _:
            sys.exit(__doc__)


def main() -> None:
    try:
        dispatch(sys.argv[1:])
    except Failure as failure:
        print(f"error: {failure}", file=sys.stderr)
        sys.exit(failure.status)
