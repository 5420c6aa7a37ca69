"""Reads a stack's PostgreSQL with the programs of its own container, which match its version."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from windlass_lib.process import attempt_bytes, require

from ..errors import StepError

# No password leaves the container. The server notes its port and its socket's folder in postmaster.pid.
CONNECT = """
setting() {
    for name; do
        eval "value=\\${$name:-} file=\\${${name}_FILE:-}"
        [ -z "$value" ] || { printf %s "$value"; return; }
        [ -z "$file" ] || { cat "$file"; return; }
    done
    false
}
if { read -r _; read -r _; read -r _; read -r port; read -r host; } 2>/dev/null <"${PGDATA:-$1}/postmaster.pid"; then
    export PGPORT="$port" PGHOST="${host:-localhost}"
fi
PGUSER=postgres
PGPASSWORD=$(setting POSTGRESQL_POSTGRES_PASSWORD POSTGRES_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD) || {
    PGUSER=$(setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRESQL_USER POSTGRES_USERNAME || echo postgres)
    PGPASSWORD=$(setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD)
}
export PGUSER PGPASSWORD PGDATABASE="$2" PGCLIENTENCODING=UTF8
export PGOPTIONS='-c statement_timeout=0 -c idle_in_transaction_session_timeout=0 -c standard_conforming_strings=on'
shift 2
exec "$@"
"""
PSQL = ("psql", "-XqAtw", "--set=ON_ERROR_STOP=1")
# Without those of PostgreSQL and of extensions.
RELATIONS = (
    "pg_class c WHERE oid >= 16384 AND relpersistence != 't'"
    " AND (tableoid, oid) NOT IN (SELECT classid, objid FROM pg_depend WHERE deptype = 'e')"
)
# Lists one query for each table and sequence, and one for the large objects. The cluster runs the same text.
# Columns are sorted, because a dump can change their order. Before version 12, floats had other digits.
CHECKSUM_QUERIES = f"""
SET timezone = UTC; SET datestyle = ISO; SET intervalstyle = postgres; SET bytea_output = hex; SET lc_monetary = 'C';
SET search_path = pg_catalog; SET row_security = off; SET extra_float_digits = {{digits}};
SELECT format($$SELECT json_build_array(%L, concat(count(*), ' ',
        sum(('x' || left(md5(convert_to(ROW(%s)::text, 'UTF8')), 15))::bit(60)::bigint))) FROM ONLY %s$$,
    (SELECT nspname FROM pg_namespace WHERE oid = relnamespace) || '.' || relname,
    (SELECT string_agg(quote_ident(attname), ', ' ORDER BY convert_to(attname, 'UTF8')) FROM pg_attribute
        WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND (relkind = 'r' OR attname IN ('last_value', 'is_called'))),
    oid::regclass)
FROM {RELATIONS} AND relkind IN ('r', 'S')
UNION ALL SELECT $$
    WITH RECURSIVE parts(id, start, hash) AS (
        SELECT oid, 0::bigint, '' FROM pg_largeobject_metadata
        UNION ALL SELECT id, start + 1048576, md5(lo_get(id, start, 1048576)) FROM parts WHERE hash != md5(''))
    SELECT json_build_array('large objects', sum(('x' || left(md5(parts::text), 15))::bit(60)::bigint)::text) FROM parts$$
"""
END_OTHER_SESSIONS = """
SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
WHERE datname = current_database() AND pid != pg_backend_pid() AND usename IS NOT NULL
    AND (usename = current_user OR current_setting('is_superuser') = 'on') \\gset
"""
LOCK = f"""
SELECT coalesce('LOCK ' || string_agg(oid::regclass::text, ', ') || ' IN SHARE MODE', '') AS lock_tables
FROM {RELATIONS} AND relkind IN ('r', 'p') \\gset
{END_OTHER_SESSIONS}
BEGIN; SET LOCAL lock_timeout = '60s'; :lock_tables; SELECT 'locked';
"""


@dataclass(frozen=True)
class Source:
    # Runs a command in the container.
    enter: tuple[str, ...]
    data_folder: str
    database: str = "template1"

    def command(self, *words: str) -> list[str]:
        return [*self.enter, "sh", "-c", CONNECT, "sh", self.data_folder, self.database, *words]

    def sql(self, script: str) -> str:
        done = attempt_bytes(*self.command(*PSQL), given=script.encode())
        if done.returncode:
            raise StepError("cannot query the container's PostgreSQL", done.stderr.decode(errors="replace").splitlines()[-5:])
        return done.stdout.decode().strip()

    def databases(self) -> list[str]:
        """Without those that a restore has kept."""
        source = "pg_database WHERE datallowconn AND NOT datistemplate AND datname !~ '^windlass_'"
        return list(json.loads(self.sql(f"SELECT json_agg(datname) FROM {source}") or "[]"))

    def has_tables(self) -> bool:
        return bool(self.sql(f"SELECT 1 FROM {RELATIONS} AND relkind = 'r' LIMIT 1"))

    def size(self) -> int:
        return int(self.sql("SELECT pg_database_size(current_database())"))

    def order_comment(self) -> str:
        """Precedes the dump, whose locale can mislead: Alpine's images name en_US.utf8, and sort by code point."""
        query = "SELECT 'B' < 'a'::text"
        return "-- windlass: sorted by code point" if self.sql(query) == "t" else ""

    def dump(self, *options: str) -> None:
        """To standard output. Plain SQL, because an older pg_restore cannot read a newer archive."""
        command = self.command("pg_dump", "--create", "--encoding=UTF8", "--lock-wait-timeout=60000", *options)
        require(*command, problem="the dump did not reach its end", stdin=subprocess.DEVNULL)

    def expectation(self) -> str:
        """The line without which `windlass-load` discards the dump."""
        queries = CHECKSUM_QUERIES.format(digits=3 if int(self.sql("SHOW server_version_num")) >= 120000 else 0)
        checksums = dict(json.loads(line) for line in self.sql(queries + "\\gexec").split("\n"))
        return "\\windlass-expect " + json.dumps({"queries": queries, "checksums": checksums}, sort_keys=True)

    @contextmanager
    def read_only(self) -> Iterator[subprocess.Popen[bytes]]:
        """Holds off clients outside the stack. Unlike a setting, the locks end with this program, and change no file."""
        with subprocess.Popen(self.command(*PSQL), stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            _ask(holder, LOCK)
            yield holder


def turn_away_writers(holder: subprocess.Popen[bytes]) -> None:
    """Also proves that the locks have lasted."""
    _ask(holder, f"{END_OTHER_SESSIONS}SELECT 'locked';\n")


def _ask(holder: subprocess.Popen[bytes], script: str) -> None:
    assert holder.stdin and holder.stdout
    holder.stdin.write(script.encode())
    holder.stdin.flush()
    if holder.stdout.readline() != b"locked\n":
        raise StepError("cannot keep other clients from writing to the container's database")
