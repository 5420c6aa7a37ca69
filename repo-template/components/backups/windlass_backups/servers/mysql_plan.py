"""Reads dumps, grants and options of a stack's MariaDB or MySQL. `mysql` queries the server."""

import re
import zlib
from collections.abc import Iterable
from dataclasses import dataclass, field

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import identifier

from ..system import Json
from .engine import KEPT, Access

SYSTEM = ("mysql", "sys", "information_schema", "performance_schema")
# Options that decide how data files are written and which tables can exist.
INHERITED = re.compile(
    r"--(loose-)?(skip-)?(basedir|plugin-(dir|load|load-add|maturity)|lower-case-table-names|mysql-native-password"
    r"|character-set-(server|collations)|collation-server|(innodb-)?ft-(min|max|enable)-[a-z-]+|ngram-token-size"
    r"|innodb-(page-size|data-file-path|undo-tablespaces|default-row-format|file-per-table|read-only-compressed))"
)
NAME = rb"`((?:[^`]|``)+)`"
USE = re.compile(rb"USE " + NAME)
CREATE = re.compile(rb"CREATE TABLE " + NAME)
INSERT = re.compile(rb"INSERT INTO " + NAME + rb" (?:\((?:`[^`]*`|[^`)])*\) )?VALUES ?")
ZONE = re.compile(rb"/\*!50003 SET time_zone += '([A-Z][\w/+-]*)'")
# MariaDB dumps the values of virtual columns, also of those that depend on the clock or the session.
VOLATILE = re.compile(rb" +`.* GENERATED ALWAYS AS .*(\w\(\)|(timestamp|curtime|sysdate)\(\d\)).* VIRTUAL")


@dataclass
class Content:
    # The number of rows and their digest, by database and table.
    databases: dict[str, Json] = field(default_factory=dict)
    # Databases and tables whose rows differ at each reading, and have no digest.
    volatile: set[tuple[str, str]] = field(default_factory=set)
    # The named time zones of events.
    zones: set[str] = field(default_factory=set)


def _name(found: re.Match[bytes]) -> str:
    return found[1].decode().replace("``", "`")


def _count_rows(values: bytes) -> int:
    outside_strings = values.replace(b"\\\\", b"").replace(b"\\'", b"").split(b"'")[::2]
    return b"".join(outside_strings).count(b"),(") + 1


def summarise(dump: Iterable[bytes]) -> Content:
    """The digests depend neither on the order of the rows nor on how they are grouped into lines."""
    content, database, table = Content(), "", ""
    in_program = in_rows = False
    for line in dump:
        if line.startswith(b"DELIMITER "):
            in_program = line != b"DELIMITER ;\n"
        elif found := ZONE.match(line):
            content.zones |= {found[1].decode()} - {"SYSTEM"}
        elif in_program:
            continue
        elif (found := INSERT.match(line)) or in_rows:
            table = _name(found) if found else table
            in_rows = not line.endswith(b";\n")
            if values := line[found.end() if found else 0 :].rstrip(b",;\n"):
                totals = content.databases[database].setdefault(table, [0, 0])
                totals[0] += _count_rows(values)
                if (database, table) not in content.volatile:
                    totals[1] += sum(map(zlib.crc32, values[1:-1].split(b"),(")))
        elif line.startswith((b"INSERT ", b"REPLACE ")):
            raise Failure(f"the rows of {database}.{table} are dumped in an unknown format")
        elif found := USE.match(line):
            content.databases.setdefault(database := _name(found), {})
        elif found := CREATE.match(line):
            content.databases[database][table := _name(found)] = [0, 0]
        elif VOLATILE.match(line):
            content.volatile.add((database, table))
    return content


def is_user_database(name: str) -> bool:
    """The data folder has other folders too, which some versions list as databases."""
    return name not in (*SYSTEM, "lost+found") and not name.startswith((KEPT, "#"))


def access(grants: str, visible: list[str], folders: list[str]) -> Access:
    """A dump silently leaves out what its account cannot see. Each database has a folder, whose name is encoded."""
    if re.search(r"(?m)^GRANT (ALL PRIVILEGES|SELECT, .*\bSUPER\b.*\bTRIGGER\b.*) ON \*\.\* ", grants):
        return Access.FULL
    owned = [name for name in visible if f"GRANT ALL PRIVILEGES ON {identifier(name)}.* " in grants.replace("\\_", "_")]
    is_complete = "mysql" in folders and len(owned) == len(visible) == sum(map(is_user_database, folders))
    return Access.LIMITED if is_complete and owned else Access.DENIED


def inherited(options: Iterable[str]) -> list[str]:
    return [option for option in options if INHERITED.fullmatch(option.partition("=")[0].replace("_", "-"))]


def kept_names(prefix: str, databases: list[str]) -> dict[str, str]:
    """The index keeps them distinct when they are truncated."""
    return {name: f"{prefix}{index}_{name}"[:64].rstrip() for index, name in enumerate(databases)}
