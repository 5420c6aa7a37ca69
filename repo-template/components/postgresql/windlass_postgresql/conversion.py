"""Makes a copy of the data for the new major version in UNFINISHED, with pg_upgrade. The old data stays usable."""

import shutil
import tempfile

from windlass_lib.process import attempt

from . import collations, config_plan, data, node, scratch, servers
from .config_plan import DATA, UNFINISHED
from .node import Failure
from .upgrade_plan import NEW_MAJOR

# Debian links the two versions with different releases of ICU, and an index in another sort order misses rows.
ICU_DATABASE = "datname = current_database() AND datlocprovider = 'i'"
ICU_REPAIRS = f"""{collations.rebuilds(ICU_DATABASE, "collprovider = 'i'")}
UNION ALL SELECT format('ALTER COLLATION %s REFRESH VERSION', oid::regcollation) FROM pg_collation
    WHERE collprovider = 'i' AND collversion <> pg_collation_actual_version(oid)
UNION ALL SELECT format('ALTER DATABASE %I REFRESH COLLATION VERSION', datname) FROM pg_database WHERE {ICU_DATABASE}
"""
EXTENSION_UPDATES = """
SELECT format('ALTER EXTENSION %I UPDATE', name) FROM pg_available_extensions WHERE installed_version <> default_version
"""


def rehearse() -> None:
    """Runs pg_upgrade's checks against the running primary."""
    create_target()
    pg_upgrade("--check", "--old-port=5432")


def convert() -> None:
    defaults = create_target()
    pg_upgrade()
    # Without workers, no extension runs its scheduled jobs here.
    with scratch.server(UNFINISHED, "--max_worker_processes=0") as socket:
        for database in servers.databases(socket):
            node.report(f"updating the indexes and statistics of {database}")
            complete(socket, database)
    (UNFINISHED / "postgresql.conf").write_text(defaults)
    node.run("sync", "--file-system", UNFINISHED)


def create_target() -> str:
    """Creates an empty cluster with the settings that the schema may need. Returns its postgresql.conf without them."""
    data.create_empty(node.programs_of(NEW_MAJOR))
    # What was set with ALTER SYSTEM.
    shutil.copyfile(DATA / "postgresql.auto.conf", UNFINISHED / "postgresql.auto.conf")
    file = UNFINISHED / "postgresql.conf"
    defaults = file.read_text()
    with file.open("a") as appended:
        for name, value in config_plan.as_text(node.config().settings).items():
            if name in (*config_plan.SHARED, "shared_preload_libraries") or "." in name:
                print(f"{name} = {servers.quoted(value)}", file=appended)
    return defaults


def pg_upgrade(*options: str) -> None:
    program = node.programs_of(NEW_MAJOR) / "pg_upgrade"
    command = [str(program), f"--old-bindir={node.programs()}", f"--old-datadir={DATA}", f"--new-datadir={UNFINISHED}", *options]
    environment = node.ENVIRONMENT | {"PGOPTIONS": servers.SESSION_OPTIONS}
    with tempfile.TemporaryDirectory() as folder:
        shutil.chown(folder, "postgres")
        done = attempt(*command, cwd=folder, env=environment, **node.as_postgres())
    if done.returncode:
        lines = [line for line in (done.stdout + done.stderr).splitlines() if line and not line.endswith(" ok")]
        # The files that it refers to are deleted with the copy. Whole logs would show the roles' passwords.
        for file in sorted(UNFINISHED.glob("pg_upgrade_output.d/*/*.txt")):
            lines += file.read_text(errors="replace").splitlines()
        for file in sorted(UNFINISHED.glob("pg_upgrade_output.d/*/log/*.log")):
            lines += [line for line in file.read_text(errors="replace").splitlines() if "ERROR:" in line or "FATAL:" in line]
        raise Failure("\n".join(["pg_upgrade cannot convert the data:", *lines]))


def complete(socket: str, database: str) -> None:
    for statement in servers.column(socket, ICU_REPAIRS, database):
        servers.query(socket, statement, timeout=None, database=database)
    # The database is correct without these. pg_upgrade carries no statistics over.
    for statement in [*servers.column(socket, EXTENSION_UPDATES, database), "ANALYZE"]:
        try:
            servers.query(socket, statement, timeout=None, database=database)
        except Failure as error:
            node.report(f"warning: repeat `{statement}` in {database} later, because it failed: {error}")
