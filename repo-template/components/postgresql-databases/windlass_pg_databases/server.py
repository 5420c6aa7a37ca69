"""Reads and changes the primary, as the superuser of the environment. Each step can be interrupted and repeated."""

from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import psycopg2  # type: ignore[import-untyped]
from windlass_lib.errors import Failure
from windlass_lib.sql.postgresql import identifier

from . import privileges, user_plan
from .privileges import Held
from .user_plan import OWNER, Database, Login, Obstacle, User

ROTATING = "windlass_rotating"
# The official image's order, which the component postgresql compiles. No locale of ICU treats spaces and punctuation alike.
DEFAULT_LOCALE = "en_US.utf8"
CODE_POINT = "C"
# These override whatever an application has set for its database, and keep verifiers out of the log.
SETTINGS = """search_path=pg_catalog role=none default_transaction_read_only=off statement_timeout=0 lock_timeout=2min
    idle_session_timeout=0 log_statement=none log_min_error_statement=panic log_min_duration_statement=-1"""

# Which users are ours. It is a table so that every member knows, also one that joins later.
CREATE_LEDGER = """
CREATE SCHEMA IF NOT EXISTS windlass;
CREATE TABLE IF NOT EXISTS windlass.users (name text PRIMARY KEY, databases text[] NOT NULL, verifiers text[] NOT NULL);
DELETE FROM windlass.users WHERE name NOT IN (SELECT rolname FROM pg_roles)
"""
LOGINS = """
SELECT rolname, CASE WHEN cardinality(verifiers) > 1 THEN verifiers ELSE array_remove(ARRAY[rolpassword], NULL) END,
    coalesce(databases, '{}'), NOT rolcanlogin, rolsuper OR rolcreaterole OR rolreplication OR rolbypassrls,
    ARRAY(SELECT datname::text FROM pg_database WHERE datdba = pg_authid.oid)
FROM pg_authid LEFT JOIN windlass.users ON name = rolname ORDER BY 1
"""
# PostgreSQL 17 renamed the column.
DATABASE = """
SELECT pg_get_userbyid(datdba),
    coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', split_part(datcollate, '.', 1))
FROM pg_database d WHERE datname = %s
"""
OBSTACLES = {
    Obstacle.UNMANAGED: "already exists, with another password or locked. To adopt it, put its password into the secret",
    Obstacle.PRIVILEGED: "already exists, with rights on the whole server. Choose another name",
    Obstacle.OWNS_DATABASE: "owns another database. Choose another name",
}


class Session:
    def __init__(self, connection: Any) -> None:
        self.connection = connection
        connection.autocommit = True

    def run(self, statement: str, *values: object) -> list[Any]:
        with self.connection.cursor() as cursor:
            cursor.execute(statement, values or None)
            return list(cursor) if cursor.description else []


@contextmanager
def connected(purpose: str, **parameters: str) -> Iterator[Session]:
    try:
        with closing(psycopg2.connect(connect_timeout=15, client_encoding="UTF8", **parameters)) as connection:
            yield Session(connection)
    except psycopg2.Error as error:
        # The whole message would quote the statement.
        raise Failure(f"cannot {purpose}: {error.diag.message_primary or ' '.join(str(error).split())}") from None


@contextmanager
def _as_superuser(database: str, purpose: str) -> Iterator[Session]:
    with connected(purpose, dbname=database, options=" ".join(f"-c {entry}" for entry in SETTINGS.split())) as session:
        yield session


@contextmanager
def locked() -> Iterator[Session]:
    """Several nodes may have their turns at once."""
    with _as_superuser("postgres", "set up the databases and users") as session:
        session.run("SELECT pg_advisory_lock(hashtext('windlass.users'))")
        session.run(CREATE_LEDGER)
        if not session.run("SELECT 1 FROM pg_roles WHERE rolname = %s", ROTATING):
            session.run(f"CREATE ROLE {ROTATING}")
        yield session


def logins(session: Session) -> dict[str, Login]:
    return {
        name: Login(tuple(verifiers), frozenset(databases), is_locked, is_privileged, frozenset(owns))
        for name, verifiers, databases, is_locked, is_privileged, owns in session.run(LOGINS)
    }


def grant(session: Session, databases: list[Database]) -> None:
    existing = logins(session)
    for database in databases:
        _refuse_obstacles(session, database, existing)
    for database in databases:
        for user in database.users:
            verifier = psycopg2.extensions.encrypt_password(user.password, user.name, session.connection, "scram-sha-256")
            before = existing.get(user.name)
            _change_login(session, user.name, before, user_plan.granted(user, before, verifier))
        _create_database(session, database)
        _create_extensions(database)
        _change_privileges(database, privileges.grants)


def revoke(session: Session, databases: list[Database]) -> None:
    users = {user.name: user for database in databases for user in database.users}
    for name, before in logins(session).items():
        _change_login(session, name, before, user_plan.revoked(users.get(name), before))
    for database in databases:
        _change_privileges(database, privileges.revocations)


