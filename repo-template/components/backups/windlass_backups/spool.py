"""The dumps that wait on a node for the store. No pull, however slow, makes them pile up."""

from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from . import system

# A file in a dump that no further pull gets.
EXPIRED = ".expired"


def expire(dumps: Iterable[Path]) -> None:
    """Deletes each now, or at the end of the pull that is reading it."""
    for dump in dumps:
        # On a full disk, deleting matters more.
        with suppress(OSError):
            (dump / EXPIRED).touch()
        system.expire("spool", [dump])


@contextmanager
def current(folder: Path) -> Iterator[list[str]]:
    """The names of the dumps, which stay meanwhile."""
    try:
        with ExitStack() as held:
            with system.reading("spool"):
                dumps = [dump for dump in folder.glob("[!.]*") if not (dump / EXPIRED).exists()]
                for dump in dumps:
                    held.enter_context(system.holding(dump))
            yield [dump.name for dump in dumps]
    finally:
        system.expire("spool", [dump for dump in folder.glob("[!.]*") if (dump / EXPIRED).exists()])
