"""Decides what a restore of a stack's database stops, keeps and shows."""

from ..units import counted, stamp
from .engine import KEPT


def kept_prefix(now: float) -> str:
    return f"{KEPT}{stamp(now).lower()}_"


def is_stopped(server: tuple[str, str], other: tuple[str, str], servers: list[tuple[str, str]]) -> bool:
    """Each is a stack and a service. Other database servers are no clients, and keep running."""
    return other[0] == server[0] and other not in servers


def _summary(rows: list[int]) -> str:
    return f"{counted(sum(rows), 'row')} in {counted(len(rows), 'table')}"


def preview(live: dict[str, list[int]] | None, dumped: dict[str, list[int]]) -> list[str]:
    """Both have the rows of each table, by database. `live` is None if the server cannot be read."""
    if live is None:
        lines = [f"database {name}: {_summary(rows)} in the backup" for name, rows in dumped.items()]
        return [*lines, "the live data cannot be read; databases that are not in the backup stay as they are"]
    now = {name: _summary(rows) for name, rows in live.items()}
    lines = [f"database {name}: {now.get(name, 'missing')} now, {_summary(rows)} in the backup" for name, rows in dumped.items()]
    return lines + [
        f"database {name}: {now[name]} now, not in the backup; it stays as it is" for name in now if name not in dumped
    ]
