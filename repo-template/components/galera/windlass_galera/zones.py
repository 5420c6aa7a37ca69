"""Fills MariaDB's time zone tables, without which CONVERT_TZ returns NULL.

A state transfer brings them to new members. After a change of tzdata each member swaps in new tables of its own:
MariaDB's replicated script would empty the live tables first, and block all writes with its schema changes.
"""

import os
import re
import subprocess
from pathlib import Path

from windlass_lib.errors import Failure
from windlass_lib.sql.mariadb import text

from .server import Server
from .sql import Table

ZONEINFO = Path("/usr/share/zoneinfo")
# With their columns besides the zone's number. The names come last, because they tell which zones are missing.
TABLES = {
    "time_zone": "Use_leap_seconds",
    "time_zone_transition": "Transition_time, Transition_type_id",
    "time_zone_transition_type": "Transition_type_id, `Offset`, Is_DST, Abbreviation",
    "time_zone_name": "Name",
}
ZONE = re.compile(r"(?ms)^INSERT INTO time_zone \(.*?(?=^INSERT INTO time_zone \(|^UNLOCK TABLES)")


def _edition(folder: Path) -> str:
    """Sorts by tzdata's version. The count notices tzdata-legacy, and the time a revision of the package."""
    with (folder / "tzdata.zi").open() as file:
        return f"tzdata {file.readline().split()[-1]} {len(os.listdir(folder)):04} {int(os.fstat(file.fileno()).st_mtime)}"


def _inserts(folder: Path) -> str:
    script = subprocess.run(["mariadb-tzinfo-to-sql", folder], capture_output=True, text=True, check=True).stdout
    # These repeat all zones, and would triple the size of the tables.
    zones = [zone for zone in ZONE.findall(script) if not re.search(r"'(posix/|right/|localtime')", zone)]
    if not zones:
        raise Failure(f"{folder} has no time zones")
    return "".join(zones).replace("INSERT INTO ", "INSERT INTO windlass_new_")


def load(server: Server, folder: Path = ZONEINFO) -> None:
    """Does nothing if the tables have this edition of tzdata, or a later one."""
    edition = _edition(folder)
    names = Table("mysql", "time_zone_name")
    ((loaded,),) = server.select("table_comment", f"information_schema.tables WHERE {names.condition()}")
    if loaded.startswith("tzdata ") and loaded >= edition and server.select("1", f"{names.sql} LIMIT 1"):
        return
    drop_old = "DROP TABLE IF EXISTS " + ", ".join(f"windlass_old_{name}" for name in TABLES)
    missing = "SELECT Time_zone_id FROM time_zone_name WHERE Name NOT IN (SELECT Name FROM windlass_new_time_zone_name)"
    server.run(
        "USE mysql",
        drop_old,
        *(f"CREATE OR REPLACE TABLE windlass_new_{name} LIKE {name}" for name in TABLES),
        f"ALTER TABLE windlass_new_time_zone_name COMMENT = {text(edition)}",
        # Otherwise Aria syncs after each statement.
        "LOCK TABLES " + ", ".join(f"windlass_new_{name} WRITE" for name in TABLES),
        _inserts(folder) + "UNLOCK TABLES",
        # Applications may still use a name that tzdata has dropped, or that the owner has added.
        *(
            f"INSERT INTO windlass_new_{name} (Time_zone_id, {columns})"
            f" SELECT Time_zone_id + @time_zone_id, {columns} FROM {name} WHERE Time_zone_id IN ({missing})"
            for name, columns in TABLES.items()
        ),
        "RENAME TABLE " + ", ".join(f"{name} TO windlass_old_{name}, windlass_new_{name} TO {name}" for name in TABLES),
        drop_old,
    )
    print(f"loaded the time zones of {folder}")
