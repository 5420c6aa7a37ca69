"""Decides which tables the errors of a dump or its logs have damaged, so that all others can still be restored."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum

from ..mariadb import SqlError, Table
from ..restore.targets import QUOTED, SYSTEM_DATABASES
from ..units import moment

NAME = rf'{QUOTED}|"(?:[^"]|"")+"|[\w$\x80-\uffff]+'
# Skips comments, the start of a comment that MariaDB executes, and strings.
TOKEN = re.compile(rf"/\*M?!\d*|/\*.*?\*/|(?:--\s|#)[^\n]*|'(?:[^'\\]|\\.)*'|({NAME})(?:\s*\.\s*({NAME}))?", re.DOTALL)
SECTION = re.compile(rf"-- (?:[\w ]+ structure|Dumping data) for (?:table |view )?({QUOTED})$")
TABLE_NOUNS = {"TABLE", "TABLES", "VIEW", "SEQUENCE"}
OTHER_NOUNS = {"DATABASE", "SCHEMA", "FUNCTION", "PROCEDURE", "PACKAGE", "EVENT", "TRIGGER"}
# Accounts are not dumped at the position of the data, and broken views not at all, so statements about them may fail.
HARMLESS_ERRORS = {1133, 1141, 1147, 1268, 1269, 1396, 1403, 1524, 1959, 1961, 1962, 4092}
HARMLESS_VERBS = {"GRANT", "REVOKE", "SET", "FLUSH", "ANALYZE", "OPTIMIZE", "INSTALL", "UNINSTALL"}
# The row is missing, or already there.
REPEATED_CHANGE = {1032, 1062}
UNKNOWN_TABLE = 1051


class Unreadable(Enum):
    ON_NODE = "the node could not read it"
    IN_SCRATCH = "it cannot be read after loading"

    def __str__(self) -> str:
        return self.value


@dataclass(frozen=True)
class Fault:
    cause: SqlError | Unreadable
    # None for a fault of the dump.
    time: int | None = None

    def __str__(self) -> str:
        if self.time is None:
            return f"is not usable in the dump ({self.cause})"
        return f"cannot be replayed past {moment(self.time)} ({self.cause})"


def _unquoted(name: str) -> str:
    return name[1:-1].replace(name[0] * 2, name[0]) if name[0] in '`"' else name


def in_dump(lines: Iterable[bytes], errors: Iterable[SqlError], database: str = "") -> Iterator[tuple[Table, SqlError]]:
    """Goes by mariadb-dump's comments, and reads no further than the last error."""
    numbered, number, name = enumerate(lines, 1), 0, ""
    for error in errors:
        while number < error.line:
            number, line = next(numbered, (error.line, b""))
            if line.startswith(b"USE `"):
                database, name = _unquoted(line[4:-2].decode(errors="replace")), ""
            elif line.startswith((b"-- ", b"DELIMITER ;;")):
                found = SECTION.match(line.decode(errors="replace"))
                name = _unquoted(found[1]) if found else ""
        yield Table(database, name), error


class Statement:
    """As much of a logged statement as tells which tables it is about."""

    def __init__(self, database: str, sql: str) -> None:
        tokens = [(first, second) for first, second in TOKEN.findall(sql) if first]
        tokens = [token for token in tokens if "".join(token).upper() not in ("IF", "NOT", "EXISTS", "TO", "AS", "NOWAIT")]
        words = ["" if second else first.upper() for first, second in tokens]
        start = words.index("FOR") + 1 if words[:2] == ["SET", "STATEMENT"] and "FOR" in words else 0
        self.words = words[start:]
        self.names = [Table(*map(_unquoted, pair)) if pair[1] else Table(database, _unquoted(pair[0])) for pair in tokens[start:]]
        self.verb = self.words[0] if self.words else ""
        nouns = (word for word in self.words if word in {*TABLE_NOUNS, *OTHER_NOUNS, "INDEX", "USER", "ROLE"})
        self.noun = next(nouns, "") if self.verb in ("CREATE", "ALTER", "DROP", "RENAME") else ""

    def after(self, word: str) -> list[Table]:
        return self.names[self.words.index(word) + 1 :] if word in self.words else []

    def moves(self) -> list[tuple[Table, Table]]:
        if self.noun not in TABLE_NOUNS:
            return []
        names = self.after(self.noun)
        if self.verb == "RENAME":
            if "WAIT" in self.words[3:4] and names[2:] and names[2].name.isdigit():
                del names[1:3]
            return list(zip(names[::2], names[1::2], strict=False))
        pairs = zip(self.words, self.words[1:], self.names[1:], strict=False)
        return [(names[0], new) for word, what, new in pairs if word == "RENAME" and what not in ("COLUMN", "INDEX", "KEY")]

    def subjects(self) -> list[Table]:
        """A table without a name stands for the rest of a database, such as its routines."""
        if self.verb in HARMLESS_VERBS or self.noun in ("USER", "ROLE"):
            return []
        if not self.noun:
            return self.after("TABLE") or self.names[1:]
        names = self.after("ON" if self.noun == "INDEX" else self.noun)
        if self.noun in OTHER_NOUNS:
            return [Table(name.name if self.noun in ("DATABASE", "SCHEMA") else name.database, "") for name in names[:1]]
        if self.verb in ("DROP", "RENAME") and self.noun != "INDEX":
            return names
        # A partition can be exchanged with a second table.
        partners = [name for word, name in zip(self.words, self.names[1:], strict=False) if word == "TABLE"][1:]
        return [*names[:1], *partners, *(new for _, new in self.moves())]


@dataclass
class Damage:
    # The first fault of each table.
    faults: dict[Table, Fault] = field(default_factory=dict)
    # Tables that were dumped with neither a snapshot nor a lock, and those of them that were written meanwhile.
    unlocked: set[Table] = field(default_factory=set)
    imprecise: set[Table] = field(default_factory=set)
    dump_end: int = 0

    def add(self, table: Table, fault: Fault) -> None:
        if table.database not in SYSTEM_DATABASES:
            self.faults.setdefault(table, fault)

    def rows(self, table: Table, time: int, error: SqlError | None) -> None:
        if table in self.unlocked and time <= self.dump_end:
            self.imprecise.add(table)
        if error and not (table in self.imprecise and error.code in REPEATED_CHANGE):
            self.add(table, Fault(error, time))

    def statement(self, statement: Statement, time: int, error: SqlError | None) -> None:
        """A fault follows its table to a new name, and ends when the table is dropped."""
        subjects = statement.subjects()
        dropped = statement.words[1] if statement.verb == "DROP" else ""
        if dropped in ("DATABASE", "SCHEMA") and not error:
            self.faults = {table: fault for table, fault in self.faults.items() if Table(table.database, "") not in subjects}
        elif dropped == "TABLE" and (not error or error.code == UNKNOWN_TABLE):
            self.faults = {table: fault for table, fault in self.faults.items() if table not in subjects}
        elif dropped == "EVENT":
            # An event whose time has passed is not even loaded.
            return
        elif error and error.code not in HARMLESS_ERRORS:
            for table in subjects:
                self.add(table, Fault(error, time))
        elif moves := statement.moves():
            for old, new in moves:
                if old in self.faults:
                    self.add(new, self.faults.pop(old))
                if old in self.imprecise:
                    self.imprecise = self.imprecise - {old} | {new}
        elif statement.noun == "TABLE" and (inherited := [self.faults[table] for table in subjects if table in self.faults]):
            for table in subjects:
                self.add(table, inherited[0])
