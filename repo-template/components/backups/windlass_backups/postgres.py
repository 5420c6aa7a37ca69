"""Dumps and restores the PostgreSQL of a stack, with the programs of its own image."""

import json
import re
import subprocess
import time
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from . import postgres_plan as plan
from . import swarm
from .datasets import Dataset
from .errors import Failure, last_line
from .mariadb import compare
from .system import (
    SPOOL,
    Json,
    expire,
    lock,
    output,
    process,
    publish,
    read_json,
    require_room,
    run,
    save,
    save_json,
    settings,
    uninterrupted,
    workspace,
)
from .units import STAMP, moment, parse_time, stamp

SCRATCH = "windlass-backups-scratch"
# A file in a dump that a scratch server has restored.
TESTED = "tested"
TEST_INTERVAL = 12 * 3600
# As the official image is configured. The password never leaves the container.
LOGIN = """
export PGUSER="${POSTGRES_USER:-$(cat "${POSTGRES_USER_FILE:-}" 2>/dev/null || echo postgres)}"
export PGPASSWORD="${POSTGRES_PASSWORD:-$(cat "${POSTGRES_PASSWORD_FILE:-}" 2>/dev/null)}"
export PGCLIENTENCODING=UTF8 PGOPTIONS='-c statement_timeout=0 -c idle_in_transaction_session_timeout=0'
exec "$@"
"""
START = """
initdb --no-sync --auth=trust --username="$POSTGRES_USER" -D /tmp/scratch &&
pg_ctl --wait -D /tmp/scratch --log=/tmp/scratch.log -o "-c fsync=off -c shared_preload_libraries='$1'" start
"""
PSQL = ("psql", "-XqAtw", "--set=ON_ERROR_STOP=1")
# Tables of extensions are left out, as pg_dump leaves out their rows.
CHECKSUMS = r"""
SET timezone = UTC; SET datestyle = ISO; SET intervalstyle = postgres; SET extra_float_digits = 3; SET bytea_output = hex;
SET search_path = pg_catalog; SET lc_monetary = 'C';
SELECT format($$SELECT json_build_array(%L, count(*), sum(('x' || left(md5(ROW(t.*)::text), 15))::bit(60)::bigint))
    FROM ONLY %s t$$, c.oid::regclass, c.oid::regclass)
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND nspname !~ '^(pg_|information_schema$)'
    AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = c.oid AND deptype = 'e') \gexec
"""


def _tables(lines: str) -> Json:
    return {name: rest for name, *rest in map(json.loads, lines.splitlines())}


@dataclass(frozen=True)
class Container:
    id: str

    def command(self, *words: str, database: str = "template1") -> list[str]:
        return ["docker", "exec", "--interactive", f"--env=PGDATABASE={database}", self.id, "sh", "-c", LOGIN, "sh", *words]

    def sql(self, script: str, database: str = "template1") -> str:
        return run(*self.command(*PSQL, database=database), given=script.encode())

    def databases(self) -> dict[str, int]:
        """With their sizes."""
        source = "pg_database WHERE datallowconn AND NOT datistemplate AND datname !~ '^windlass_replaced_'"
        return dict(json.loads(self.sql(f"SELECT json_object_agg(datname, pg_database_size(oid)) FROM {source}") or "{}"))

    def add_roles(self, dump: Path) -> None:
        existing = self.sql("SELECT quote_ident(rolname) FROM pg_roles").splitlines()
        self.sql("\n".join(plan.missing_roles((dump / "roles.sql").read_text(), existing)))

    def load(self, archive: Path, database: Json) -> None:
        with archive.open("rb") as file:
            command = self.command("pg_restore", "--create", "--exit-on-error", "--dbname=template1")
            done = subprocess.run(command, stdin=file, capture_output=True, check=False)
        if done.returncode:
            raise Failure(last_line(done.stderr))
        compare(database["tables"], _tables(self.sql(CHECKSUMS, database["name"])))


def server(dataset: Dataset) -> Container:
    stack, service = dataset.users[0]
    found = run("docker", "ps", "--quiet", f"--filter=label=windlass.stack={stack}", f"--filter=label=windlass.service={service}")
    if not found:
        raise Failure(f"{service} is not running. On a new machine, run `windlass run stacks moved {stack}` first")
    return Container(found.split()[0])


def dumps(folder: Path) -> list[Path]:
    return sorted(path for path in folder.glob("*") if re.fullmatch(STAMP, path.name))


def tested(folder: Path) -> list[Path]:
    return [path for path in dumps(folder) if (path / TESTED).exists()]


def _archives(dump: Path) -> list[tuple[Path, Json]]:
    return [(dump / f"{index}.dump", database) for index, database in enumerate(read_json(dump / "dump.json")["databases"])]


