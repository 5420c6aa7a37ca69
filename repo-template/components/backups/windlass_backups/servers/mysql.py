"""Dumps and restores the MariaDB or MySQL of a stack. A restore is verified by dumping it again."""

import gzip
import json
import shlex
import subprocess
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from windlass_lib.errors import Failure, last_line
from windlass_lib.process import attempt_bytes, run
from windlass_lib.sql.mariadb import identifier, text

from ..copies.mariadb import MariaDbCopies
from ..copies.mariadb_plan import Rename
from ..mariadb import compressed
from ..system import Json, chunks, output, process, read_json, save, save_json, settings
from . import mysql_plan as plan
from .engine import KEPT, WITHOUT_COPIES, Access, Engine, Setup, compare, retried, undoing, yielding

# Exists only while the scratch container runs the server.
ACCOUNT = "windlass_backups"
SERVER = "server=$(command -v mariadbd || command -v mysqld)"
CONNECT = """
export MYSQL_PWD="$password"
client=$(command -v mariadb || echo mysql) dump=$(command -v mariadb-dump || echo mysqldump)
set -- $WINDLASS_OPTIONS --host=localhost --protocol=socket --user="$user" --default-character-set=utf8mb4 \
    --max-allowed-packet=1G "$@"
"""
# In binary mode it runs no shell command that a dump may hold.
CLIENT = 'exec "$client" "$@" --binary-mode --local-infile=0 --comments --raw --unbuffered -NB'
DUMP = (
    'exec "$dump" "$@" --hex-blob --no-tablespaces --skip-add-locks'
    " --loose-dump-history --loose-set-gtid-purged=OFF --loose-column-statistics=0"
)
SESSION = (
    "SET sql_mode = '', foreign_key_checks = 0, lock_wait_timeout = 60"
    " /*!80017 , print_identified_with_as_hex = 1, information_schema_stats_expiry = 0 */"
)
# A table that exists may be one that the server would no longer create.
LOAD_SESSION = b"SET innodb_strict_mode = 0 /*M! , max_statement_time = 0 */ /*!80400 , restrict_fk_on_non_standard_key = 0 */;\n"
# A copy's events are disabled, so the live ones keep running.
COPY_GLOBALS = {"max_allowed_packet": str(1 << 30), "log_bin_trust_function_creators": "1"}
LOAD_GLOBALS = COPY_GLOBALS | {"event_scheduler": "OFF"}
ZONE_SQL = 'exec "$(command -v mariadb-tzinfo-to-sql || echo mysql_tzinfo_to_sql)" "/usr/share/zoneinfo/$1" "$1"'
LIST_FOLDERS = 'cd "$1" || exit 0; for folder in */; do echo "${folder%/}"; done'
COUNT_WAITING = "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'Waiting for table metadata lock'"
COUNT_DELAYED = "SELECT COUNT(*) FROM information_schema.processlist WHERE state LIKE 'Waiting for table % lock' AND time >= 3"
# Only locks make MyISAM tables consistent with others. They delay all writes, so they are for small databases.
LARGEST_LOCKED = 64 << 20


