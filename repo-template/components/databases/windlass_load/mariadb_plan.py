"""Fits the statements of a dump from MariaDB or MySQL to Galera. Rows are never rewritten. No I/O."""

import re
from collections.abc import Iterable, Iterator

from windlass_lib.errors import Failure

from .load_plan import Sections
from .statements import Statement

SYSTEM = ("mysql", "sys", "performance_schema", "information_schema", "windlass")
QUOTED = rb"""(?:`[^`]*`)+|'[^'\\]*(?:\\.[^'\\]*)*'|"[^"\\]*(?:\\.[^"\\]*)*\""""
NAME = rb"(?:%b|[\w$%%-]+)" % QUOTED
VERSION_MARKS = re.compile(rb"/\*M?!\d*|\*/")
# Galera limits a transaction's size, and replicates no table lock. Without unique checks InnoDB would take its bulk path.
LEFT_OUT = re.compile(
    rb"(CREATE( OR REPLACE)?|ALTER|DROP) (DATABASE|SCHEMA|USER|ROLE)\b|(GRANT|FLUSH|CHANGE|START|STOP|COMMIT|(UN)?LOCK)\b"
    rb"|BEGIN$|$|ALTER TABLE .* (DIS|EN)ABLE KEYS$|SET (@@)?GLOBAL\b"
    rb"|SET (@\w+ ?= ?@@\w+, )?(@@)?(SESSION\.)?(SQL_LOG_BIN|AUTOCOMMIT|UNIQUE_CHECKS) ?= ?[@\w]+$"
)
# With --skip-comments a dump ends by restoring these settings, and so does phpMyAdmin's.
LAST = re.compile(rb"-- DUMP COMPLETED|SET (SQL_NOTES|NOTE_VERBOSITY|COLLATION_CONNECTION) ?= ?@OLD_")
DEFINER = rb"\bDEFINER\s*=\s*%b(?:@%b)?" % (NAME, NAME)
# MySQL 8's collations, and their closest relatives.
COLLATIONS = {
    rb"\butf8mb4_0900_bin\b": b"utf8mb4_nopad_bin",
    rb"\butf8mb4_0900_": b"utf8mb4_uca1400_nopad_",
}
# Galera replicates only InnoDB.
TABLE_OPTIONS = {
    rb"\bENGINE\s*=\s*(?:MyISAM|Aria|MEMORY|ARCHIVE|CSV)\b": b"ENGINE=InnoDB",
    rb"\b(?:ROW_FORMAT=(?:FIXED|PAGE)|PAGE_CHECKSUM=\d|TRANSACTIONAL=\d)": b"",
    # A default names its sequence with the database.
    rb"(?<=\bnextval\()`[^`]*`\.": b"",
}
# The other members ignore a session's setting, and would lack a table with wide rows.
NOT_STRICT = b"SET STATEMENT innodb_strict_mode = 0 FOR "
EVENT = re.compile(rb"CREATE (DEFINER ?= ?\S+ )?EVENT ")


def rewritten(text: bytes, rules: dict[bytes, bytes]) -> bytes:
    """Only outside of quotes."""
    replacements = list(rules.values())
    pattern = re.compile(b"|".join([*(b"(%b)" % rule for rule in rules), QUOTED]), re.IGNORECASE | re.DOTALL)
    return pattern.sub(lambda found: replacements[found.lastindex - 1] if found.lastindex else found[0], text)


def without_definer(text: bytes) -> bytes:
    """A later match would be in the body, where `definer` may be a column."""
    return re.sub(
        rb"\A((?:/\*M?!\d*|\*/|\s|CREATE|OR REPLACE|ALGORITHM\s*=\s*\w+)*)" + DEFINER, rb"\1", text, flags=re.IGNORECASE
    )


def enabled(event: bytes) -> bytes:
    return re.sub(rb"PRESERVE DISABLE ON (SLAVE|REPLICA)", b"PRESERVE ENABLE", event, count=1)


def steps(statements: Iterable[Statement], source: str) -> Iterator[Statement]:
    sections, is_complete = Sections(source, SYSTEM), False
    for line, text in statements:
        head = b" ".join(VERSION_MARKS.sub(b" ", text[:400]).upper().split())
        is_comment = head.startswith(b"--")
        is_complete = bool(LAST.match(head)) or (is_complete and is_comment)
        if head.startswith(b"CREATE TABLE"):
            sections.note_table()
        if use := re.match(rb"(?i)USE\b\s*(%b)" % NAME, text):
            sections.current = use[1].strip(b'`"').decode(errors="replace")
        elif sections.is_chosen and not is_comment and not LEFT_OUT.match(head):
            yield Statement(line, _adapted(head, text))
    if not is_complete:
        raise Failure("the dump is incomplete: it does not end with `-- Dump completed`. If it is whole, append that line")
    sections.require_found()


def _adapted(head: bytes, text: bytes) -> bytes:
    if head.startswith((b"INSERT", b"REPLACE")):
        return text
    if head.startswith((b"CREATE TABLE", b"CREATE SEQUENCE", b"ALTER TABLE")):
        # A statement in a version comment may be empty for this server.
        return (b"" if text.startswith(b"/*") else NOT_STRICT) + rewritten(text, COLLATIONS | TABLE_OPTIONS)
    if EVENT.match(head):
        # It must not run during the load. `enabled` undoes this.
        text = text.replace(b"PRESERVE ENABLE", b"PRESERVE DISABLE ON SLAVE", 1)
    return rewritten(without_definer(text), COLLATIONS)
