"""Restores a chain into a scratch MariaDB. Runs only within the sandbox, because a dump is a program."""

import gzip
import re
import shutil
import socket
import subprocess
import time
from collections import deque
from contextlib import suppress
from pathlib import Path

from .chains import Chain, chains, log_number
from .errors import Failure, last_line
from .mariadb import DATA, SESSION, Server, compare, compressed, identifier, text
from .system import Json, process, read_json, run, save, save_json
from .units import counted, moment

BACKUP, WORK = Path("/mnt/backup"), Path("/mnt/work")
ACCOUNT = "`windlass-scratch`@localhost"
SERVER = Server(("--no-defaults", f"--socket={WORK}/socket", "--user=windlass-scratch"), SESSION)
# Accounts are not dumped at the position of the data, and broken views not at all, so statements about them may fail.
HARMLESS_ERRORS = {1133, 1141, 1147, 1268, 1269, 1396, 1403, 1524, 1959, 1961, 1962, 4092}
DESTRUCTIVE = re.compile(rb"(DROP (TABLE|DATABASE|SCHEMA)|TRUNCATE) [^/\n]{1,80}", re.IGNORECASE)


def _start(chain: Chain) -> None:
    # systemd skips PrivateNetwork where the kernel refuses it.
    if len(Path("/proc/net/route").read_text().splitlines()) > 1:
        raise Failure("the scratch server cannot be cut off from the network on this machine")
    lower_case = int(read_json(chain.path / "dump.json")["lower_case"])
    options = ["--no-defaults", f"--datadir={WORK}/data", f"--lower-case-table-names={lower_case}", "--innodb-log-file-size=32M"]
    options += ["--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=0", "--debug-no-sync"]
    run("mariadb-install-db", *options, "--skip-test-db", "--skip-name-resolve", "--auth-root-authentication-method=normal")
    (WORK / "init.sql").write_text(f"CREATE USER {ACCOUNT};\nGRANT ALL ON *.* TO {ACCOUNT} WITH GRANT OPTION;\n")
    options += [f"--socket={WORK}/socket", f"--init-file={WORK}/init.sql", "--skip-networking"]
    with (WORK / "server.log").open("wb") as log:
        server = subprocess.Popen(
            ["mariadbd", *options, "--max-allowed-packet=1G", "--innodb-strict-mode=0"], stdout=log, stderr=log
        )
    while server.poll() is None:
        with suppress(OSError), socket.socket(socket.AF_UNIX) as probe:
            probe.connect(f"{WORK}/socket")
            return
        time.sleep(0.2)
    raise Failure(f"the scratch server does not start: {last_line((WORK / 'server.log').read_bytes())}")