class Mysql(Engine):
    LOGINS = (
        "user=$(setting MARIADB_ROOT_USER MYSQL_ROOT_USER || echo root)"
        " password=$(setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD)",
        "user=root password=",
        "user=$(setting MARIADB_USER MYSQL_USER || echo root) password=$(setting MARIADB_PASSWORD MYSQL_PASSWORD)",
    )
    # Without its binary log, a copy starts only if unfinished commits are rolled back. MariaDB 11 exits after doing that.
    START = f"""
set -e
cd /scratch
{SERVER}
set -- --no-defaults "$@" --datadir="$PWD/data" --tmpdir="$PWD" --skip-log-bin \
    --innodb-buffer-pool-size=48M --key-buffer-size=8M --loose-aria-pagecache-buffer-size=8M
if [ -n "$WINDLASS_IS_EMPTY" ]; then
    set -- "$@" --innodb-flush-log-at-trx-commit=0
    case $("$server" --no-defaults --version) in
    *MariaDB*) "$(command -v mariadb-install-db || echo mysql_install_db)" "$@" --rpm --skip-test-db ;;
    *) "$server" "$@" --initialize-insecure ;;
    esac
fi
[ -d data/mysql ] || {{ echo "the volume does not have the data folder" >&2; exit 1; }}
echo "Aa1-$(cat /proc/sys/kernel/random/uuid)" >password
echo "SET sql_log_bin = 0;
DROP USER IF EXISTS {ACCOUNT}@localhost;
CREATE USER {ACCOUNT}@localhost IDENTIFIED BY '$(cat password)';
GRANT ALL ON *.* TO {ACCOUNT}@localhost WITH GRANT OPTION;" >init.sql
set -- "$server" "$@" --user=root --init-file="$PWD/init.sql" --socket="$PWD/socket" --pid-file="$PWD/pid" --skip-networking \
    --loose-mysqlx=OFF --loose-skip-slave-start --performance-schema=OFF --event-scheduler=OFF --myisam-recover-options=FORCE
{{
    "$@" || "$@" --tc-heuristic-recover=ROLLBACK || "$@" || true
    : >ended
}} </dev/null >log 2>&1 &
until grep -qs 'ready for connections' log; do
    [ ! -e ended ] || {{ grep -m 1 ERROR log >&2; exit 1; }}
    sleep 0.2
done
"""

    def _command(self, program: str, *options: str) -> list[str]:
        return self.container.shell(self.login + CONNECT + program, *options)

    def _try(self, *statements: str) -> "subprocess.CompletedProcess[bytes]":
        """Goes on after errors."""
        script = ";\n".join([SESSION, *statements, ""]).encode()
        return attempt_bytes(*self._command(CLIENT, "--force"), given=script)

    def sql(self, *statements: str) -> str:
        return run(*self._command(CLIENT), given=";\n".join([SESSION, *statements, ""]).encode())

    def _select(self, columns: str, source: str) -> list[Any]:
        return [tuple(json.loads(row)) for row in self.sql(f"SELECT JSON_ARRAY({columns}) FROM {source}").split("\n") if row]

    def _tables(self, databases: Iterable[str], where: str = "tables WHERE table_type != 'VIEW'") -> list[tuple[str, str]]:
        names = {*databases}
        found = self._select("table_schema, table_name", f"information_schema.{where} AND table_schema NOT IN {plan.SYSTEM}")
        return [table for table in found if table[0] in names]

    def _views(self, databases: list[str]) -> list[tuple[str, str]]:
        return self._tables(databases, "views WHERE TRUE")

    def _broken_views(self, databases: list[str]) -> list[tuple[str, str]]:
        """Those whose tables are gone. One of them would fail the whole dump."""
        return sorted({*self._views(databases)} - {*self._tables(databases, "columns WHERE ordinal_position = 1")})

    def _unreadable(self, tables: list[tuple[str, str]]) -> list[tuple[str, str]]:
        probes = (f"SELECT {index} + COUNT(*) FROM {identifier(*table)} WHERE FALSE" for index, table in enumerate(tables))
        answered = {*self._try(*probes).stdout.decode().splitlines()}
        return [table for index, table in enumerate(tables) if str(index) not in answered]

    def _names(self) -> list[str]:
        return sorted(
            name for (name,) in self._select("schema_name", "information_schema.schemata") if plan.is_user_database(name)
        )

    def access(self) -> Access:
        done = self._try("SELECT @@datadir", "SHOW GRANTS")
        if done.returncode > 1:
            raise Failure(f"the client failed: {last_line(done.stdout + done.stderr)}")
        if done.returncode:
            # Errors from 1000 are the server's.
            return Access.DENIED if b"ERROR 1" in done.stderr else Access.DOWN
        data, _, grants = done.stdout.decode(errors="replace").partition("\n")
        return plan.access(grants, self._names(), run(*self.container.shell(LIST_FOLDERS, data)).splitlines())

    def setup(self, access: Access) -> Setup:
        given = next((words for words in self.container.command_lines() if words[0].endswith(("mariadbd", "mysqld"))), [])
        files = [word for word in given if word.startswith(("--defaults-", "--no-defaults"))]
        configured = run(*self.container.shell(f'{SERVER}; exec "$server" "$@" --print-defaults', *files)).split()
        login = [f"MARIADB_ROOT_USER={ACCOUNT}", "MARIADB_ROOT_PASSWORD=", "MARIADB_ROOT_PASSWORD_FILE=/scratch/password"]
        return Setup([*login, "WINDLASS_OPTIONS=--no-defaults --socket=/scratch/socket"], plan.inherited([*configured, *given]))

    def stop(self) -> None:
        self.sql("SET sql_log_bin = 0", f"DROP USER {ACCOUNT}@localhost")
        run(*self.container.shell('cd /scratch && kill "$(cat pid)" && until [ -e ended ]; do sleep 0.2; done'))

    def databases(self) -> dict[str, int]:
        source = "information_schema.tables GROUP BY table_schema"
        sizes = dict(self._select("table_schema, SUM(data_length + index_length)", source))
        copies = self.copies().sources()
        return {name: int(sizes.get(name) or 0) for name in self._names() if name not in copies}

    def copies(self) -> MariaDbCopies:
        def dump(database: str, table: str) -> Iterator[bytes]:
            program = f"{DUMP} -- {shlex.join([database, table])}"
            return output(*self._command(program, "--single-transaction", "--skip-add-drop-table"))

        def load(script: Iterable[bytes]) -> None:
            with self._loading(COPY_GLOBALS):
                self._load(script)

        return MariaDbCopies(self.sql, dump, load)

    def rows(self, database: str) -> list[int]:
        counts = self.sql(*(f"SELECT COUNT(*) FROM {identifier(*table)}" for table in self._tables([database])))
        return [*map(int, counts.split())]

    def _dump_command(self, databases: list[str], skipped: list[tuple[str, str]], *options: str, first: str = "") -> list[str]:
        ignored = [f"--ignore-table={database}.{view}" for database, view in skipped]
        program = f"{first}{DUMP} --databases -- {shlex.join(databases)}"
        return self._command(program, "--skip-lock-tables", *options, *ignored)

    def _dump_data(self, path: Path, sizes: dict[str, int], attempt: int) -> tuple[float, list[str]]:
        """Returns its time, and warnings."""
        names, started = [*sizes], list[str]()
        broken, unversioned = self._broken_views(names), self._tables(names, "tables WHERE engine != 'InnoDB'")
        locks = bool(unversioned) and not attempt and sum(sizes.values()) < LARGEST_LOCKED
        options = ("--lock-tables" if locks else "--single-transaction", "--routines", "--events")

        def interrupt() -> None:
            if started:
                run(*self.container.shell('kill "$1"', started.pop()))

        with (
            yielding(attempt, self._command(CLIENT), COUNT_DELAYED if locks else COUNT_WAITING, interrupt),
            process(*self._dump_command(names, broken, *options, first="echo $$; "), name="the dump program") as (given, printed),
        ):
            given.close()
            started.append(printed.readline().decode().strip())
            taken = time.time()
            save(path, compressed(chunks(printed)), settings()["reserve"])
        warnings = _about("broken views are left out", broken)
        return taken, warnings + _about("not InnoDB, and so each dumped at a moment of its own", [] if locks else unversioned)

    def _account_names(self) -> list[str]:
        """MariaDB's roles have no host."""
        found = self._select("CONVERT(user USING utf8mb4), CONVERT(host USING utf8mb4)", f"mysql.user WHERE user != '{ACCOUNT}'")
        return [f"{text(user)}@{text(host)}" if host else text(user) for user, host in found]

    def _accounts(self, access: Access) -> dict[str, list[str]]:
        """For each, the statement that creates it, and its grants."""
        if access is Access.LIMITED:
            # The image creates it. Elsewhere it is only needed as the definer of views.
            current, *grants = self.sql("SELECT CURRENT_USER()", "SHOW GRANTS").split("\n")
            name = "@".join(map(text, current.rsplit("@", 1)))
            return {name: [f"CREATE USER {name} ACCOUNT LOCK", *grants]}
        accounts = {}
        for name in self._account_names():
            create = f"SHOW CREATE USER {name}" if "'@'" in name else f"SELECT {text(f'CREATE ROLE {name}')}"
            # The server ignores accounts with host names if it does not resolve them.
            if statements := self._try(create, f"SHOW GRANTS FOR {name}").stdout.decode(errors="replace").splitlines():
                accounts[name] = [statement for statement in statements if not statement.startswith("GRANT PROXY")]
        return accounts

    def dump(self, folder: Path, access: Access) -> Json:
        sizes, path = self.databases(), folder / "data.sql.gz"
        save_json(folder / "accounts.json", self._accounts(access))
        save(path, compressed([]))
        taken, warnings = retried(partial(self._dump_data, path, sizes)) if sizes else (time.time(), [])
        with gzip.open(path) as lines:
            content = plan.summarise(lines)
        warnings += _about(WITHOUT_COPIES, [(name,) for name in self.copies().sources()])
        return {
            "time": taken,
            "size": sum(sizes.values()),
            "databases": [{"name": name, "tables": content.databases[name]} for name in sizes],
            "version": self.sql("SELECT @@version"),
            "zones": sorted(content.zones),
            "warnings": warnings + _about("compared only by their number of rows", sorted(content.volatile)),
        }

    @contextmanager
    def _loading(self, wanted: dict[str, str] = LOAD_GLOBALS) -> Iterator[None]:
        """Hexadecimal doubles each BLOB, and events would change the rows before they are compared."""
        values = self.sql(*(f"SELECT @@global.{name}" for name in wanted)).split()
        before = {name: value for name, value in zip(wanted, values, strict=True) if value != "DISABLED"}
        self.sql(*(f"SET GLOBAL {name} = {wanted[name]}" for name in before))
        try:
            yield
        finally:
            # A server that has died meanwhile forgets them anyway.
            self._try(*(f"SET GLOBAL {name} = {value}" for name, value in before.items()))

    def _load(self, script: Iterable[bytes]) -> None:
        with process(*self._command(f"{CLIENT} >/dev/null"), name="loading the dump") as (given, _):
            given.write(LOAD_SESSION)
            given.writelines(script)

    def _set_aside(self, databases: list[str], prefix: str, undo: ExitStack) -> None:
        """A database cannot be renamed, and only tables without triggers can move to another."""
        kept, tables, broken = plan.kept_names(prefix, databases), self._tables(databases), self._broken_views(databases)
        moves = [(identifier(database, table), identifier(kept[database], table)) for database, table in tables]
        definitions = partial(self._dump_command, databases, broken + self._unreadable(tables), "--no-data")
        schema = [*output(*definitions("--skip-triggers", "--routines", "--events"))]
        triggers = [*output(*definitions("--no-create-info", "--add-drop-trigger"))]

        def rename(pairs: list[tuple[str, str]]) -> list[str]:
            return ["RENAME TABLE " + ", ".join(f"{old} TO {new}" for old, new in pairs)] if pairs else []

        def bring_back() -> None:
            self._load(schema)
            self.sql(*(f"DROP TABLE IF EXISTS {live}" for live, _ in moves), *rename([(aside, live) for live, aside in moves]))
            self.sql(*(f"DROP DATABASE {identifier(name)}" for name in kept.values()))

        self.sql(*(f"CREATE DATABASE {identifier(name)}" for name in kept.values()))
        # Views, routines, triggers and events are kept as text.
        record = identifier(kept[databases[0]], "windlass_definitions")
        self.sql(
            f"CREATE TABLE {record} (id int PRIMARY KEY, script longblob)",
            f"INSERT INTO {record} VALUES (1, x'{b''.join(schema + triggers).hex()}')",
        )
        undo.callback(self._load, triggers)
        found = self._select("trigger_schema, trigger_name", "information_schema.triggers")
        self.sql(*(f"DROP TRIGGER {identifier(*trigger)}" for trigger in found if trigger[0] in kept), *rename(moves))
        undo.callback(bring_back)

    def _verify(self, facts: Json, databases: list[str]) -> None:
        command = self._dump_command(databases, self._views(databases), "--skip-triggers")
        with process(*command, name="the dump program") as (given, printed):
            given.close()
            found = plan.summarise(printed).databases
        # Another version may print the same values differently, so only the number of rows is comparable.
        compared = slice(None if facts["version"] == self.sql("SELECT @@version") else 1)
        for database in facts["databases"]:
            sides = (database["tables"], found[database["name"]])
            compare(database["name"], *({table: totals[compared] for table, totals in side.items()} for side in sides))

    def replace(self, dump: Path, prefix: str) -> list[str]:
        facts, existing = read_json(dump / "dump.json"), self._account_names()
        names = [database["name"] for database in facts["databases"]]
        # Existing accounts keep their passwords, which may be newer.
        missing = {name: statements for name, statements in read_json(dump / "accounts.json").items() if name not in existing}
        accounts = [statement for statements in missing.values() for statement in statements]
        for zone in facts["zones"]:
            if self.sql(f"SELECT CONVERT_TZ(NOW(), '+00:00', {text(zone)})") == "NULL":
                self._load([b"USE mysql;\n", *output(*self.container.shell(ZONE_SQL, zone))])
        drop = [f"DROP DATABASE IF EXISTS {identifier(name)}" for name in names]
        with self._loading(), undoing(prefix) as undo, gzip.open(dump / "data.sql.gz") as script:
            # Twice, because views need their definers, and grants need their tables and roles.
            self._try(*accounts)
            if replaced := [name for name in self._names() if name in names]:
                self._set_aside(replaced, prefix, undo)
            undo.callback(self.sql, *drop)
            self.sql(*drop)
            self._load(chunks(script))
            self._try(*accounts)
            if names:
                self._verify(facts, names)
        return _about("accounts that cannot be created", [(name,) for name in sorted(missing.keys() - self._account_names())])

    def load_copy(self, dump: Path, source: str, name: str, prefix: str) -> None:
        facts, copies = read_json(dump / "dump.json"), self.copies()
        tables = next(database["tables"] for database in facts["databases"] if database["name"] == source)
        rename, drop = Rename(source, name, tables), f"DROP DATABASE IF EXISTS {identifier(name)}"
        with self._loading(COPY_GLOBALS), undoing(prefix) as undo:
            if name in self._names():
                self._set_aside([name], prefix, undo)
            undo.callback(self.sql, drop)
            self.sql(drop)
            with gzip.open(dump / "data.sql.gz") as lines:
                self._load([next(piece for piece in rename.apply(lines) if piece.startswith(b"CREATE DATABASE "))])
            # First, so that no dump takes the unfinished copy for an application's data.
            copies.mark(name, source)
            with gzip.open(dump / "data.sql.gz") as lines:
                self._load(rename.apply(lines))
            self._verify(facts | {"databases": [{"name": name, "tables": tables}]}, [name])

    def rehearse(self, dump: Path) -> list[str]:
        warnings = super().rehearse(dump)
        if names := self._names():
            with self._loading():
                self._set_aside(names, KEPT, ExitStack())
        return warnings


def _about(warning: str, names: Sequence[tuple[str, ...]]) -> list[str]:
    return [f"{warning}: {', '.join(map('.'.join, names[:5]))}" + ", ..." * (len(names) > 5)] if names else []
