"""Words what a database spends its time on. No I/O."""

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

MOST_ROWS = 10
LONGEST_QUERY = 200
# Queries are cut, so a text may lack its closing quote. `$1` is a parameter, and `t1` a name.
NUMBER = r"(?<![\w$])(?:0x[0-9a-fA-F]+|\d+(?:\.\d+)?)\b"
ESCAPING_TEXT = r"'(?:[^'\\]|\\.?|'')*(?:'|\Z)"
MARIADB_VALUE = re.compile("|".join([ESCAPING_TEXT, ESCAPING_TEXT.replace("'", '"'), NUMBER]), re.DOTALL)
# Only `E'…'` has escapes, and `$tag$…$tag$` is a text too.
POSTGRESQL_VALUE = re.compile(
    rf"(?<!\w)[Ee]{ESCAPING_TEXT}|'(?:[^']|'')*(?:'|\Z)|(?<![\w$])(\$(?:[A-Za-z_]\w*)?\$).*?(?:\1|\Z)|{NUMBER}", re.DOTALL
)
LIST = re.compile(r"(\?|\$\d+)(?: ?, ?(?:\?|\$\d+)){2,}")
ROWS = re.compile(r"(\([?.,$\d ]+\))(?: ?, ?\([?.,$\d ]+\))+")


@dataclass(frozen=True)
class Blocked:
    session: int
    seconds: int
    query: str
    # The session that holds the lock, if the server tells. It has no query while it is idle in its transaction.
    blocker: int | None
    blocker_seconds: int | None
    blocker_query: str | None


@dataclass(frozen=True)
class Total:
    seconds: float
    calls: int
    query: str

    @property
    def mean_ms(self) -> float:
        return 1000 * self.seconds / max(self.calls, 1)


def normalized(query: str, value: re.Pattern[str]) -> str:
    """Without its values, which may be visitors' data, so that calls of one query count together."""
    words = "".join(letter if letter.isprintable() else " " for letter in value.sub("?", query)).split()
    text = ROWS.sub(r"\1, ...", LIST.sub(r"\1, ...", " ".join(words)))
    return text if len(text) <= LONGEST_QUERY else f"{text[: LONGEST_QUERY - 80]} ... {text[-75:]}"


def blocked_section(found: Sequence[Blocked]) -> list[str]:
    lines = ["Blocked now:" if found else "No query is blocked."]
    for wait in sorted(found, key=lambda wait: -wait.seconds)[:MOST_ROWS]:
        lines.append(f"  session {wait.session} has waited {wait.seconds} s: {wait.query}")
        if wait.blocker is not None:
            doing = wait.blocker_query or "idle"
            lines.append(f"    for session {wait.blocker}, in a transaction for {wait.blocker_seconds or 0} s: {doing}")
    return lines + ([f"  and {len(found) - MOST_ROWS} more"] if len(found) > MOST_ROWS else [])


def sampled_section(queries: Sequence[str], samples: int, seconds: int) -> list[str]:
    """`queries` has an entry for each session that was active in a sample."""
    if not queries:
        return [f"No query was running in {samples} samples over {seconds} s."]
    busiest = Counter(queries).most_common(MOST_ROWS)
    rows = (f"  {count / samples:8.2f}  {query}" for query, count in busiest)
    return [f"Running during the last {seconds} s:", "  SESSIONS  QUERY", *rows]


def totals_section(totals: Sequence[Total] | None, advice: str) -> list[str]:
    if totals is None:
        return [f"The server keeps no totals. To turn them on, {advice}."]
    rows = (f"  {total.seconds:10,.1f}  {total.calls:11,}  {total.mean_ms:9,.1f}  {total.query}" for total in totals)
    return ["Most expensive since the statistics began:", f"  {'SECONDS':>10}  {'CALLS':>11}  {'MEAN MS':>9}  QUERY", *rows]