def _refuse_obstacles(session: Session, database: Database, existing: dict[str, Login]) -> None:
    name = database.name
    for user in database.users:
        if user.name in existing and (obstacle := user_plan.obstacle(user, existing[user.name])):
            raise Failure(f"the user {user.name} of the database {name} {OBSTACLES[obstacle]}")
    # ICU would accept any text, and sort by its root locale.
    is_icu = database.locale not in ("", CODE_POINT)
    if is_icu and not session.run("SELECT 1 FROM pg_collation WHERE collname = %s", f"{database.locale}-x-icu"):
        raise Failure(f"the locale {database.locale} of the database {name} is unknown. Write one such as en-US")
    for owner, locale in session.run(DATABASE, name):
        if owner not in (name, "postgres"):
            raise Failure(f"the database {name} already exists, and belongs to {owner}. Choose another name")
        if database.locale not in ("", locale):
            raise Failure(f"the database {name} has the locale {locale}, which cannot change. Load its dump into a new database")
    # On this node, because any member can become the primary.
    major = session.connection.server_version // 10000
    for extension in database.extensions:
        if not Path(f"/usr/share/postgresql/{major}/extension/{extension}.control").exists():
            advice = _extension_advice(extension, major)
            raise Failure(f"the extension {extension} of the database {name} is not installed. {advice}")


def _extension_advice(extension: str, major: int) -> str:
    upgrade = "PostgreSQL 17 on Debian 13; `windlass help node-upgrades` describes the upgrade"
    if extension == "vector":
        return f"Install postgresql-{major}-pgvector on every member" if major >= 17 else f"Debian has it only for {upgrade}"
    search = f"If `apt-cache search postgresql-{major}-` lists its package, install that on every member"
    return search if major >= 17 else f"{search}. Some exist only for {upgrade}"


def _change_login(session: Session, name: str, before: Login | None, after: Login) -> None:
    """In one transaction, so that each login finds either state."""
    if after == before:
        return
    role, attribute = identifier(name), "NOLOGIN" if after.is_locked else "LOGIN"
    session.run("BEGIN")
    session.run(f"{'ALTER' if before else 'CREATE'} ROLE {role} {attribute} PASSWORD %s", next(iter(after.verifiers), None))
    session.run(f"GRANT {ROTATING} TO {role}" if len(after.verifiers) > 1 else f"REVOKE {ROTATING} FROM {role}")
    session.run("DELETE FROM windlass.users WHERE name = %s", name)
    session.run("INSERT INTO windlass.users VALUES (%s, %s, %s)", name, sorted(after.databases), list(after.verifiers))
    for database in before.databases - after.databases if before else ():
        if session.run(DATABASE, database):
            session.run(f"REVOKE ALL ON DATABASE {identifier(database)} FROM {role}")
    session.run("COMMIT")
    print(f"{'locked' if after.is_locked else 'set up'} the user {name}")


def _create_database(session: Session, database: Database) -> None:
    """An existing database keeps its order."""
    name = identifier(database.name)
    if not session.run(DATABASE, database.name):
        create = f"CREATE DATABASE {name} OWNER {name} TEMPLATE template0"
        if database.locale == CODE_POINT:
            session.run(f"{create} LOCALE 'C.UTF-8'")
        elif database.locale:
            session.run(f"{create} LOCALE_PROVIDER icu ICU_LOCALE %s", database.locale)
        else:
            try:
                session.run(f"{create} LOCALE %s", DEFAULT_LOCALE)
            except psycopg2.errors.WrongObjectType:
                raise Failure(
                    f"the primary lacks the locale {DEFAULT_LOCALE} for the database {database.name}. "
                    "Run `windlass component update postgresql`, and push that before you add the database"
                ) from None
        print(f"created the database {database.name}")
    session.run(f"ALTER DATABASE {name} OWNER TO {name}")
    if session.run("SELECT 1 WHERE has_database_privilege('public', %s, 'CONNECT, TEMPORARY')", database.name):
        session.run(f"REVOKE ALL ON DATABASE {name} FROM PUBLIC")


def _create_extensions(database: Database) -> None:
    for extension in database.extensions:
        with _as_superuser(database.name, f"create the extension {extension} in {database.name}") as session:
            create = f"SET search_path = public; CREATE EXTENSION IF NOT EXISTS {identifier(extension)} CASCADE"
            try:
                # Then the application's migrations can update or drop it.
                session.run(f"SET ROLE {identifier(database.name)}; {create}")
            except psycopg2.errors.InsufficientPrivilege:
                session.run(create)


def _change_privileges(database: Database, plan: Callable[[User, list[Held]], list[str]]) -> None:
    for user in (user for user in database.users if user.access != OWNER):
        with _as_superuser(database.name, f"set the privileges of {user.name} in {database.name}") as session:
            # The second pass finds tables that were created before the default privileges took effect.
            for _ in range(2):
                if statements := plan(user, session.run(privileges.HELD, user.name)):
                    session.run(";".join(statements))
