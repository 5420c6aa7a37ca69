"""Decides how a job gets its room within the backups' share of a disk. No I/O."""

from dataclasses import dataclass

# The parts of the backups' share that a node's own logs may take: MariaDB's once they are copied, and PostgreSQL's archive.
BINLOG_SHARE, ARCHIVE_SHARE = 0.05, 0.2
# What an empty scratch server writes, including its own logs.
EMPTY_SERVER_BYTES = 200 << 20


@dataclass(frozen=True)
class Usage:
    """In bytes, without what running jobs are writing."""

    total: int
    # What remains if every backup goes that may.
    indispensable: int


@dataclass(frozen=True)
class Grant:
    # The oldest backups go until the total is at most this.
    target: int
    # The job fails when its files exceed this. It is negative if no job may begin.
    allowance: int


def grant(limit: int, usage: Usage, expected: int) -> Grant:
    """Nothing is deleted for a job that cannot fit. It may still try the free room, because `expected` is an estimate.

    A job that outgrows its estimate borrows what could be deleted, and that goes only after it has succeeded.
    """
    if usage.indispensable + expected > limit:
        return Grant(usage.total, limit - usage.total)
    return Grant(limit - expected, limit - usage.indispensable)


def scratch_bytes(data: int) -> int:
    """A drill holds the restored data, an export of its largest database, and that database once more."""
    return EMPTY_SERVER_BYTES + data * 5 // 2
