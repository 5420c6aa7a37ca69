"""A chain is a dump of MariaDB and the binary logs that follow it. Its files are written once.

TIME-FIRSTLOG/   dump.sql.gz, dump.json, users.sql, zones.sql.gz, log-NUMBER-CLOSED.gz, checksums-NUMBER-TIME.json,
                 and for some logs marks-NUMBER-CLOSED.json and rows-NUMBER-TIME.json

The names alone say which times it can restore, so the store need not parse dumps or logs.
"""

import re
from dataclasses import dataclass
from pathlib import Path

from ..system import read_json
from ..units import STAMP, parse_time

# The node's settings that a chain records. The first kind gives statements their meaning.
DEFAULTS = (
    "character_set_collations",
    "character_set_server",
    "collation_server",
    "innodb_default_row_format",
    "innodb_page_size",
    "max_heap_table_size",
    "old_mode",
)
# The second kind can refuse a restore. The values serve for chains that have none.
RULES = {
    "innodb_force_primary_key": "OFF",
    "innodb_read_only_compressed": "OFF",
    "innodb_strict_mode": "ON",
    "log_bin_trust_function_creators": "ON",
    "max_allowed_packet": "16777216",
}


def log_number(name: str) -> int:
    return int(name.rpartition(".")[2])


def _time_of(name: str) -> int:
    return parse_time(Path(name).stem.rpartition("-")[2])


@dataclass(frozen=True)
class Listing:
    """The file names of a chain at one moment, and what follows from them."""

    start: int
    first: int
    names: list[str]

    def _numbered(self, kind: str) -> dict[int, str]:
        named = (re.fullmatch(rf"{kind}-([0-9]+)-{STAMP}\.\w+", name) for name in sorted(self.names))
        return {int(found[1]): found[0] for found in named if found}

    def logs(self) -> list[str]:
        """Up to the first that is missing."""
        found, logs = self._numbered("log"), list[str]()
        while log := found.get(self.first + len(logs)):
            logs.append(log)
        return logs

    def has_gap(self) -> bool:
        return len(self.logs()) != len(self._numbered("log"))

    def end(self) -> int:
        return max([self.start, *(_time_of(log) for log in self.logs()[-1:])])

    def checksums(self) -> str | None:
        """The newest that the logs reach."""
        found, limit = self._numbered("checksums"), self.first + len(self.logs())
        return found.get(max((number for number in found if number < limit), default=-1))


@dataclass(frozen=True)
class Chain:
    path: Path
    start: int
    first: int

    def _listing(self) -> Listing:
        """Not cached, because a node's chain grows."""
        return Listing(self.start, self.first, [path.name for path in self.path.iterdir()])

    def logs(self) -> list[Path]:
        return [self.path / name for name in self._listing().logs()]

    def next_number(self) -> int:
        return self.first + len(self.logs())

    def has_gap(self) -> bool:
        return self._listing().has_gap()

    def end(self) -> int:
        return self._listing().end()

    def data_size(self) -> int:
        """As the node reports it, within bounds."""
        return min(max(int(read_json(self.path / "dump.json").get("size", 0)), 0), 1 << 60)

    def checksums(self) -> Path | None:
        name = self._listing().checksums()
        return self.path / name if name else None

    def dump_end(self) -> int:
        """The first checksums follow the dump."""
        return min((_time_of(path.name) for path in self.path.glob("checksums-*")), default=self.start)

    def checksums_time(self) -> int:
        path = self.checksums()
        return _time_of(path.name) if path else self.start

    def marks(self) -> dict[str, tuple[int, int]]:
        """The marks that follow the dump, each with the index of its log and the offset there."""
        start = (0, int(read_json(self.path / "dump.json")["position"]))
        found: dict[str, tuple[int, int]] = {}
        for index, log in enumerate(self.logs()):
            if (path := marks_file(log)).exists():
                found |= {name: (index, int(offset)) for name, offset in read_json(path).items()}
        return {name: position for name, position in found.items() if position > start}

    def has_unreplicated_tables(self) -> bool:
        return any(self.path.glob("rows-*"))

    def unreplicated_rows(self, time: int) -> tuple[int, dict[str, int]]:
        """The count of the tables without InnoDB that is nearest to that time, and when it was taken."""
        paths = [*self.path.glob("rows-*"), *self.path.glob("checksums-*")]
        path = min(sorted(paths, reverse=True), key=lambda path: abs(_time_of(path.name) - time))
        tables = read_json(path).get("other_tables", {})
        return _time_of(path.name), {table: int(values[0]) for table, values in tables.items()}


def marks_file(log: Path) -> Path:
    return log.with_name(f"marks-{log.stem.removeprefix('log-')}.json")


def chains(folder: Path) -> list[Chain]:
    """The oldest first."""
    named = ((re.fullmatch(rf"({STAMP})-([0-9]+)", path.name), path) for path in sorted(folder.glob("*")))
    return [Chain(path, parse_time(found[1]), int(found[2])) for found, path in named if found and path.is_dir()]
