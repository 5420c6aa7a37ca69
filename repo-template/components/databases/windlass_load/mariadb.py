"""Loads into a new database in Galera, and moves its tables to the live one with a single RENAME."""

import hashlib
import secrets
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from windlass_lib.errors import Failure, NotHere
from windlass_lib.sql.mariadb import identifier, text

from . import load_plan, mariadb_definitions, mariadb_plan
from .load_plan import listed
from .mariadb_client import Login, as_root, select
from .statements import Script, Statement

STATE = Path("/var/lib/windlass-load")


def _tables(database: str, condition: str = "TRUE") -> list[str]:
    """Also sequences."""
    where = f"table_schema = {text(database)} AND table_type != 'VIEW' AND {condition}"
    return sorted(name for (name,) in select("table_name", f"information_schema.tables WHERE {where}"))


def _databases() -> dict[str, str]:
    return dict(select("schema_name, default_collation_name", "information_schema.schemata"))


def _sequence_defaults(database: str) -> list[list[str]]:
    """They name their sequence with its database, and do not follow a RENAME."""
    where = f"table_schema = {text(database)} AND column_default REGEXP '(next|last|set)val[(]`'"
    found, tables = (
        select("table_name, column_name, column_default", f"information_schema.columns WHERE {where}"),
        _tables(database),
    )
    return [row for row in found if row[0] in tables]


class MariaDB:
    NAME = "MariaDB"

    def __init__(self, owner: Login) -> None:
        self.database, self._owner = owner.database, owner
        # Galera has no lock across members. With names of its own, a load can make another fail, but cannot mix with it.
        self._suffix = secrets.token_hex(3)
        self.staging = load_plan.staging_name(self.database) + self._suffix
        user = load_plan.loader_name(self.database) + self._suffix
        self._loader = replace(owner, user=user, password=secrets.token_hex(), database=self.staging)
        self._has_begun = False
        try:
            self.folder = Path(select("@@datadir", "mysql.global_priv LIMIT 1")[0][0])
        except Failure as failure:
            raise NotHere(str(failure)) from failure
        # The swap needs this login.
        owner.run([Statement(1, b"DO 0")])
        where = f"unique_constraint_schema = {text(self.database)} AND constraint_schema != unique_constraint_schema"
        for database, table in select(
            "constraint_schema, table_name", f"information_schema.referential_constraints WHERE {where}"
        ):
            raise Failure(f"{database}.{table} has a foreign key into {self.database}, which would follow the replaced table")

    def filled(self) -> list[str]:
        tables = _tables(self.database, "table_type != 'SEQUENCE'")
        found = as_root(*(f"SELECT {text(table)} FROM {identifier(self.database, table)} LIMIT 1" for table in tables))
        return [name.decode() for (name,) in found]

    def discard(self) -> None:
        """Before `create`, what earlier loads have left."""
        suffix = self._suffix if self._has_begun else ""
        for (user,) in select("CONVERT(user USING utf8mb4)", "mysql.global_priv WHERE host = '%'"):
            if user.startswith(load_plan.loader_name(self.database) + suffix):
                as_root(f"DROP USER {text(user)}")
        for name in _databases():
            if name.startswith(load_plan.staging_name(self.database) + suffix):
                as_root(f"DROP DATABASE {identifier(name)}")

    def create(self) -> None:
        self._has_begun = True
        hashed = hashlib.sha1(hashlib.sha1(self._loader.password.encode()).digest()).hexdigest().upper()
        pattern = self.staging.replace("_", "\\_")
        as_root(
            f"CREATE DATABASE {self.staging} COLLATE {text(_databases()[self.database])}",
            f"CREATE USER {self._loader.user} IDENTIFIED BY PASSWORD '*{hashed}'",
            f"GRANT ALL ON `{pattern}`.* TO {self._loader.user}",
        )

    def load(self, chunks: Iterator[bytes], source: str) -> list[int]:
        """Returns the number of rows in each table."""
        self._loader.run(mariadb_plan.steps(Script(chunks).mariadb(), source))
        if others := _tables(self.staging, "NOT engine <=> 'InnoDB'"):
            raise Failure(f"Galera replicates only InnoDB, and {listed(others)} cannot be converted to it")
        tables = _tables(self.staging, "table_type != 'SEQUENCE'")
        return [int(rows) for (rows,) in as_root(*(f"SELECT COUNT(*) FROM {identifier(self.staging, name)}" for name in tables))]

    def swap(self) -> list[str]:
        """Returns remarks for the operator."""
        live, kept = self.database, load_plan.kept_name(self.database, time.time(), _databases())
        old, new = (list(mariadb_definitions.read(name)) for name in (live, self.staging))
        old_defaults, new_defaults = _sequence_defaults(live), _sequence_defaults(self.staging)
        remarks = [f"The replaced tables are in the database {kept}."] if _tables(live) else []
        if old:
            STATE.mkdir(mode=0o700, exist_ok=True)
            (STATE / f"{kept}.sql").write_bytes(mariadb_definitions.script(old))
            remarks.append(f"The replaced views, triggers, routines and events are in {STATE / kept}.sql on this node.")
        # A table with triggers cannot move to another database.
        mariadb_definitions.drop(self.staging, new)
        try:
            mariadb_definitions.drop(live, old)
            self._rename(kept)
        except Failure as failure:
            mariadb_definitions.create(self._owner, old)
            raise Failure(f"the swap failed: {failure}. Repeat the load with `replace=true`") from failure
        for table, column, default in new_defaults:
            value = default.replace(f"`{self.staging}`.", "")
            self._owner.run(
                [Statement(1, f"ALTER TABLE {identifier(table)} ALTER {identifier(column)} SET DEFAULT ({value})".encode())]
            )
        problems = mariadb_definitions.create(self._owner, new)
        as_root(
            *(f"ALTER TABLE {identifier(kept, table)} ALTER {identifier(name)} DROP DEFAULT" for table, name, _ in old_defaults)
        )
        if problems:
            raise Failure(" ".join([f"the tables are loaded, but not the {listed(problems)}.", *remarks]))
        keyed = f"SELECT table_name FROM information_schema.columns WHERE table_schema = {text(live)} AND column_key = 'PRI'"
        if keyless := _tables(live, f"table_type != 'SEQUENCE' AND table_name NOT IN ({keyed})"):
            remarks.append(f"Galera needs a primary key in each table. Add one to {listed(keyless)}. See `windlass help galera`.")
        return remarks

    def _rename(self, kept: str) -> None:
        replaced, loaded = _tables(self.database), _tables(self.staging)
        if not loaded:
            raise Failure("another load has begun")
        moves = [f"{identifier(self.database, name)} TO {identifier(kept, name)}" for name in replaced]
        moves += [f"{identifier(self.staging, name)} TO {identifier(self.database, name)}" for name in loaded]
        as_root(*([f"CREATE DATABASE {identifier(kept)}"] if replaced else []), f"RENAME TABLE {', '.join(moves)}")
