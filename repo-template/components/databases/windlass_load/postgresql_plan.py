"""Decides what becomes of each statement that pg_dump, pg_dumpall or pg_restore wrote. No I/O."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import Enum, auto

from windlass_lib.errors import Failure

from . import order_plan
from .load_plan import Sections
from .statements import Statement

NAME = rb'(?:(?:"[^"]*")+|[^\s";]+)'
# Git defines users and privileges. The new database has nothing to drop, and the cluster has no tablespaces.
LEFT_OUT = re.compile(
    rb"(GRANT|REVOKE|DROP|ALTER DEFAULT PRIVILEGES|(RE)?SET SESSION AUTHORIZATION|SET ROLE|UPDATE pg_catalog.pg_database)\b"
    rb"|(CREATE|ALTER|COMMENT ON) (ROLE|DATABASE|TABLESPACE) |COMMENT ON EXTENSION |SELECT pg_catalog.lo_unlink"
    rb"|ALTER .* OWNER TO %b;$|ALTER (FOREIGN )?TABLE .* DROP (DEFAULT|CONSTRAINT (IF EXISTS )?%b);$"
    rb"|SET (default_tablespace|default_with_oids|transaction_timeout) |\\(restrict|unrestrict|encoding) |--" % (NAME, NAME)
)
BOUNDARY = re.compile(rb"-- PostgreSQL database (?:cluster )?dump( complete)?$")
CONNECT = re.compile(rb"""\\c(?:onnect)? (?:-reuse-previous=on "dbname='(.*)'"|(%b))""" % NAME)
CREATION = re.compile(rb"CREATE DATABASE (%b) WITH (.*)" % NAME)
SETTING = re.compile(rb"ALTER DATABASE (%b) (SET .*)" % NAME, re.DOTALL)
EXTENSION = re.compile(rb"CREATE EXTENSION (?:IF NOT EXISTS )?(%b) WITH SCHEMA (%b)" % (NAME, NAME))
# The task `move-database` ends its dump with this command and a line of JSON.
EXPECT = b"\\windlass-expect "
# The same task begins with this comment if the source ignores its locale, as PostgreSQL does on Alpine.
BY_CODE_POINT = b"-- windlass: sorted by code point"


class Action(Enum):
    RUN = auto()
    # The text follows `ALTER DATABASE name`.
    CONFIGURE = auto()
    COPY = auto()
    SKIP_ROWS = auto()
    EXPECT = auto()
    # It precedes the content of the chosen database, if the dump names that database's order.
    SORT = auto()


@dataclass(frozen=True)
class Step:
    action: Action
    line: int
    text: bytes
    order: order_plan.Order | None = None


def unquoted(name: bytes) -> str:
    return (name[1:-1].replace(b'""', b'"') if name.startswith(b'"') else name).decode(errors="replace")


def steps(statements: Iterable[Statement], source: str) -> Iterator[Step]:
    sections, unfinished, is_dump = Sections(source, ("template1",)), 0, False
    settings: list[tuple[str, Step]] = []
    orders: dict[str, order_plan.Order | None] = {}
    actual = None
    for line, text in statements:
        if boundary := BOUNDARY.match(text):
            unfinished += -1 if boundary[1] else 1
            is_dump = True
        elif not is_dump and not text.startswith(b"--"):
            break
        elif text.startswith(BY_CODE_POINT):
            actual = order_plan.CODE_POINT
        elif creation := CREATION.match(text):
            orders[unquoted(creation[1])] = actual or order_plan.of_creation(creation[2].decode(errors="replace"))
        elif connect := CONNECT.match(text):
            sections.current = unquoted(connect[1] or connect[2] or b"")
            if (order := orders.pop(sections.current, None)) and sections.is_chosen and (source or not sections.seen):
                yield Step(Action.SORT, line, b"", order)
        elif setting := SETTING.match(text):
            settings.append((unquoted(setting[1]), Step(Action.CONFIGURE, line, setting[2])))
        elif not LEFT_OUT.match(text):
            yield from _content(Statement(line, text), sections)
    if not is_dump:
        raise Failure("this is not a dump from pg_dump: it does not begin with `-- PostgreSQL database dump`")
    if unfinished:
        raise Failure("the dump is incomplete: it does not end with `-- PostgreSQL database dump complete`")
    sections.require_found()
    yield from (step for database, step in settings if database in ([source] if source else sections.seen))


def _content(statement: Statement, sections: Sections) -> Iterator[Step]:
    line, text = statement
    if re.match(rb"CREATE (UNLOGGED )?TABLE ", text):
        sections.note_table()
    if text.startswith(EXPECT):
        yield Step(Action.EXPECT, line, text.removeprefix(EXPECT))
    elif text.startswith(b"\\"):
        raise Failure(f"line {line} of the dump: psql's command {text.split()[0].decode(errors='replace')} is not allowed")
    elif text.startswith(b"COPY ") and text.endswith(b"FROM stdin;"):
        yield Step(Action.COPY if sections.is_chosen else Action.SKIP_ROWS, line, text)
    elif sections.is_chosen:
        # `public` and the schemas of extensions exist already.
        yield Step(Action.RUN, line, re.sub(rb"\ACREATE SCHEMA (?!IF NOT)", b"CREATE SCHEMA IF NOT EXISTS ", text))
