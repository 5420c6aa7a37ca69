"""Finds the records of Docker's driver json-file that may show a text, without decoding them. No I/O.

Searching a whole chunk is many times faster than decoding and masking each record. It may find too much.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cache, lru_cache

from ..masks_plan import CONTROL, Masks, folded

# What a record can have between two characters that are shown side by side: colours, control characters and a combining dot.
GAP = rb"(?:\\u001b\[[0-9;?]*[a-z]|\\u00(?!09)[01].|\\u202[89]|\\r|\x7f|\xc2[\x80-\x9f]|\xe2\x80[\xa8\xa9]|\xcc\x87)"
GAP_STARTS = b"\\\x7f\xc2\xe2\xcc"
ESCAPED = re.compile(r'[\x00-\x1f"\\<>&\u2028\u2029\ufffd]')
# No later character has a case.
CASED_CODES = 0x1F000
# A pattern costs ten times as much as the search for a long literal, so more secrets are found only without colours in them.
MOST_PATTERNS = 4


@cache
def _other_cases() -> dict[str, list[str]]:
    """For each folded character, those outside of ASCII that fold to a text with it, as `ß` does to `ss`."""
    found = defaultdict(list)
    for character in map(chr, range(128, CASED_CODES)):
        if character.casefold() != character or character == "\u0131":
            for part in set(folded(character)):
                found[part].append(character)
    return found


def _escaped(text: str) -> bytes:
    return json.dumps(text, ensure_ascii=False)[1:-1].encode(errors="replace")


def _spellings(character: str) -> set[bytes]:
    """Of a folded character, in records whose ASCII letters are lowered."""
    found = {_escaped(character), *map(str.encode, _other_cases().get(character, ()))}
    return found | ({b"\\u%04x" % ord(character)} if ESCAPED.match(character) else set())


def _patterns(text: str) -> Iterator[tuple[bytes, re.Pattern[bytes]]]:
    """A pattern is fast only if it begins with a literal, so each spelling of the first character gets its own, with that."""
    first, others = text[0], text[1:]
    rest = b""
    for character in others:
        # One character can stand for several folded ones.
        repeated = [b"(?<=%s)" % other.encode() for other in _other_cases().get(character, ()) if len(folded(other)) > 1]
        atom = b"|".join([*map(re.escape, _spellings(character)), *repeated])
        # Entering a repetition is slow, so it comes last.
        rest += b"(?:%s|(?=[%s])%s+(?:%s))" % (atom, re.escape(GAP_STARTS), GAP, atom)
    for spelling in _spellings(first):
        # All letters of a script have the same first byte.
        literal = spelling if spelling.isascii() else spelling[-1:]
        checks = b"" if spelling.isascii() else b"(?<=%s)" % spelling
        # This fails much sooner than the gap does.
        if others and (spelling.isascii() or len(folded(spelling.decode())) == 1):
            checks += b"(?=[%s])" % re.escape(GAP_STARTS + bytes(other[0] for other in _spellings(others[0])))
        yield literal, re.compile(re.escape(literal) + checks + rest)


class Needles:
    """The texts of a search, and the secrets whose placeholders can show one of them."""

    def __init__(self, texts: Sequence[str], masks: Masks) -> None:
        sources = {source for text in texts for source in masks.sources(text)}
        tolerant, exact = ({*texts, *sources}, set[str]()) if len(sources) <= MOST_PATTERNS else ({*texts}, sources)
        self._literals = {max(ESCAPED.split(source), key=len).encode(errors="replace").lower() for source in exact}
        self.match_all = not texts or b"" in self._literals or not all(map(folded, tolerant))
        self._plain = {_escaped(folded(text)) for text in tolerant}
        self._patterns = [] if self.match_all else [found for text in tolerant for found in _patterns(folded(text))]

    def _positions(self, lowered: bytes) -> Iterator[int]:
        """One for each needle and record."""
        # Most chunks have one spelling for each character, and nothing between them.
        is_plain = lowered.isascii() and not any(map(lowered.__contains__, (b"\x7f", b"\\u", b"\\r")))
        for literal in self._literals | self._plain if is_plain else self._literals:
            position = lowered.find(literal)
            while position >= 0:
                yield position
                position = lowered.find(literal, _end_of_record(lowered, position))
        for literal, pattern in () if is_plain else self._patterns:
            found = pattern.search(lowered) if literal in lowered else None
            while found:
                yield found.start()
                found = pattern.search(lowered, _end_of_record(lowered, found.start()))

    def records(self, chunk: bytes) -> list[bytes]:
        """In their order, without line breaks."""
        if self.match_all:
            return chunk.split(b"\n")
        spans = {(chunk.rfind(b"\n", 0, at) + 1, _end_of_record(chunk, at)) for at in self._positions(chunk.lower())}
        return [chunk[start:end] for start, end in sorted(spans)]

    def may_be_in(self, text: str) -> bool:
        return self.match_all or bool(self.records(_escaped(CONTROL.sub("", text))))


def _end_of_record(chunk: bytes, position: int) -> int:
    end = chunk.find(b"\n", position)
    return len(chunk) if end < 0 else end


@lru_cache(1)
def needles(texts: tuple[str, ...], masks: Masks) -> Needles:
    """A search reads thousands of files with the same needles."""
    return Needles(texts, masks)
