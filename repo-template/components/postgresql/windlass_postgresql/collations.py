"""Provides the default sort order, and rebuilds the indexes that another version of glibc or ICU has sorted."""

import os
import shutil
from pathlib import Path

from . import node, servers
from .node import Failure

# The official image's order. A running server finds a new folder, but no new entry of locale-gen's archive.
DEFAULT_LOCALE = Path("/usr/lib/locale/en_US.utf8")
# Why the last attempt to rebuild failed, for the health check.
PROBLEM = Path("/run/windlass-postgresql.reindex")

# Conditions for pg_database and pg_collation. Orders that never change, such as C.UTF-8, have no version.
STALE_DATABASE = "datname = current_database() AND datcollversion <> pg_database_collation_actual_version(oid)"
STALE_COLLATION = """CASE WHEN (tableoid, oid) IN (SELECT refclassid, refobjid FROM pg_depend)
    THEN collversion <> pg_collation_actual_version(oid) END"""
# Differs from every version, so that any later primary rebuilds all indexes after an interruption.
MARK = f"""
UPDATE pg_database SET datcollversion = 'reindexing' WHERE {STALE_DATABASE};
UPDATE pg_collation SET collversion = 'reindexing' WHERE {STALE_COLLATION}
"""
REFRESHES = f"""
SELECT format('ALTER COLLATION %s REFRESH VERSION', oid::regcollation) FROM pg_collation WHERE {STALE_COLLATION}
UNION ALL SELECT format('ALTER DATABASE %I REFRESH COLLATION VERSION', datname) FROM pg_database WHERE {STALE_DATABASE}
"""
# What an interrupted REINDEX CONCURRENTLY leaves.
UNFINISHED = """
SELECT format('DROP INDEX CONCURRENTLY IF EXISTS %s', indexrelid::regclass) FROM pg_index JOIN pg_class c ON c.oid = indexrelid
WHERE NOT indisvalid AND relkind = 'i' AND relname ~ '_cc(new|old)[0-9]*$'
"""


def provide_default() -> None:
    """Compiles the locale for the installed glibc. A folder without our stamp belongs to the package locales-all."""
    stamp, version = DEFAULT_LOCALE / "windlass", os.confstr("CS_GNU_LIBC_VERSION") or ""
    if (DEFAULT_LOCALE / "LC_COLLATE").exists() and (not stamp.exists() or stamp.read_text() == version):
        return
    new = DEFAULT_LOCALE.with_name("windlass-new")
    shutil.rmtree(new, ignore_errors=True)
    node.run("localedef", "--no-archive", "--inputfile=en_US", "--charmap=UTF-8", new)
    (new / stamp.name).write_text(version)
    node.run("chmod", "-R", "a+rX", new)
    node.run("sync", "--file-system", new)
    shutil.rmtree(DEFAULT_LOCALE, ignore_errors=True)
    new.rename(DEFAULT_LOCALE)


def rebuilds(database: str, collation: str) -> str:
    """A query for the statements that rebuild what these orders have sorted. The arguments are conditions, as above."""
    return f"""
WITH by_default AS (SELECT FROM pg_database WHERE {database}),
    orders AS (SELECT oid FROM pg_collation WHERE {collation} OR collprovider = 'd' AND EXISTS (TABLE by_default))
SELECT format('REINDEX INDEX %s%s', CASE WHEN NOT indisexclusion THEN 'CONCURRENTLY ' END, indexrelid::regclass)
FROM pg_index JOIN pg_class c ON c.oid = indexrelid
WHERE relkind = 'i' AND relpersistence <> 't' AND indisvalid AND (
    indcollation::oid[] && ARRAY(TABLE orders)
    OR concat(indexprs, indpred) ~ 'collid [1-9]' AND (EXISTS (TABLE by_default)
        OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = indrelid AND attcollation IN (TABLE orders))
        OR EXISTS (SELECT FROM pg_depend WHERE objid = indexrelid AND refobjid IN (TABLE orders))))
"""


class Reindexing:
    """The work of one term as the primary. A further attempt skips the indexes that are done."""

    def __init__(self, host: str = servers.LOCAL) -> None:
        self._host = host
        self._done: set[tuple[str, str]] = set()
        self.is_complete = False

    def attempt(self) -> list[str]:
        """Returns the problems. An index that fails, as for a duplicate key, holds up no other."""
        problems = []
        for database in servers.databases(self._host):
            try:
                problems += self._repair(database)
            except Failure as error:
                problems.append(f"{database}: {_cause(error)}")
        self.is_complete = not problems
        return problems

    def _run(self, database: str, *statements: str) -> None:
        for statement in statements:
            servers.query(self._host, statement, timeout=None, database=database)

    def _repair(self, database: str) -> list[str]:
        def listed(query: str) -> list[str]:
            return servers.column(self._host, query, database)

        if not (refreshes := listed(REFRESHES)):
            return []
        print(f"rebuilding the indexes of {database}, because its sort order has another version", flush=True)
        self._run(database, MARK, *listed(UNFINISHED))
        problems = []
        for statement in listed(rebuilds(STALE_DATABASE, STALE_COLLATION)):
            if (database, statement) not in self._done:
                try:
                    self._run(database, statement)
                    self._done.add((database, statement))
                except Failure as error:
                    problems.append(f"{database}: {statement}: {_cause(error)}")
        self._run(database, *(listed(UNFINISHED) if problems else refreshes))
        return problems


def _cause(error: Failure) -> str:
    """Without psql's warning about the version, and without the detail, which quotes rows."""
    return str(error).rpartition("ERROR: ")[2].partition(" DETAIL: ")[0]
