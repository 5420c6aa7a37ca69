"""Dumps, binary logs and checksums on a member of Galera."""

import gzip
import shutil
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from windlass_lib import locks
from windlass_lib.errors import Failure, NotHere, printable
from windlass_lib.process import run
from windlass_lib.sql.mariadb import text

from .. import space, space_plan, spool
from ..copies import marks as copy_marks
from ..errors import EXPECTED
from ..files import usage
from ..mariadb import GALERA, USER_DATA, Table, compressed
from ..retry import patiently
from ..system import SPOOL, Json, chunks, lock, output, publish, read_json, save, save_json, settings, workspace
from ..units import moment, stamp
from . import marks as galera_marks, snapshot as galera_snapshot
from .binlog import DECODER
from .chains import DEFAULTS, RULES, Chain, chains, log_number, marks_file
from .checksums import INNODB, WITHOUT_SNAPSHOT

FOLDER = SPOOL / "galera"
# Checksums read every row. If that takes longer, it would delay the logs.
QUICK_SECONDS = 30


class Gap(Failure):
    """The chain cannot be continued."""


def _server_run() -> str:
    """Changes at each start. A state transfer or a crash changes data without logging it, and both involve a start."""
    return run("systemctl", "show", "--property=InvocationID", "--value", "mariadb")


def _require_running() -> None:
    if run("systemctl", "show", "--property=ActiveState", "--value", "mariadb") != "active":
        raise NotHere("MariaDB is not running; it is dumped when it starts")


def unless_stopped(step: Callable[[], None]) -> None:
    """A stopped server has an alert of its own. Timers also fire at boot, before it is up."""
    _require_running()
    try:
        step()
    except Failure as error:
        _require_running()
        if run("mariadb", "-NBe", "SHOW GLOBAL STATUS LIKE 'wsrep_cluster_status'").endswith("non-Primary"):
            raise NotHere("this member of Galera has no quorum") from error
        raise


def _log_path(number: int) -> Path:
    base, is_complete = GALERA.select("@@log_bin_basename, @@log_bin AND @@log_slave_updates", "DUAL")[0]
    if not is_complete:
        raise Failure("MariaDB runs without log_bin or log_slave_updates")
    return Path(f"{base}.{number:06}")


def _identity(log: Path) -> str:
    """With its time of creation, because numbers are used again after RESET MASTER or a state transfer."""
    try:
        with log.open("rb") as file:
            return f"{log.name} {log.stat().st_ino} {file.read(8).hex()}"
    except FileNotFoundError:
        raise Gap(f"{log.name} was deleted before it was copied") from None


def _copy_next(chain: Chain) -> None:
    number = chain.next_number()
    log = _log_path(number)
    identity = _identity(log)
    if chain.has_gap() or identity not in read_json(chain.path / ".next")["logs"]:
        raise Gap(f"{log.name} does not continue the copied logs")
    try:
        # Without the rows, which it would collect in memory for each statement.
        for _ in output(*DECODER, "--base64-output=decode-rows", log):
            pass
    except Failure as error:
        raise Gap(f"{log.name} is damaged: {error}") from error
    save_json(chain.path / ".next", {"logs": [identity, _identity(log.with_suffix(f".{number + 1:06}"))]})
    with log.open("rb") as file:
        name = f"log-{number:06}-{stamp(log.stat().st_mtime)}.gz"
        # Without the marks the drill only skips a comparison, but the log itself is needed.
        with suppress(*EXPECTED):
            if marks := galera_marks.find(log):
                save_json(marks_file(chain.path / name), marks)
        save(chain.path / name, compressed(chunks(file)), settings()["reserve"])


def _count_unreplicated(chain: Chain) -> None:
    """Lets a restore from another member's backup name the rows that it lacks. These engines know their counts."""
    source = f"information_schema.tables WHERE {USER_DATA} AND {WITHOUT_SNAPSHOT}"
    with suppress(Failure):
        if found := GALERA.select("table_schema, table_name, IFNULL(table_rows, 0)", source):
            tables = {str(Table(database, name)): [rows] for database, name, rows in found}
            save_json(chain.path / f"rows-{chain.next_number() - 1:06}-{stamp(time.time())}.json", {"other_tables": tables})


def _extend() -> bool:
    """Closes the active log and copies it. Returns false if the running server has no chain yet."""
    with lock("logs"):
        if not (found := chains(FOLDER)):
            return False
        chain = found[-1]
        if read_json(chain.path / "dump.json")["run"] != _server_run():
            # The log that was active at the stop still belongs to the chain; no later one does.
            with suppress(Failure, FileExistsError):
                (chain.path / ".closed").touch(exist_ok=False)
                _copy_next(chain)
            return False
        # The query waits until this member has applied what the others have committed.
        status = GALERA.sql("SELECT 1 FROM mysql.db LIMIT 0", "FLUSH LOCAL BINARY LOGS", "SHOW MASTER STATUS")
        _copy_next(chain)
        while chain.next_number() < log_number(status.split("\t")[0]):
            _copy_next(chain)
        if len(settings()["galera"]) > 1:
            _count_unreplicated(chain)
        return True


def data_size(dump: Path) -> int:
    """Without copies and the databases of restores, whose deletion is no loss. They are dumped, because logs may use them."""
    sizes, section, mark, copies = Counter[bytes](), b"", b"", set()
    with gzip.open(dump) as lines:
        for line in lines:
            if line.startswith(b"USE `"):
                section = line
                mark = f"    COMMENT '{copy_marks.prefix(line[5:-3].decode(errors='replace'))}".encode()
            elif section and line.startswith(mark):
                copies.add(section)
            sizes[section] += len(line)
    work = (b"USE `windlass_replaced_", b"USE `windlass_restore_")
    return sum(size for section, size in sizes.items() if section not in copies and not section.startswith(work))


