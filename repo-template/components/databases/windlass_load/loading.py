"""The stages of a load, for either engine. The live database changes only in `swap`."""

import os
import shutil
import signal
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import Future, wait
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Protocol

from windlass_lib.errors import Failure

from . import load_plan
from .stream import Input

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
SECONDS_BETWEEN_REPORTS = 15


class Engine(Protocol):
    NAME: str
    database: str
    staging: str
    folder: Path

    def filled(self) -> list[str]: ...
    def discard(self) -> None: ...
    def create(self) -> None: ...
    def load(self, chunks: Iterator[bytes], source: str) -> list[int]: ...
    def swap(self) -> list[str]: ...


def tell(line: str) -> None:
    print(line, file=sys.stderr, flush=True)


def require_room(engine: Engine, size: int = 0) -> None:
    disk = shutil.disk_usage(next(folder for folder in (engine.folder, *engine.folder.parents) if folder.exists()))
    if load_plan.room(disk.total, disk.free) < size:
        needed = f" for {size >> 20:,} MB and a reserve" if size else ""
        raise Failure(f"only {disk.free >> 20:,} MB are free in {engine.folder}, which is too little{needed}")


def finish_regardless() -> None:
    """Windlass ends an interrupted task by signalling its process group."""
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    with suppress(PermissionError):
        os.setsid()


@contextmanager
def _discarding(engine: Engine) -> Iterator[None]:
    try:
        yield
    except BaseException as error:
        finish_regardless()
        try:
            engine.discard()
        except Failure:
            tell(f"The unfinished copy stays in the database {engine.staging}, until the next load drops it.")
        if isinstance(error, Failure):
            raise Failure(f"{error}. {engine.database} is unchanged") from error
        raise


def stage(engine: Engine, may_replace: bool, source: str = "", needs_tables: bool = False) -> list[int]:
    """Loads standard input, and returns the number of rows in each table."""
    load_plan.require_empty(engine.database, [] if may_replace else engine.filled())
    engine.discard()
    with _discarding(engine):
        require_room(engine)
        engine.create()
        rows = _watched_load(engine, source)
        if needs_tables and not rows:
            raise Failure("the dump has no tables")
        # An application may have written meanwhile.
        load_plan.require_empty(engine.database, [] if may_replace else engine.filled())
    return rows


def _watched_load(engine: Engine, source: str) -> list[int]:
    """In a thread, because signals and a full disk must also end a statement that runs for an hour."""
    dump, reported = Input(sys.stdin.fileno()), time.monotonic()
    result: Future[list[int]] = Future()

    def work() -> None:
        try:
            result.set_result(engine.load(dump.sql(engine.NAME), source))
        except Exception as error:
            result.set_exception(error)

    threading.Thread(target=work, daemon=True).start()
    while not wait([result], timeout=0.2).done:
        require_room(engine)
        if time.monotonic() > reported + SECONDS_BETWEEN_REPORTS:
            reported = time.monotonic()
            tell(f"{dump.received / (1 << 20):,.1f} MB read" if dump.received else "waiting for the dump on standard input")
    return result.result()


def swap(engine: Engine) -> list[str]:
    finish_regardless()
    try:
        return engine.swap()
    finally:
        with suppress(Failure):
            engine.discard()