def _dump_database(live: Container, name: str, archive: Path) -> Json:
    """The dump and the checksums see the same snapshot."""
    with process(*live.command(*PSQL, database=name)) as (given, printed):
        given.write(b"BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_export_snapshot();\n")
        given.flush()
        if not (snapshot := printed.readline().decode().strip()):
            raise EOFError("psql has ended")
        command = live.command("pg_dump", "--format=custom", "--create", f"--snapshot={snapshot}", database=name)
        save(archive, output(*command), settings()["reserve"])
        given.write(CHECKSUMS.encode())
        given.close()
        return {"name": name, "tables": _tables(printed.read().decode())}


def _require_room(needed: int) -> None:
    require_room(Path(run("docker", "info", "--format={{.DockerRootDir}}")), settings()["reserve"] + needed)


def _test(live: Container, dump: Path) -> None:
    """Here rather than on the store, which has neither this version nor its extensions."""

    def discard() -> None:
        subprocess.run(["docker", "rm", "--force", "--volumes", SCRATCH], capture_output=True, check=False)

    discard()
    _require_room(sum(live.databases().values()))
    options = [f"--name={SCRATCH}", "--network=none", "--user=postgres", f"--env=POSTGRES_USER={live.sql('SELECT current_user')}"]
    image, scratch = run("docker", "inspect", "--format={{.Image}}", live.id), Container(SCRATCH)
    try:
        run("docker", "run", "--detach", "--no-healthcheck", *options, "--entrypoint=sleep", image, "86400")
        run("docker", "exec", SCRATCH, "sh", "-c", START, "sh", live.sql("SHOW shared_preload_libraries"))
        scratch.sql("DROP DATABASE postgres")
        scratch.add_roles(dump)
        for archive, database in _archives(dump):
            scratch.load(archive, database)
    finally:
        discard()
    (dump / TESTED).touch()


def dump(dataset: Dataset) -> str:
    live, spool = server(dataset), SPOOL / dataset.name
    with lock("postgres"), workspace(spool / ".new") as folder:
        start, sizes = time.time(), live.databases()
        save(folder / "roles.sql", output(*live.command("pg_dumpall", "--roles-only")))
        databases = [_dump_database(live, name, folder / f"{index}.dump") for index, name in enumerate(sizes)]
        cluster = live.sql("SELECT system_identifier FROM pg_control_system()")
        save_json(folder / "dump.json", {"cluster": cluster, "size": sum(sizes.values()), "databases": databases})
        made = publish(folder, stamp(start))
        try:
            # The test of another schema says little about this dump.
            last = tested(spool)[-1:]
            if not last or start - parse_time(last[0].name) > TEST_INTERVAL or _table_names(last[0]) != _table_names(made):
                _test(live, made)
        finally:
            expire("spool", {*dumps(spool)} - {made, *tested(spool)[-1:]})
    return f"dumped as of {moment(start)}" + (", and restored in a scratch container" if made in tested(spool) else "")


def _table_names(dump: Path) -> set[tuple[str, str]]:
    return {(database["name"], table) for _, database in _archives(dump) for table in database["tables"]}


def origin(dataset: Dataset) -> str:
    """Empty before the first dump."""
    return "".join(read_json(path / "dump.json")["cluster"] for path in dumps(SPOOL / dataset.name)[-1:])


def describe(dataset: Dataset, files: Path) -> list[str]:
    live = server(dataset)
    dumped = {database["name"]: database["tables"] for _, database in _archives(files)}
    found = {name: _tables(live.sql(CHECKSUMS, name)) for name in dumped if name in live.databases()}
    return plan.preview(dataset.users[0][0], found, dumped)


def _replace_databases(live: Container, files: Path, prefix: str) -> None:
    with ExitStack() as undo:
        for index, (archive, database) in enumerate(_archives(files)):
            existing = json.loads(live.sql("SELECT json_agg(datname) FROM pg_database"))
            for step in plan.replace(database["name"], index, prefix, existing):
                match step:
                    case plan.Sql():
                        live.sql(step.script, step.database)
                    case plan.OnFailure():
                        undo.callback(live.sql, step.script)
                    case plan.Load():
                        live.load(archive, database)
        undo.pop_all()


def apply(dataset: Dataset, files: Path) -> str:
    live, prefix = server(dataset), plan.kept_prefix(time.time())
    _require_room(read_json(files / "dump.json")["size"])

    def swap() -> None:
        with lock("postgres"), swarm.stopped(lambda user: plan.is_stopped(dataset.users[0], user)):
            live.add_roles(files)
            _replace_databases(live, files, prefix)

    uninterrupted(swap)
    return f"The replaced databases are kept as {prefix}*."
