"""Splits a stream of SQL, with one statement in memory at a time.

Safety does not depend on it: wherever it splits, the text runs with the privileges of the load's own login.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from windlass_lib.errors import Failure

# Longer than any token, so that the end of a chunk cuts none.
MARGIN = 256
# Each program on its way holds several copies.
LONGEST_STATEMENT = 256 << 20
INCOMPLETE = "the dump is incomplete: it ends in the middle of a statement or table"
NOT_SPACE, LINE_END, COMMENT_END = re.compile(rb"\S"), re.compile(rb"\n|\Z"), re.compile(rb"\*/")
ROWS_END = re.compile(rb"\n\\\.\r?\n")
POSTGRESQL_TOKEN = re.compile(rb"""[;()'"]|--|/\*|\b[eE]'|(?<![\w$])\$(?:[A-Za-z_]\w*)?\$|\bBEGIN ATOMIC\b""")
# The first branch skips many values at once. Unbounded repeats would take far more memory than the text.
MARIADB_TOKEN = rb"""(?:'[^'\\]*(?:\\.[^'\\]*){0,50}'[\w,().\s]*){1,200}|['"`#]|--(?=\s)|/\*(?!M?!)|"""


class Statement(NamedTuple):
    """Or a comment line between statements, or a command of the client."""

    line: int
    text: bytes


class Script:
    def __init__(self, chunks: Iterator[bytes]) -> None:
        self._chunks, self._buffer, self._line = chunks, bytearray(), 1

    def postgresql(self) -> Iterator[Statement]:
        while self._skip_space():
            is_line = self._buffer.startswith((b"--", b"\\"))
            yield Statement(self._line, self._take(self._after(LINE_END, 0) if is_line else self._postgresql_end()).rstrip())

    def rows(self) -> Iterator[bytes]:
        """The data after COPY, in pieces that are never empty."""
        self._take(self._after(LINE_END, 0) - 1)
        # The line break stays in the buffer, because it is part of the end marker of an empty table.
        start = 1
        while not (end := ROWS_END.search(self._buffer)):
            if len(self._buffer) > MARGIN + start:
                yield self._take(len(self._buffer) - MARGIN)[start:]
                start = 0
            if not self._fill():
                raise Failure(INCOMPLETE)
        if last := self._take(end.end())[start : end.start() + 1]:
            yield last

    def mariadb(self) -> Iterator[Statement]:
        """Without their delimiters."""
        delimiter = b";"
        while self._skip_space():
            if self._buffer[:10].upper() == b"DELIMITER ":
                delimiter = self._take(self._after(LINE_END, 0))[10:].strip() or delimiter
            elif self._buffer.startswith((b"--", b"#", b"/*M!999999\\-", b"/*!999999\\-", b"mysqldump: [Warning]")):
                yield Statement(self._line, b"--" + self._take(self._after(LINE_END, 0)).lstrip(b"-").rstrip())
            else:
                yield Statement(self._line, self._take(self._mariadb_end(delimiter)).removesuffix(delimiter))

    def _postgresql_end(self) -> int:
        position, depth, has_body = 0, 0, False
        while True:
            token, position = self._next(POSTGRESQL_TOKEN, position)
            match token:
                case b";":
                    if depth <= 0 and (not has_body or self._buffer.endswith(b"\nEND;", 0, position)):
                        return position
                case b"(" | b")":
                    depth += 1 if token == b"(" else -1
                case b"BEGIN ATOMIC":
                    has_body = True
                case b"E'" | b"e'":
                    position = self._after_escaped(b"'", position)
                case _:
                    position = self._after_closing(token, position)

    def _mariadb_end(self, delimiter: bytes) -> int:
        position, tokens = 0, re.compile(MARIADB_TOKEN + re.escape(delimiter), re.DOTALL)
        while True:
            token, position = self._next(tokens, position)
            if token == delimiter:
                return position
            if token in (b"'", b'"'):
                position = self._after_escaped(token, position)
            elif not token.startswith(b"'"):
                position = self._after_closing(token, position)

    def _after_closing(self, opening: bytes, position: int) -> int:
        closing = {b"--": LINE_END, b"#": LINE_END, b"/*": COMMENT_END}.get(opening)
        return self._after(closing or re.compile(re.escape(opening)), position)

    def _after_escaped(self, quote: bytes, position: int) -> int:
        token, tokens = b"", re.compile(rb"(?:\\.[^\\%b]{0,200}){1,200}|%b{1,2}" % (quote, quote), re.DOTALL)
        while token != quote:
            token, position = self._next(tokens, position)
        return position

    def _skip_space(self) -> bool:
        while found := self._find(NOT_SPACE, 0):
            self._take(found.start())
            if not re.match(rb"/\*(?!M?!)", self._buffer):
                return True
            self._take(self._after(COMMENT_END, 2))
        return False

    def _after(self, pattern: re.Pattern[bytes], position: int) -> int:
        return self._next(pattern, position)[1]

    def _next(self, pattern: re.Pattern[bytes], position: int) -> tuple[bytes, int]:
        if not (found := self._find(pattern, position)):
            raise Failure(INCOMPLETE)
        return found[0], found.end()

    def _find(self, pattern: re.Pattern[bytes], position: int) -> re.Match[bytes] | None:
        while True:
            found, certain = pattern.search(self._buffer, position), len(self._buffer) - MARGIN
            if (found and found.end() <= certain) or not self._fill():
                return found
            position = max(position, min(found.start(), certain) if found else certain)

    def _fill(self) -> bool:
        if len(self._buffer) > LONGEST_STATEMENT:
            raise Failure(f"line {self._line} of the dump: the statement is longer than {LONGEST_STATEMENT >> 20} MB")
        chunk = next(self._chunks, b"")
        self._buffer += chunk
        return bool(chunk)

    def _take(self, length: int) -> bytes:
        taken = bytes(self._buffer[:length])
        del self._buffer[:length]
        self._line += taken.count(b"\n")
        return taken
