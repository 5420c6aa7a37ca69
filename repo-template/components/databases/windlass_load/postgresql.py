"""Loads into a new database on the primary. No psql reads the dump, so it can run no shell command."""

import json
import secrets
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from types import SimpleNamespace
from typing import Any, TypeVar

import psycopg2  # type: ignore[import-untyped]
from windlass_lib.errors import Failure
from windlass_lib.sql.postgresql import identifier

from . import load_plan, order_plan, postgresql_plan, postgresql_swap
from .load_plan import listed
from .loading import tell
from .order_plan import Order, Request
from .postgresql_plan import Action, Step, unquoted
from .postgresql_session import USER_OBJECT, Session, complaint
from .statements import Script

INSUFFICIENT_PRIVILEGE = "42501"
TABLES = f"SELECT oid::regclass::text FROM pg_class WHERE relkind = 'r' AND relpersistence != 't' AND {USER_OBJECT} ORDER BY 1"
LAGGING = "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming' AND pg_current_wal_lsn() - flush_lsn > 16 << 20"
Item = TypeVar("Item")


class PostgreSQL:
    NAME = "PostgreSQL"

    def __init__(self, database: str, request: Request, must_compare: bool = False) -> None:
        self.database, self.staging = database, load_plan.staging_name(database)
        self._loader, self._password = load_plan.loader_name(database), secrets.token_hex()
        self._request, self._must_compare, self._admin = request, must_compare, Session("postgres")
        self._owner = "".join(self._admin.run("SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = %s", database))
        if not self._owner:
            raise Failure(f"PostgreSQL has no database {database}. Push its file in databases/ first, in a commit of its own")
        if not self._admin.run("SELECT pg_try_advisory_lock(hashtext(%s))", self.staging)[0]:
            raise Failure(f"another load into {database} is running")
        self.folder = Path(self._admin.run("SHOW data_directory")[0])

    def filled(self) -> list[str]:
        with closing(Session(self.database)) as live:
            return [name for name in (*live.run(TABLES), "pg_largeobject") if live.run(f"SELECT 1 FROM ONLY {name} LIMIT 1")]

    def discard(self) -> None:
        self._admin.run(f"DROP DATABASE IF EXISTS {self.staging} WITH (FORCE)")
        self._admin.run(f"DROP ROLE IF EXISTS {self._loader}")

    def _row(self, database: str) -> dict[str, Any]:
        """PostgreSQL 17 has renamed the column with ICU's locale."""
        (row,) = self._admin.run("SELECT to_json(d) FROM pg_database d WHERE datname = %s", database)
        return {"datlocale": row.get("daticulocale"), **row}

    def _order(self, database: str) -> Order:
        row = self._row(database)
        return order_plan.named(row["datlocale"] or row["datcollate"], is_icu=row["datlocprovider"] == "i")

    def create(self, order: Order | None = None) -> None:
        """With the extensions of the live database, which Git defines, and by default with its order."""
        admin, loader = self._admin, self._loader
        verifier = psycopg2.extensions.encrypt_password(self._password, loader, admin.connection, "scram-sha-256")
        admin.run(f"CREATE ROLE {loader} LOGIN BYPASSRLS PASSWORD %s", verifier)
        like = self._row(self.database) | (order_plan.columns(order) if order else {})
        options = "ENCODING %s LC_COLLATE %s LC_CTYPE %s"
        values = [like["encoding"], like["datcollate"], like["datctype"]]
        if like["datlocprovider"] == "i":
            options += " LOCALE_PROVIDER icu ICU_LOCALE %s"
            values.append(like["datlocale"])
        admin.run(f"CREATE DATABASE {self.staging} OWNER {loader} TEMPLATE template0 {options}", *values)
        admin.run(f"REVOKE ALL ON DATABASE {self.staging} FROM PUBLIC")
        with closing(Session(self.database)) as live, closing(Session(self.staging)) as new:
            new.run("SET search_path = public")
            for name in live.run("SELECT extname FROM pg_extension ORDER BY oid"):
                new.run(f"CREATE EXTENSION IF NOT EXISTS {identifier(name)} CASCADE")
            # A dump has rows for some tables of extensions, such as PostGIS's spatial_ref_sys.
            tables = "pg_class WHERE oid IN (SELECT unnest(extconfig) FROM pg_extension)"
            for table, schema in new.run(f"SELECT ARRAY[oid::regclass::text, relnamespace::regnamespace::text] FROM {tables}"):
                new.run(f"GRANT USAGE ON SCHEMA {schema} TO {loader}; GRANT SELECT, INSERT, UPDATE ON {table} TO {loader}")

    def _log_in(self) -> closing[Session]:
        """A real login, because a dump could undo SET ROLE."""
        primary = self._admin.connection.info
        host = "127.0.0.1" if primary.host.startswith("/") else primary.host
        session = Session(self.staging, host=host, port=primary.port, user=self._loader, password=self._password)
        # The swap's commit waits for all of it.
        session.run("SET synchronous_commit = off")
        return closing(session)

    def load(self, chunks: Iterator[bytes], source: str) -> list[int]:
        """Returns the number of rows in each table."""
        script, expected, dumped, live = Script(_paced(chunks)), None, None, self._order(self.database)
        with ExitStack() as sessions:
            session = sessions.enter_context(self._log_in())
            for step in _paced(postgresql_plan.steps(script.postgresql(), source)):
                if step.action is Action.EXPECT:
                    expected = json.loads(step.text)
                elif step.order:
                    dumped = step.order
                    if (chosen := order_plan.choose(dumped, live, self._request)) != self._order(self.staging):
                        self.discard()
                        self.create(None if chosen == live else chosen)
                        session = sessions.enter_context(self._log_in())
                else:
                    self._apply(session, step, script)
            if session.connection.info.transaction_status:
                raise Failure("the dump is incomplete: it ends inside a transaction")
        with self._log_in() as session:
            if self._must_compare:
                _compare(session, expected)
            session.run("ANALYZE")
            rows = [session.run(f"SELECT count(*) FROM ONLY {table}")[0] for table in session.run(TABLES)]
        self._hand_over()
        if (order := self._order(self.staging)) != dumped:
            former = f"its source sorts by {dumped}" if dumped else "the dump does not name the order of its source"
            tell(f"{self.database} sorts text by {order}; {former}.")
        return rows

    def _apply(self, session: Session, step: Step, script: Script) -> None:
        extension = postgresql_plan.EXTENSION.match(step.text)
        try:
            match step.action:
                case Action.COPY:
                    _copy(session, step.text, script.rows())
                case Action.SKIP_ROWS:
                    for _ in script.rows():
                        pass
                case Action.CONFIGURE:
                    session.cursor.execute(f"ALTER DATABASE {self.staging} ".encode() + step.text)
                case Action.RUN:
                    session.cursor.execute(step.text)
        except psycopg2.Error as error:
            session.require_open()
            is_denied, problem = error.pgcode == INSUFFICIENT_PRIVILEGE, f"line {step.line} of the dump: {complaint(error)}"
            if is_denied and (step.action is Action.CONFIGURE or step.text.startswith(b"COMMENT ")):
                print(f"warning: left out {problem}", file=sys.stderr)
            elif extension:
                raise Failure(f"{problem}. Add {unquoted(extension[1])} to the database's `extensions`, and push") from error
            else:
                raise Failure(f"{problem}, in `{step.text[:80].decode(errors='replace').splitlines()[0]}`") from error
        if extension:
            self._relocate(unquoted(extension[1]), unquoted(extension[2]))

    def _relocate(self, extension: str, schema: str) -> None:
        with closing(Session(self.staging)) as new:
            query = "SELECT nspname FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace WHERE extname = %s"
            if new.run(query, extension) != [schema]:
                # The dump may hold locks in an open transaction.
                new.run(f"SET lock_timeout = '30s'; ALTER EXTENSION {identifier(extension)} SET SCHEMA {identifier(schema)}")

    def _hand_over(self) -> None:
        owner, loader = identifier(self._owner), self._loader
        # In batches: one transaction runs out of locks after some thousand objects.
        batches = (
            "SELECT 'LARGE OBJECT ' || oid FROM pg_largeobject_metadata WHERE lomowner = %s::regrole LIMIT 1000",
            "SELECT 'TABLE ' || oid::regclass FROM pg_class WHERE relkind = 'r' AND relowner = %s::regrole LIMIT 100",
        )
        with closing(Session(self.staging)) as new:
            for query in batches:
                while names := new.run(query, loader):
                    new.run(";".join(f"ALTER {name} OWNER TO {owner}" for name in names))
            new.run(f"REASSIGN OWNED BY {loader} TO {owner}; DROP OWNED BY {loader}; DROP ROLE {loader}")

    def swap(self) -> list[str]:
        return postgresql_swap.swap(self._admin, self.database, self.staging)


