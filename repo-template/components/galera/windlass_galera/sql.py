"""Tables as SQL and operators name them."""

from typing import NamedTuple

from windlass_lib.sql.mariadb import identifier, text

SYSTEM_DATABASES = ("mysql", "sys", "performance_schema", "information_schema")


class Table(NamedTuple):
    database: str
    name: str

    def __str__(self) -> str:
        return "".join(letter if letter.isprintable() else "?" for letter in f"{self.database}.{self.name}")

    @property
    def sql(self) -> str:
        return identifier(*self)

    def condition(self, database: str = "table_schema", name: str = "table_name") -> str:
        """Selects this table in information_schema, which ignores case. The plain comparisons spare it a full scan."""
        pairs = ((database, self.database), (name, self.name))
        return " AND ".join(f"{column} = {text(value)} AND BINARY {column} = {text(value)}" for column, value in pairs)

    def is_named_by(self, what: str) -> bool:
        """Whether an operator's `DATABASE` or `DATABASE.TABLE` includes this table."""
        return what in (self.database, f"{self.database}.{self.name}")
