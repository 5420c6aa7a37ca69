"""A connection to the primary, through the library that Patroni brings."""

import sys
from types import TracebackType
from typing import Any

import psycopg2  # type: ignore[import-untyped]
from windlass_lib.errors import Failure

# These override whatever a dump or an application has set for its database.
OPTIONS = (
    "-c search_path=pg_catalog -c role=none -c default_transaction_read_only=off -c standard_conforming_strings=on "
    "-c statement_timeout=0 -c idle_session_timeout=0 -c idle_in_transaction_session_timeout=0"
)
# Lower numbers belong to PostgreSQL itself.
USER_OBJECT = "oid >= 16384 AND (tableoid, oid) NOT IN (SELECT classid, objid FROM pg_depend WHERE deptype = 'e')"


def _print_exception(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
    """If the server ends a session during COPY, psycopg2 prints an internal error before it raises the real one."""
    if not (kind is SystemError and isinstance(error.__cause__, psycopg2.Error)):
        sys.__excepthook__(kind, error, trace)


sys.excepthook = _print_exception


def complaint(error: Any) -> str:
    parts = (error.diag.message_primary or str(error), error.diag.message_detail, error.diag.context)
    return "; ".join(" ".join(part.split())[:200].rstrip(".") for part in parts if part)


class Session:
    """By default as the superuser, with the environment of `windlass-postgresql exec`."""

    def __init__(self, database: str, **login: str) -> None:
        # A frozen or partitioned primary must end the load.
        limits = {"connect_timeout": 20, "keepalives_idle": 30, "keepalives_interval": 10, "keepalives_count": 6}
        try:
            self.connection = psycopg2.connect(dbname=database, options=OPTIONS, client_encoding="UTF8", **limits, **login)
        except psycopg2.Error as error:
            raise Failure(complaint(error)) from error
        self.connection.autocommit = True
        self.cursor = self.connection.cursor()

    def close(self) -> None:
        self.connection.close()

    def require_open(self) -> None:
        if self.connection.closed:
            raise Failure("the connection to the primary was lost")

    def run(self, statement: str, *values: object) -> list[Any]:
        """Returns the first column."""
        try:
            self.cursor.execute(statement, values or None)
        except psycopg2.Error as error:
            self.require_open()
            raise Failure(complaint(error)) from error
        return [row[0] for row in self.cursor] if self.cursor.description else []
