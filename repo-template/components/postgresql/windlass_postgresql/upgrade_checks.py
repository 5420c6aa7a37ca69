"""What the tasks `upgrade` and `downgrade` check and show before the confirmation."""

from pathlib import Path

from . import conversion, data, kept, node, replacement, servers, settings, slots
from .config_plan import DATA, HOME, MIB
from .member_plan import disk_reserve
from .node import Failure
from .upgrade_plan import NEW_MAJOR, Direction

# Where the component backups writes a base backup, if it is enabled.
BACKUPS = Path("/var/backups/windlass-postgresql")
LEFT_BEHIND = """
SELECT format('the unlogged table %s is emptied', oid::regclass) FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r'
UNION ALL SELECT format('the subscription %I is disabled, and loses its position', subname)
    FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database()
"""


def check_member(direction: Direction) -> None:
    name = node.config().name
    if direction is Direction.UP:
        check_programs(name)
        if not servers.local_role().is_active:
            raise Failure(f"PostgreSQL is not up on {name}; see `windlass status`")
        check_extensions(name)
    settings.check_with(node.programs_of(direction.major))
    if node.cached_config().get("pause"):
        raise Failure("Patroni is paused; `windlass-patronictl resume` on a member ends the pause")
    needs_copy = direction is Direction.UP or not kept.folders(kept.Kind.BEFORE_UPGRADE)
    # The new data also needs room for its log.
    if needs_copy and (missing := data.missing_room(kept.size(DATA / "base") + disk_reserve(node.disk()[0]))) > 0:
        raise Failure(f"{name} needs {missing // MIB + 1} MiB more room in {HOME}, because the present data stays{kept.hint()}")


def check_programs(name: str) -> None:
    # Debian 12's Patroni cannot run the new version, even if another source has provided that.
    patroni_major = int(node.run("dpkg-query", "--show", "--showformat=${Version}", "patroni").split(".")[0])
    if patroni_major < 4:
        raise Failure(f"PostgreSQL {NEW_MAJOR} needs Debian 13, so upgrade {name} first; see `windlass help node-upgrades`")
    if not (node.VERSIONS / f"{NEW_MAJOR}/bin/postgres").exists():
        raise Failure(f"install the package postgresql-{NEW_MAJOR} on {name}")


def check_extensions(name: str) -> None:
    missing = [
        f"{extension} (in {database})"
        for database in servers.databases(servers.LOCAL)
        for extension in servers.column(servers.LOCAL, "SELECT extname FROM pg_extension", database)
        if not Path(f"/usr/share/postgresql/{NEW_MAJOR}/extension/{extension}.control").exists()
    ]
    if missing:
        raise Failure(
            f"{name} lacks these extensions for PostgreSQL {NEW_MAJOR}: {', '.join(missing)}."
            f" Install their packages (postgresql-{NEW_MAJOR}-…) on every member, if that version still has them"
        )


def preview_upgrade() -> None:
    if servers.column(servers.LOCAL, "SELECT spcname FROM pg_tablespace WHERE spcname !~ '^pg_'"):
        raise Failure("tablespaces are not supported, so move their tables to pg_default and drop them")
    with node.data_lock():
        try:
            conversion.rehearse()
        finally:
            replacement.finish()
    size = kept.size(DATA / "base")
    print(f"{node.config().name} will convert {size // MIB} MiB to PostgreSQL {NEW_MAJOR}")
    if BACKUPS.exists() and BACKUPS.stat().st_dev == HOME.stat().st_dev and (missing := data.missing_room(2 * size)) > 0:
        print(f"warning: backups stop until a new base backup fits on this disk, which may lack up to {missing // MIB + 1} MiB")
    for slot in slots.logical():
        print(f"warning: the logical slot {slot.name} is lost")
    for database in servers.databases(servers.LOCAL):
        for line in servers.column(servers.LOCAL, LEFT_BEHIND, database):
            print(f"warning: in {database}, {line}")