def _replay(logs: list[Path], position: int, *stop: str) -> list[str]:
    """Returns the last statements that dropped something, with their times."""
    if not logs:
        return []
    for log in logs:
        with gzip.open(log) as packed, (WORK / log.stem).open("wb") as plain:
            shutil.copyfileobj(packed, plain)
    options = ["--no-defaults", "--verify-binlog-checksum", "--skip-gtid-strict-mode", f"--start-position={position}", *stop]
    drops, now = deque[str](maxlen=3), 0
    with (WORK / "replay.log").open("w+b") as errors:
        with (
            subprocess.Popen(
                [*SERVER.client, "--force"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=errors
            ) as client,
            process("mariadb-binlog", *options, "--skip-annotate-row-events", *(WORK / log.stem for log in logs)) as (_, lines),
        ):
            assert client.stdin
            for line in lines:
                client.stdin.write(line)
                if found := re.match(rb"SET TIMESTAMP=(\d+)", line):
                    now = int(found[1])
                elif (found := DESTRUCTIVE.match(line)) and b"windlass_" not in line:
                    drops.append(f"{found[0].decode(errors='replace').strip()} at {moment(now)}")
        errors.seek(0)
        for line in errors:
            if (found := re.match(rb"ERROR ?(\d*)", line)) and int(found[1] or 0) not in HARMLESS_ERRORS:
                raise Failure(f"the binary logs cannot be replayed: {last_line(line)}")
    if client.returncode:
        raise Failure(f"the binary logs cannot be replayed: the client ended with status {client.returncode}")
    return list(drops)


def _drill(chain: Chain, position: int) -> str:
    if not (path := chain.checksums()):
        raise Failure("the binary logs reach no recorded checksums")
    recorded, logs = read_json(path), chain.logs()
    index = log_number(recorded["log"]) - chain.first
    if (index, recorded["position"]) != (0, position):
        _replay(logs[: index + 1], position, f"--stop-position={recorded['position']}")
    found = SERVER.checksums()["tables"]
    compare(recorded["tables"], found)
    _replay(logs[index:], recorded["position"])
    rows = counted(sum(int(count) for count, _ in found.values()), "row")
    result = f"the checksums match for {counted(len(found), 'table')} with {rows}" if found else "no table was compared"
    if newer := SERVER.tables_beyond(found):
        result += f"; NOT compared, for lack of checksums: {counted(len(newer), 'newer table')}, such as {newer[0]}"
    return result


def _export(what: str, drops: list[str]) -> None:
    database, _, table = what.partition(".")
    schemas = {name: rest for name, *rest in SERVER.select("schema_name, default_collation_name", "information_schema.schemata")}
    found = {name: kind for name, kind in SERVER.tables(database).items() if table in ("", name)}
    if database not in schemas or (table and not found):
        hint = f"The logs show: {'; '.join(drops)}" if drops else f"There are: {', '.join(SERVER.tables(database) or schemas)}"
        raise Failure(f"{what} does not exist at that time. {hint}")
    broken = SERVER.broken_views()
    views = [name for name, kind in found.items() if kind == "VIEW" and f"{database}.{name}" not in broken]
    tables = {name: kind for name, kind in found.items() if kind != "VIEW"}
    out = WORK / "out"
    out.mkdir()
    bare = ["--no-data", "--no-create-info"]
    parts = {
        "tables": [*DATA, "--skip-triggers", "--skip-add-drop-table", "--no-autocommit=0", "--", database, *tables]
        if tables
        else [],
        "routines": [] if table else [*bare, "--skip-triggers", "--routines", "--events", "--", database],
        "triggers": [*bare, "--", database, *tables] if tables else [],
        "views": ["--no-data", "--", database, *views] if views else [],
    }
    for name, options in parts.items():
        save(out / f"{name}.sql.gz", compressed(SERVER.dump(*options) if options else []))
    checksums = {name: value for name, value in SERVER.checksums(database)["tables"].items() if name in tables}
    rows = {name: int(SERVER.sql(f"SELECT COUNT(*) FROM {identifier(database, name)}")) for name in tables}
    facts = {"collation": schemas[database][0], "tables": tables, "views": views, "rows": rows}
    sizes = SERVER.select(
        "table_name, data_length + index_length", f"information_schema.tables WHERE table_schema = {text(database)}"
    )
    size = sum(length or 0 for name, length in sizes if name in tables)
    save_json(out / "facts.json", facts | {"size": size, "checksums": checksums, "drops": drops})


def main(request: Json) -> None:
    """systemd kills the server when this ends."""
    (chain,) = chains(BACKUP)
    position = read_json(chain.path / "dump.json")["position"]
    _start(chain)
    # Views need their definers. Grants on tables fail, since no table exists yet.
    with (chain.path / "users.sql").open("rb") as users:
        subprocess.run([*SERVER.client, "--force"], stdin=users, capture_output=True, check=False)
    SERVER.load(chain.path / "dump.sql.gz")
    if "what" not in request:
        print(_drill(chain, position))
        return
    stop = [f"--stop-datetime={moment(request['until']).removesuffix(' UTC')}"] if request["until"] else []
    _export(request["what"], _replay(chain.logs(), position, *stop))
