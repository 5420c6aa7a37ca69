"""Dumps and restores the PostgreSQL of a stack."""

import json
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from windlass_lib.errors import Failure, last_line
from windlass_lib.process import attempt_bytes, run

from ..copies.postgresql_plan import IS_COPY, mark
from ..system import Json, output, process, read_json, save, settings
from . import postgres_plan as plan
from .engine import KEPT, WITHOUT_COPIES, Access, Engine, Setup, compare, retried, undoing, yielding

# The server notes its port and its socket's folder in postmaster.pid.
CONNECT = """
if { read -r _; read -r _; read -r _; read -r port; read -r host; } 2>/dev/null <"$WINDLASS_DATA/postmaster.pid"; then
    export PGPORT="$port" PGHOST="${host:-localhost}"
fi
export PGUSER="$user" PGPASSWORD="$password" PGDATABASE="$1" PGAPPNAME=windlass-backups
export PGCLIENTENCODING=UTF8 PGOPTIONS='-c statement_timeout=0 -c idle_in_transaction_session_timeout=0'
shift
exec "$@"
"""
PSQL = ("psql", "-XqAtw", "--set=ON_ERROR_STOP=1")
# Tables of extensions are left out, as pg_dump leaves out their rows.
# After pg_upgrade, a table and a function can share an OID.
CHECKSUMS = r"""
SET timezone = UTC; SET datestyle = ISO; SET intervalstyle = postgres; SET extra_float_digits = 3; SET bytea_output = hex;
SET search_path = pg_catalog; SET lc_monetary = 'C';
SELECT format($$SELECT json_build_array(%L, count(*), sum(('x' || left(md5(ROW(t.*)::text), 15))::bit(60)::bigint))
    FROM ONLY %s t$$, c.oid::regclass, c.oid::regclass)
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND nspname !~ '^(pg_|information_schema$)'
    AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e') \gexec
"""
# Before the snapshot, in which a table that a migration rewrites afterwards would appear empty.
BEGIN = r"""
SELECT coalesce('LOCK ' || string_agg(c.oid::regclass::text, ', ') || ' IN ACCESS SHARE MODE', '') AS lock_tables
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND nspname !~ '^(pg_|information_schema$)'
    AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e') \gset
BEGIN ISOLATION LEVEL REPEATABLE READ; :lock_tables; SELECT pg_export_snapshot();
"""
DUMP_SESSIONS = "pg_stat_activity WHERE application_name = 'windlass-backups' AND pid != pg_backend_pid()"
COUNT_WAITING = (
    f"SELECT count(*) FROM pg_locks WHERE NOT granted AND pg_blocking_pids(pid) && ARRAY(SELECT pid FROM {DUMP_SESSIONS})"
)
INHERITED = """
SELECT format('%s = %L', name, setting) FROM pg_settings
WHERE name IN ('shared_preload_libraries', 'max_locks_per_transaction', 'cron.database_name')
"""


def parse_checksums(lines: str) -> Json:
    return {name: rest for name, *rest in map(json.loads, lines.splitlines())}


