"""Replaces the secrets in what containers print. No I/O."""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple
from urllib.parse import quote

# Shorter values would mask ordinary words.
SHORTEST_MASKED = 4
CONTROL = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]|[\x00-\x08\x0a-\x1f\x7f-\x9f\u2028\u2029]")
KEYWORDS = ("password", "passwd", "secret", "token", "_key")
TRIGGERS = ("://", *KEYWORDS)
# Credentials that Windlass does not know, such as those in an image. Each alternative captures its value.
CREDENTIAL = re.compile(
    r"://[^:/@\s]*:(?!\$\{)([^/@\s]+)(?=@)"
    rf"|(?:{'|'.join(KEYWORDS)})(?:=|[\"']?: ?(?=[\"']))[\"']?(?!\$\{{)([^\s\"'&;,]+)",
    re.IGNORECASE,
)
# What stands for such a credential, and for a secret that is not the stack's. The agent writes the latter too.
UNKNOWN, FOREIGN = "***", "<secret>"


class Span(NamedTuple):
    start: int
    end: int
    placeholder: str


def folded(text: str) -> str:
    """Without differences of case. Turkish has a dotted and a dotless I in both cases."""
    return text.casefold().replace("\u0307", "").replace("\u0131", "i")


def _spellings(value: str) -> Iterator[str]:
    for whole in (*value.splitlines(), quote(value, safe=""), json.dumps(value)[1:-1], repr(value)[1:-1]):
        yield (text := CONTROL.sub("", whole))
        # If Docker cuts a line within a character, it stores a replacement for each of its bytes.
        for index, character in enumerate("" if text.isascii() else text):
            if not character.isascii():
                yield text[:index] + "\ufffd" * len(character.encode()) + text[index + 1 :]


def _shared_length(left: str, right: str, shortest: int) -> int:
    """The length of the longest end of `left` that begins `right`, or 0."""
    seed = right[:shortest]
    start = left.find(seed, max(len(left) - len(right), 0))
    while start >= 0 and not right.startswith(left[start:]):
        start = left.find(seed, start + 1)
    return len(left) - start if start >= 0 and len(seed) == shortest else 0


def _can_overlap(one: str, other: str) -> bool:
    return one in other or other in one or bool(_shared_length(one, other, 1) or _shared_length(other, one, 1))


class Masks:
    """A text that was masked before stays as it is."""

    def __init__(self, names: Mapping[str, str], foreign: Iterable[str] = ()) -> None:
        """`names` has the stack's secrets by value."""
        placeholders = dict.fromkeys(foreign, FOREIGN)
        placeholders |= {text: f"${{{name}}}" for value, name in names.items() for text in _spellings(value)}
        self._placeholders = {text: mark for text, mark in placeholders.items() if len(text) >= SHORTEST_MASKED}
        self._marks = {*self._placeholders.values()}

    def mask(self, text: str) -> str:
        """Replaces only the known secrets."""
        return self._replaced(text, self._known(text))

    def shown(self, text: str, lacks_start: bool = False, lacks_end: bool = False) -> str:
        """A line as Windlass prints it. Where a part of the line may be missing, the rest of a secret is masked too."""
        text = CONTROL.sub("", text)
        spans = self._known(text)
        for secret, mark in self._placeholders.items() if lacks_start or lacks_end else ():
            if lacks_start and (length := _shared_length(secret, text, SHORTEST_MASKED)):
                spans.append(Span(0, length, mark))
            if lacks_end and (length := _shared_length(text, secret, SHORTEST_MASKED)):
                spans.append(Span(len(text) - length, len(text), mark))
        # The pattern costs more than all the rest.
        if any(map(text.casefold().__contains__, TRIGGERS)):
            spans += [Span(*found.span(found.lastindex or 0), UNKNOWN) for found in CREDENTIAL.finditer(text)]
        return self._replaced(text, spans)

    def sources(self, wanted: str) -> set[str]:
        """An unmasked line has one of these texts if `wanted` appears only when it is masked, as `${name}` does."""
        wanted = folded(wanted)
        marks = {mark for mark in self._marks if _can_overlap(wanted, folded(mark))}
        secrets = {text for text, mark in self._placeholders.items() if mark in marks}
        return secrets | ({*TRIGGERS} if _can_overlap(wanted, UNKNOWN) else set())

    def _known(self, text: str) -> list[Span]:
        present = [secret for secret in self._placeholders if secret in text]
        return [span for secret in present for span in _occurrences(text, secret, self._placeholders[secret])]

    def _replaced(self, text: str, spans: list[Span]) -> str:
        """All at once, because secrets can overlap, and a placeholder can contain one."""
        if not spans:
            return text
        earlier = [span for mark in self._marks for span in _occurrences(text, mark, mark)]
        pieces, position = [], 0
        for start, end, placeholder in sorted(earlier + spans, key=lambda span: (span.start, -span.end)):
            if end > position:
                pieces += [text[position:start], placeholder]
                position = end
        return "".join(pieces) + text[position:]


def _occurrences(text: str, part: str, placeholder: str) -> Iterator[Span]:
    start = text.find(part)
    while start >= 0:
        yield Span(start, start + len(part), placeholder)
        start = text.find(part, start + 1)