def _settings() -> Json:
    source = f"information_schema.global_variables WHERE variable_name IN ({', '.join(map(text, [*DEFAULTS, *RULES]))})"
    return dict(GALERA.select("LOWER(variable_name), variable_value", source))


def _record_checksums(folder: Path) -> None:
    if len(settings()["galera"]) > 1:
        # The drill reports a comparison that it had to skip.
        with suppress(Failure):
            galera_marks.write(GALERA)
    began = time.time()
    found: Json = galera_snapshot.checksums(GALERA) | {"seconds": time.time() - began, "settings": _settings()}
    save_json(folder / f"checksums-{log_number(found['log']):06}-{stamp(began)}.json", found)


def _record_new_tables() -> bool:
    """Returns whether it recorded checksums. If it cannot, the drill names the tables that it did not compare."""
    with suppress(BlockingIOError, Failure), lock("dump", locks.EXCLUSIVE | locks.AT_ONCE):
        chain = chains(FOLDER)[-1]
        last = read_json(path) if (path := chain.checksums()) else {}
        if last.get("seconds", QUICK_SECONDS) >= QUICK_SECONDS:
            return False
        if {*map(str, GALERA.find("tables", INNODB))} - {*last["tables"], *last.get("unreadable", [])}:
            _record_checksums(chain.path)
            return True
    return False


def _expire() -> None:
    # Another run may be deleting one.
    with suppress(FileNotFoundError):
        spool.expire([chain.path for chain in chains(FOLDER)[:-1] if chain.end() < time.time() - settings()["keep"]])


def _dump() -> None:
    _expire()
    # The last dump and the logs since then have all that the next one will.
    expected = sum(usage.of_folder(chain.path) for chain in chains(FOLDER)[-1:])
    with workspace(FOLDER / ".new") as folder, space.limited(folder, expected, folder):
        facts: Json = {"run": _server_run(), "lower_case": GALERA.sql("SELECT @@lower_case_table_names")}
        facts["cluster"] = GALERA.sql("SHOW STATUS LIKE 'wsrep_cluster_state_uuid'").split()[-1]
        facts |= {"settings": _settings(), "zone": str(Path("/etc/localtime").resolve()).partition("/zoneinfo/")[2] or "UTC"}
        facts |= galera_snapshot.dump(GALERA, folder / "dump.sql.gz", settings()["reserve"])
        # Rounded up: the dump must hold nothing that is later than its name says.
        start, first = int(facts.pop("time")) + 1, facts.pop("first")
        save(folder / "zones.sql.gz", compressed(GALERA.dump("--system=timezones")))
        save(folder / "users.sql", GALERA.dump("--system=users", "--insert-ignore"))
        save_json(folder / "dump.json", {**facts, "size": data_size(folder / "dump.sql.gz")})
        save_json(folder / ".next", {"logs": [_identity(_log_path(first))]})
        _record_checksums(folder)
        time.sleep(max(start - time.time(), 0))
        # So that the old chain reaches the new one.
        with suppress(Gap):
            _extend()
        publish(folder, f"{stamp(start)}-{first:06}")
    _extend()
    print(f"dumped as of {moment(start)}")
    for names in facts["unreadable"]:
        print(printable(f"NOT dumped, because MariaDB cannot read it: {Table(*names)}"))


def dump() -> None:
    with lock("dump"):
        patiently(_dump)


def _copy_logs() -> None:
    try:
        if _extend():
            return
    except Gap as gap:
        dump()
        raise Failure(f"the binary logs have a gap: {gap}. A new dump was made") from gap
    with lock("dump"):
        # Another run may have dumped while this one waited.
        patiently(lambda: None if _extend() else _dump())


def _purge_copied() -> None:
    """MariaDB would keep them for days, uncompressed. Logs with another name are the owner's."""
    if not (disk := space.disk_of(FOLDER)):
        return
    # A dump in progress begins in a log that the last chain has already.
    with suppress(BlockingIOError), lock("dump", locks.EXCLUSIVE | locks.AT_ONCE), lock("logs"):
        uncopied = _log_path(chains(FOLDER)[-1].next_number())
        used = sum(log.stat().st_size for log in uncopied.parent.glob("mariadb-bin.[0-9]*"))
        # The other half is for the writes until the next run.
        if uncopied.stem == "mariadb-bin" and used > disk.limit * space_plan.BINLOG_SHARE / 2:
            GALERA.sql(f"PURGE BINARY LOGS TO {text(uncopied.name)}")


def logs() -> None:
    _expire()
    with space.limited(FOLDER, 0):
        _copy_logs()
        if _record_new_tables():
            _copy_logs()
    _purge_copied()
    space.settle(FOLDER)


def checksums() -> None:
    _copy_logs()
    with lock("dump"):
        patiently(lambda: _record_checksums(chains(FOLDER)[-1].path))
    _copy_logs()


def origin() -> str:
    if not (found := chains(FOLDER)):
        raise NotHere("there is no dump yet; run `windlass backup now`")
    return str(read_json(found[-1].path / "dump.json")["cluster"])


def room() -> int:
    """The bytes that a restore may use on this member."""
    return shutil.disk_usage(GALERA.sql("SELECT @@datadir")).free - int(settings()["reserve"])
