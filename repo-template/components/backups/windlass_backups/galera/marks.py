"""Marks one point in the binary logs of all members, at which their tables must be equal even under write load.

Galera runs the marking statement on every member between the same two transactions. It changes no data.
"""

import mmap
import re
import secrets
import time
from pathlib import Path

from ..mariadb import Server
from .binlog import QUERY, events

PREFIX = "FLUSH /* windlass mark "
STATEMENT = re.compile(rf"{re.escape(PREFIX)}(\w+) \*/ QUERY CACHE")


def write(server: Server) -> None:
    """The marks' names sort by time."""
    server.sql("SET wsrep_OSU_method = TOI", f"{PREFIX}{time.time_ns()}_{secrets.token_hex(4)} */ QUERY CACHE")


def find(log: Path) -> dict[str, int]:
    """The names of the log's marks, with the offsets that follow them."""
    with log.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
        # Most logs have no mark, and parsing is far slower than searching.
        if content.find(PREFIX.encode()) < 0:
            return {}
        queries = (event for event in events(file) if event.kind == QUERY)
        matches = ((STATEMENT.fullmatch(event.query()[1]), event) for event in queries)
        return {found[1]: event.offset + len(event.encoded()) for found, event in matches if found}