def _paced(items: Iterable[Item]) -> Iterator[Item]:
    """Waits for the standbys. All other commits would queue behind their backlog, and in the end they would lose their slots."""
    with closing(Session("postgres")) as session:
        checked = 0.0
        for item in items:
            if time.monotonic() > checked + 0.05:
                while session.run(LAGGING):
                    time.sleep(0.1)
                checked = time.monotonic()
            yield item


def _copy(session: Session, statement: bytes, rows: Iterator[bytes]) -> None:
    failures: list[Failure] = []

    def read(_size: int) -> bytes:
        try:
            return next(rows, b"")
        except Failure as failure:
            failures.append(failure)
            raise

    try:
        session.cursor.copy_expert(statement, SimpleNamespace(read=read))
    finally:
        # psycopg2 replaces it by an error of its own.
        if failures:
            raise failures[0]


def _compare(session: Session, expected: dict[str, Any] | None) -> None:
    """The source sends its checksums, and the query that lists the queries for them."""
    if expected is None:
        raise Failure("the container sent no checksums")
    found = dict(pair for query in session.run(expected["queries"]) for pair in session.run(query))
    wanted = expected["checksums"]
    if different := sorted(name for name in {*found, *wanted} if found.get(name) != wanted.get(name)):
        raise Failure(f"the copy differs from the container's data in {listed(different)}")
