#!/usr/bin/python3 -IB
"""Makes Galera's databases and users match the files in /etc/windlass/databases. It never drops data.

grant         adds what is missing; whatever worked before still works
revoke        takes away what is no longer defined, now or after `revoke_delay`
revoke-due    the delayed part of `revoke`
login NAME    logs in as each user of a database
sql NAME      opens the client as the database's user; further words are options for it
dump NAME     sends a dump to `windlass db dump`
connect NAME ADDRESS   relays a connection for `windlass db tunnel`; by default to this member
queries NAME  shows this member's blocked and most expensive queries
"""

import hashlib
import json
import os
import re
import sys
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.path.insert(0, "/usr/local/lib/windlass")

from windlass_lib import systemd
from windlass_lib.errors import Failure, NotHere
from windlass_lib.process import attempt
from windlass_lib.sql.mariadb import identifier, text

FOLDER = Path("/etc/windlass/databases")
# The fingerprint of a delayed `revoke`.
DUE = Path("/run/windlass-databases.due")
TIMER = "windlass-databases-revoke"

# Which grants are ours. It is a table so that every member knows, also one that joins later.
LEDGER = "windlass.grants"
CREATE_LEDGER = [
    "CREATE DATABASE IF NOT EXISTS windlass",
    f"CREATE TABLE IF NOT EXISTS {LEDGER} (user VARCHAR(128), db VARCHAR(64), PRIMARY KEY (user, db))"
    + " ENGINE=InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin",
]

NATIVE = "mysql_native_password"
READ = {"SELECT", "SHOW VIEW"}
WRITE = READ | {"INSERT", "UPDATE", "DELETE", "EXECUTE", "LOCK TABLES", "CREATE TEMPORARY TABLES"}
SCHEMA = {"CREATE", "DROP", "ALTER", "INDEX", "REFERENCES", "CREATE VIEW", "CREATE ROUTINE", "ALTER ROUTINE"}
# An owner gets ALL, which is more than this and differs between MariaDB versions.
PRIVILEGES = {"read-only": READ, "read-write": WRITE, "owner": WRITE | SCHEMA | {"EVENT", "TRIGGER"}}


@dataclass(frozen=True)
class User:
    name: str
    database: str
    access: str
    password: str

    @property
    def hash(self) -> str:
        """Only this is sent to MariaDB, so no password needs quoting or can reach a log."""
        return "*" + hashlib.sha1(hashlib.sha1(self.password.encode()).digest()).hexdigest().upper()


@dataclass(frozen=True)
class Database:
    name: str
    character_set: str
    collation: str
    users: list[User]


@dataclass(frozen=True)
class Account:
    """A user as MariaDB has it. In `hashes`, another way to log in is an empty text."""

    hashes: list[str]
    locked: bool


@dataclass(frozen=True)
class Server:
    # Name → character set and collation.
    schemas: dict[str, tuple[str, str]]
    accounts: dict[str, Account]
    # By grantee and pattern of the database.
    privileges: dict[tuple[str, str], set[str]]
    has_ledger: bool
    # User and database.
    ledger: set[tuple[str, str]]

    def held(self, user: str, database: str) -> set[str]:
        return self.privileges.get((account(user), pattern(database)), set())


def read_database(name: str) -> Database:
    if name not in defined_names():
        raise Failure(f"no database {name} is defined; there are: {', '.join(defined_names()) or 'none'}")
    definition = json.loads((FOLDER / "defined" / f"{name}.json").read_bytes())
    passwords = json.loads((FOLDER / "passwords" / f"{name}.json").read_bytes())
    users = [User(user, definition["name"], access, passwords[user]) for user, access in definition["users"].items()]
    for user in users:
        if not user.password or "\0" in user.password:
            raise Failure(f"the password of the user {user.name} is empty or has a NUL byte; set its secret again")
    return Database(definition["name"], definition["character_set"], definition["collation"], users)


def defined_names() -> list[str]:
    return sorted(path.stem for path in FOLDER.glob("defined/*.json"))


def node_setting(name: str) -> str:
    return str(json.loads((FOLDER / "node.json").read_bytes())[name])


def account(user: str) -> str:
    return f"{text(user)}@'%'"


def pattern(database: str) -> str:
    """In a grant, `_` and `%` are wildcards: `a_b` would also open `axb`."""
    return re.sub(r"[\\_%]", r"\\\g<0>", database)


def identified(hashes: list[str]) -> str:
    return "IDENTIFIED VIA " + " OR ".join(f"{NATIVE} USING {text(value)}" for value in hashes)


def complaint(stderr: str) -> str:
    """The client's error, without the statement that it quotes and without hashes."""
    lines = [line for line in stderr.splitlines() if line.startswith("ERROR")] or stderr.splitlines()[-1:]
    return re.sub(r"\*[0-9A-F]{8,}", "<hash>", " ".join(lines))