class Postgres(Engine):
    LOGINS = (
        "user=$(setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRESQL_USER POSTGRES_USERNAME || echo postgres)"
        " password=$(setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD)",
        "user=postgres password=$(setting POSTGRESQL_POSTGRES_PASSWORD POSTGRES_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD)",
    )
    # The data folder's configuration may be missing, or refer to files of the live container.
    START = r"""
set -e
cd /scratch
echo 'local all all trust' >hba.conf
printf '%s\n' "$@" hba_file="'$PWD/hba.conf'" wal_level=logical max_replication_slots=100 max_prepared_transactions=100 \
    max_parallel_workers_per_gather=0 shared_buffers=32MB dynamic_shared_memory_type=sysv >server.conf
if [ -n "$WINDLASS_IS_EMPTY" ]; then
    initdb --no-sync --auth=trust --username="$POSTGRES_USER" -D data
    echo fsync=off >>server.conf
fi
rm -f data/postmaster.pid
pg_ctl -w -t 86400 -D "$PWD/data" -l log -o "-k $PWD -c config_file=$PWD/server.conf -c listen_addresses= -c ssl=off" start ||
    { grep -E 'FATAL|PANIC' log >&2; exit 1; }
"""

    def command(self, *words: str, database: str = "template1") -> list[str]:
        return self.container.shell(self.login + CONNECT, database, *words)

    def sql(self, script: str, database: str = "template1") -> str:
        return run(*self.command(*PSQL, database=database), given=script.encode())

    def access(self) -> Access:
        probe = attempt_bytes(*self.command("pg_isready"))
        if probe.returncode > 2:
            raise Failure(f"pg_isready failed: {last_line(probe.stdout + probe.stderr)}")
        if probe.returncode:
            return Access.DOWN
        try:
            return Access.FULL if self.sql("SHOW is_superuser") == "on" else Access.LIMITED
        except Failure:
            return Access.DENIED

    def setup(self, access: Access) -> Setup:
        if access is Access.DENIED:
            return Setup([run(*self.container.shell(f'{self.login}; echo "POSTGRES_USER=$user"'))], [])
        first_role = self.sql("SELECT rolname FROM pg_roles WHERE oid = 10")
        return Setup([f"POSTGRES_USER={first_role}"], self.sql(INHERITED).splitlines())

    def stop(self) -> None:
        run(*self.container.shell('pg_ctl -w -t 86400 -m fast -D "$WINDLASS_DATA" stop'))

    def databases(self) -> dict[str, int]:
        source = f"pg_database WHERE datallowconn AND NOT datistemplate AND datname !~ '^{KEPT}' AND NOT {IS_COPY}"
        return dict(json.loads(self.sql(f"SELECT json_object_agg(datname, pg_database_size(oid)) FROM {source}") or "{}"))

    def rows(self, database: str) -> list[int]:
        return [rows for rows, _ in parse_checksums(self.sql(CHECKSUMS, database)).values()]

    def _dump_database(self, name: str, archive: Path, attempt: int) -> Json:
        """The dump and the checksums see the same snapshot."""
        client = self.command(*PSQL, database=name)
        interrupt = partial(self.sql, f"SELECT pg_terminate_backend(pid) FROM {DUMP_SESSIONS} AND xact_start IS NOT NULL", name)
        with yielding(attempt, client, COUNT_WAITING, interrupt), process(*client, name="psql") as (given, printed):
            given.write(BEGIN.encode())
            given.flush()
            if not (snapshot := printed.readline().decode().strip()):
                raise EOFError("psql has ended")
            taken = time.time()
            # pg_dump could wait forever behind a migration that waits for psql.
            options = ("--format=custom", "--create", "--lock-wait-timeout=30000", f"--snapshot={snapshot}")
            save(archive, output(*self.command("pg_dump", *options, database=name)), settings()["reserve"])
            given.write(CHECKSUMS.encode())
            given.close()
            return {"name": name, "time": taken, "tables": parse_checksums(printed.read().decode())}

    def dump(self, folder: Path, access: Access) -> Json:
        sizes = self.databases()
        options = [] if access is Access.FULL else ["--no-role-passwords"]
        save(folder / "roles.sql", output(*self.command("pg_dumpall", "--roles-only", *options)))
        # The largest last, so that the snapshots are close in time.
        names = sorted(sizes, key=sizes.__getitem__)
        databases = [retried(partial(self._dump_database, name, folder / f"{index}.dump")) for index, name in enumerate(names)]
        taken = databases[-1]["time"] if databases else time.time()
        cluster = self.sql("SELECT system_identifier FROM pg_control_system()")
        copies = self.sql(f"SELECT string_agg(datname, ', ') FROM pg_database WHERE {IS_COPY}")
        warnings = [f"{WITHOUT_COPIES}: {copies}"] if copies else []
        return {"cluster": cluster, "time": taken, "size": sum(sizes.values()), "databases": databases, "warnings": warnings}

    def _restore(self, archive: Path, *options: str) -> str:
        with archive.open("rb") as file:
            command = self.command("pg_restore", "--exit-on-error", *options)
            done = subprocess.run(command, stdin=file, capture_output=True, check=False)
        if done.returncode:
            raise Failure(last_line(done.stderr))
        return done.stdout.decode(errors="replace")

    def _create_roles(self, dump: Path) -> None:
        roles = self.sql("SELECT quote_ident(rolname) FROM pg_roles").splitlines()
        self.sql("\n".join(plan.missing_roles((dump / "roles.sql").read_text(), roles)))

    def _replace(self, database: Json, index: int, prefix: str, undo: ExitStack, load: Callable[[], object]) -> None:
        name, existing = database["name"], json.loads(self.sql("SELECT json_agg(datname) FROM pg_database"))
        for step in plan.replace(name, index, prefix, existing):
            match step:
                case plan.Sql():
                    self.sql(step.script, step.database)
                case plan.OnFailure():
                    undo.callback(self.sql, step.script)
                case plan.Load():
                    load()
                    compare(name, database["tables"], parse_checksums(self.sql(CHECKSUMS, name)))

    def replace(self, dump: Path, prefix: str) -> list[str]:
        self._create_roles(dump)
        with undoing(prefix) as undo:
            for index, database in enumerate(read_json(dump / "dump.json")["databases"]):
                load = partial(self._restore, dump / f"{index}.dump", "--create", "--dbname=template1")
                self._replace(database, index, prefix, undo, load)
        return []

    def load_copy(self, dump: Path, source: str, name: str, prefix: str) -> None:
        databases = read_json(dump / "dump.json")["databases"]
        index = [database["name"] for database in databases].index(source)
        archive = dump / f"{index}.dump"

        def load() -> None:
            schema = self._restore(archive, "--create", "--schema-only", "--file=-")
            self.sql(f"{plan.creation(schema, name)}\n{mark(name, name, source)}")
            self._restore(archive, "--no-subscriptions", f"--dbname={name}")

        self._create_roles(dump)
        with undoing(prefix) as undo:
            self._replace(databases[index] | {"name": name}, 0, prefix, undo, load)
