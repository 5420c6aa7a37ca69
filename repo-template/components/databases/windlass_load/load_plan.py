"""What loads into PostgreSQL and MariaDB decide alike. No I/O."""

import hashlib
import time
from collections.abc import Container
from dataclasses import dataclass, field
from itertools import count

from windlass_lib.errors import Failure

LONGEST_NAME = 63
LARGEST_RESERVE = 2 << 30


def loader_name(database: str) -> str:
    return "windlass_load_" + _digest(database)


def staging_name(database: str) -> str:
    """Backups leave out the databases with this prefix, and with that of `kept_name`."""
    return "windlass_restore_load_" + _digest(database)


def _digest(database: str) -> str:
    return hashlib.sha256(database.encode()).hexdigest()[:12]


def kept_name(database: str, now: float, existing: Container[str]) -> str:
    stamps = (time.strftime("%Y%m%dt%H%M%Sz", time.gmtime(now + delay)) for delay in count())
    return next(name for stamp in stamps if (name := f"windlass_replaced_{stamp}_{database}"[:LONGEST_NAME]) not in existing)


def room(total: int, free: int) -> int:
    """The bytes that a load may take. A full disk would stop all other databases too."""
    return free - min(total // 10, LARGEST_RESERVE)


def listed(names: list[str]) -> str:
    return ", ".join(names[:5]) + (f" and {len(names) - 5} more" if len(names) > 5 else "")


def summary(rows: list[int]) -> str:
    return f"{sum(rows):,} row{'s' * (sum(rows) != 1)} in {len(rows):,} table{'s' * (len(rows) != 1)}"


def require_empty(database: str, filled: list[str]) -> None:
    if filled:
        raise Failure(f"{database} already has data ({listed(filled)}). `replace=true` replaces it, and keeps the old data")


@dataclass
class Sections:
    """Chooses one database of a dump that may have several."""

    wanted: str
    system: tuple[str, ...]
    # Empty until the dump names a database.
    current: str = ""
    seen: list[str] = field(default_factory=list)

    @property
    def is_chosen(self) -> bool:
        return self.current in ("", self.wanted) if self.wanted else self.current not in self.system

    def note_table(self) -> None:
        if self.current not in (*self.seen, *self.system):
            self.seen.append(self.current)
        if len(self.seen) > 1 and not self.wanted:
            raise Failure(f"the dump has several databases, such as {' and '.join(self.seen)}. Choose one with `from=NAME`")

    def require_found(self) -> None:
        if self.wanted and any(self.seen) and self.wanted not in self.seen:
            raise Failure(f"the dump has no tables in a database {self.wanted}, but in {listed(self.seen)}")