def run_sql(statements: list[str], purpose: str) -> str:
    # Waits for what other members have written, whose turn may have ended a moment ago.
    script = ";\n".join(["SET SESSION sql_mode = 'NO_AUTO_CREATE_USER', wsrep_sync_wait = 1", *statements, ""])
    client = ["mariadb", "--connect-timeout=10", "--default-character-set=utf8mb4", "--raw", "-NB"]
    done = attempt(*client, given=script)
    if done.returncode != 0:
        raise Failure(f"cannot {purpose}: {complaint(done.stderr)}")
    return done.stdout


def select(columns: str, source: str) -> list[Any]:
    rows = run_sql([f"SELECT JSON_ARRAY({columns}) FROM {source}"], "query MariaDB")
    return [json.loads(row) for row in rows.split("\n") if row]


def parse_account(entry: dict[str, Any]) -> Account:
    # In `auth_or`, an empty object stands for the method at the top level.
    methods = [method or entry for method in entry.get("auth_or", [{}])]
    hashes = [m.get("authentication_string", "") if m.get("plugin", NATIVE) == NATIVE else "" for m in methods]
    return Account(hashes, bool(entry.get("account_locked")))


def read_server() -> Server:
    schemas = select("schema_name, default_character_set_name, default_collation_name", "information_schema.schemata")
    accounts = select("CONVERT(user USING utf8mb4), HEX(priv)", "mysql.global_priv WHERE host = '%'")
    privileges = defaultdict(set)
    for grantee, database, privilege in select("grantee, table_schema, privilege_type", "information_schema.schema_privileges"):
        privileges[grantee, database].add(privilege)
    has_ledger = bool(select("1", "information_schema.tables WHERE table_schema = 'windlass' AND table_name = 'grants'"))
    return Server(
        schemas={name: (character_set, collation) for name, character_set, collation in schemas},
        accounts={user: parse_account(json.loads(bytes.fromhex(entry))) for user, entry in accounts},
        privileges=privileges,
        has_ledger=has_ledger,
        ledger={(user, database) for user, database in select("user, db", LEDGER)} if has_ledger else set(),
    )


def schema_statements(database: Database, server: Server) -> list[str]:
    character_set, collation = (re.sub(r"^utf8(?=_|$)", "utf8mb3", n) for n in (database.character_set, database.collation))
    options = f" CHARACTER SET {text(character_set)}" if character_set else ""
    options += f" COLLATE {text(collation)}" if collation else ""
    if database.name not in server.schemas:
        return [f"CREATE DATABASE IF NOT EXISTS {identifier(database.name)}{options or ' CHARACTER SET utf8mb4'}"]
    has_set, has_collation = server.schemas[database.name]
    # A collation such as uca1400_ai_ci may be written without its character set.
    if character_set in ("", has_set) and collation in ("", has_collation, has_collation.removeprefix(f"{has_set}_")):
        return []
    return [f"ALTER DATABASE {identifier(database.name)}{options}"]


def user_statements(user: User, server: Server) -> list[str]:
    statements = []
    # First: if this is cut off, the next run must recognise the user as ours.
    if (user.name, user.database) not in server.ledger:
        statements.append(f"INSERT IGNORE INTO {LEDGER} VALUES ({text(user.name)}, {text(user.database)})")
    existing = server.accounts.get(user.name)
    if existing is None:
        statements.append(f"CREATE USER {account(user.name)} {identified([user.hash])}")
    elif existing.locked:
        # Nobody uses the passwords from before its removal.
        statements.append(f"ALTER USER {account(user.name)} {identified([user.hash])} ACCOUNT UNLOCK")
    elif user.hash not in existing.hashes:
        statements.append(f"ALTER USER {account(user.name)} {identified([user.hash, *filter(None, existing.hashes)])}")
    if not PRIVILEGES[user.access] <= server.held(user.name, user.database):
        privileges = "ALL" if user.access == "owner" else ", ".join(sorted(PRIVILEGES[user.access]))
        statements.append(f"GRANT {privileges} ON {identifier(pattern(user.database))}.* TO {account(user.name)}")
    return statements


def refuse_unmanaged(users: list[User], server: Server) -> None:
    """Adopts a user only if that locks out nobody who logs in with it today."""
    managed = {name for name, _ in server.ledger}
    for user in users:
        existing = server.accounts.get(user.name)
        if existing and user.name not in managed and existing != Account([user.hash], locked=False):
            raise Failure(
                f"the user {user.name} of the database {user.database} already exists, with another password or locked."
                " To adopt it, put its password into the secret; otherwise rename or drop it"
            )


def grant() -> None:
    databases = [read_database(name) for name in defined_names()]
    if not databases:
        return
    server = read_server()
    refuse_unmanaged([user for database in databases for user in database.users], server)
    if not server.has_ledger:
        run_sql(CREATE_LEDGER, f"create the table {LEDGER}")
    for database in databases:
        statements = schema_statements(database, server)
        for user in database.users:
            statements += user_statements(user, server)
        if statements:
            run_sql(statements, f"set up the database {database.name}")
            print(f"set up the database {database.name}")


