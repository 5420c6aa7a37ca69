"""The failures of backups and restores."""

import subprocess
import zlib

from windlass_lib.errors import Failure


class DiskFull(Failure):
    """Free space has fallen to the reserve."""


class OverLimit(DiskFull):
    """Backups would exceed their share of the disk."""


class Stalled(Failure):
    def __init__(self, seconds: float) -> None:
        super().__init__(f"timed out after {seconds:.0f} seconds without progress")


class HalfReplaced(Failure):
    """A restore has failed and could not be undone, so applications must not start."""


class Unreplayable(Failure):
    """The sandbox reports it through this exit status."""

    STATUS = 65


class ChangedMeanwhile(Failure):
    """A database's file was sent without a copy, and changed. The node reports it through this exit status."""

    STATUS = 76


class ProcessFailure(Failure):
    def __init__(self, message: str, status: int) -> None:
        super().__init__(message)
        self.status = status


# Also what damaged or malformed data raises, so that one bad backup does not stop the others.
EXPECTED = (
    Failure,
    OSError,
    ValueError,
    LookupError,
    TypeError,
    ArithmeticError,
    EOFError,
    RecursionError,
    zlib.error,
    subprocess.SubprocessError,
)
