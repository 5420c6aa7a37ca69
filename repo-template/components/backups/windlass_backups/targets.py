"""What a restore is asked for: the data, and the time."""

from dataclasses import dataclass
from enum import Enum, auto

from .units import parse_time

SYSTEM_DATABASES = ("mysql", "sys", "information_schema", "performance_schema")


class Kind(Enum):
    # A database or a table of Galera.
    TABLES = auto()
    # The data set `galera/NODE`, which cannot be restored as a whole.
    GALERA_NODE = auto()
    POSTGRES = auto()
    FILES = auto()


@dataclass(frozen=True)
class Target:
    """DATABASE, DATABASE.TABLE, or the name of a data set."""

    name: str

    @property
    def kind(self) -> Kind:
        prefix, slash, _ = self.name.partition("/")
        if not slash:
            return Kind.TABLES
        return {"galera": Kind.GALERA_NODE, "postgres": Kind.POSTGRES}.get(prefix, Kind.FILES)

    @property
    def database(self) -> str:
        return self.name.partition(".")[0]

    @property
    def is_system_database(self) -> bool:
        return self.database.lower() in SYSTEM_DATABASES

    def includes(self, table: str) -> bool:
        return self.name.partition(".")[2] in ("", table)


class Keyword(Enum):
    """What may stand for a time."""

    OMITTED = ""
    LATEST = "latest"
    BEFORE_LOSS = "before-loss"


def parse_until(text: str) -> Keyword | int:
    return Keyword(text) if text in (keyword.value for keyword in Keyword) else parse_time(text)