def revocations() -> list[str]:
    users = {user.name: user for name in defined_names() for user in read_database(name).users}
    server = read_server()
    statements = []
    for name, database in sorted(server.ledger):
        user, existing = users.get(name), server.accounts.get(name)
        forget = f"DELETE FROM {LEDGER} WHERE user = {text(name)} AND db = {text(database)}"
        held = server.held(name, database)
        source = f"ON {identifier(pattern(database))}.* FROM {account(name)}"
        if existing is None:
            statements.append(forget)
        elif user is None:
            if not existing.locked:
                statements.append(f"ALTER USER {account(name)} ACCOUNT LOCK")
        elif user.database != database:
            if held:
                statements.append(f"REVOKE ALL {source}")
            statements.append(forget)
        else:
            if existing.hashes != [user.hash]:
                statements.append(f"ALTER USER {account(name)} {identified([user.hash])}")
            if user.access != "owner" and (surplus := held - PRIVILEGES[user.access]):
                statements.append(f"REVOKE {', '.join(sorted(surplus))} {source}")
    return statements


def fingerprint(statements: list[str]) -> str:
    """Changes with this node's files, and when a later roll has added passwords or users on another node."""
    files = [path.read_text("utf-8") for path in sorted(FOLDER.glob("*/*.json"))]
    accounts = read_server().accounts
    state = [files, statements, sorted((name, found.hashes) for name, found in accounts.items())]
    return hashlib.sha256(json.dumps(state).encode()).hexdigest()


def revoke() -> None:
    systemd.unschedule(TIMER)
    statements = revocations()
    if not statements:
        return
    delay = node_setting("revoke_delay")
    if delay == "0":
        run_sql(statements, "drop old passwords and lock removed users")
        return
    DUE.touch(mode=0o600)
    DUE.write_text(fingerprint(statements))
    systemd.schedule(TIMER, delay, __file__, "revoke-due")
    print(f"old passwords and removed users stay valid for {delay} seconds")


def revoke_due() -> None:
    statements = revocations()
    if DUE.read_text() == fingerprint(statements):
        run_sql(statements, "drop old passwords and lock removed users")
    else:
        print("nothing is revoked, because definitions or users have changed meanwhile")


def client_command(user: User, address: str = "") -> list[str]:
    """Connects as a proxy does. The server is this machine, so its certificate does not matter."""
    where = [f"--host={address or node_setting('address')}", "--connect-timeout=5", "--skip-ssl-verify-server-cert"]
    who = [f"--user={user.name}", f"--database={user.database}"]
    return ["mariadb", "--no-defaults", "--default-character-set=utf8mb4", *where, *who]


def client_environment(user: User) -> dict[bytes, bytes]:
    return {**os.environb, b"MYSQL_PWD": user.password.encode()}


def login(name: str) -> None:
    for user in read_database(name).users:
        command = [*client_command(user), "--execute=DO 1"]
        done = attempt(*command, env=client_environment(user))
        if done.returncode != 0:
            raise Failure(f"the user {user.name} cannot log in: {complaint(done.stderr)}")


def reachable_owner(name: str, address: str = "") -> User:
    """Passes the task to the next node if this one cannot use the database."""
    owner = next(user for user in read_database(name).users if user.access == "owner")
    done = attempt(
        *client_command(owner, address), "--execute=SELECT COUNT(*) FROM information_schema.tables", env=client_environment(owner)
    )
    if done.returncode != 0:
        raise NotHere(f"this node cannot use the database {name}: {complaint(done.stderr)}")
    return owner


def open_client(name: str, options: list[str]) -> None:
    owner = reachable_owner(name)
    os.execvpe("mariadb", [*client_command(owner), *options], client_environment(owner))


def dump(name: str) -> None:
    # Only the tasks import these, so that rolls also work with an older copy of the library.
    from windlass_lib.sql import streams

    database = reachable_owner(name).database
    streams.dump(database, ["mariadb-dump", "--default-character-set=utf8mb4", *streams.MARIADB_DUMP_OPTIONS, "--", database])


def connect(name: str, address: str) -> None:
    from windlass_lib.sql import streams

    owner = reachable_owner(name, address)
    streams.relay(
        streams.Endpoint("mariadb", address or node_setting("address"), 3306, owner.database, owner.name, owner.password)
    )


def show_queries(name: str) -> None:
    from windlass_lib.sql import activity

    advice = "add `performance_schema: true` to galera's `settings`"
    print(
        activity.of_mariadb(lambda script: run_sql([script.rstrip(";")], "query MariaDB"), reachable_owner(name).database, advice)
    )


def main() -> None:
    match sys.argv[1:]:
        case ["grant"]:
            grant()
        case ["revoke"]:
            revoke()
        case ["revoke-due"]:
            revoke_due()
        case ["login", name]:
            login(name)
        case ["sql", name, *options]:
            open_client(name, options)
        case ["dump", name]:
            dump(name)
        case ["connect", name, address]:
            connect(name, address)
        case ["queries", name]:
            show_queries(name)
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        print(f"error: {failure}", file=sys.stderr)
        sys.exit(failure.status)
