"""load KEY REPLACE FROM SORT  the task `load`, with the dump on standard input
receive                     PostgreSQL's side of the task `move-database`
stage LIVE                  loads standard input for a database of PostgreSQL, and prints the name that it has meanwhile
swap LIVE LOADED            replaces a database of PostgreSQL by another
"""

import json
import os
import shlex
import signal
import subprocess
from pathlib import Path
from typing import Any

from windlass_lib.errors import Failure, NotHere

from . import load_plan, loading
from .loading import Engine, tell
from .mariadb import MariaDB
from .mariadb_client import Login
from .order_plan import Request, Sort

FOLDER = Path("/etc/windlass/databases")


def _read(name: str) -> Any:
    return json.loads((FOLDER / name).read_bytes())


def _find_primary() -> None:
    done = subprocess.run(["windlass-postgresql", "exec", "env", "-0"], input="", stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        raise NotHere("this node cannot reach PostgreSQL's primary")
    os.environ.update(entry.partition("=")[::2] for entry in done.stdout.split("\0") if entry.startswith("PG"))


def _postgresql(database: str, sort: Sort, command: str = "", must_compare: bool = False) -> Engine:
    # Nodes with only Galera lack its library.
    from .postgresql import PostgreSQL

    _find_primary()
    definitions = (json.loads(path.read_bytes()) for path in FOLDER.glob("postgresql/defined/*.json"))
    is_fixed = any(definition["name"] == database and definition["locale"] for definition in definitions)
    return PostgreSQL(database, Request(sort, command, is_fixed), must_compare)


def _stage(live: str) -> None:
    engine = _postgresql(live, Sort.TARGET)
    loading.stage(engine, may_replace=True)
    print(engine.staging)


def _swap(live: str, loaded: str) -> None:
    from .postgresql_session import Session
    from .postgresql_swap import swap

    _find_primary()
    loading.finish_regardless()
    print(*swap(Session("template1"), live, loaded) or ["No data was replaced."])


def _defined(key: str, sort: Sort, command: str) -> Engine:
    in_mariadb, in_postgresql = ([path.stem for path in FOLDER.glob(f"{part}defined/*.json")] for part in ("", "postgresql/"))
    if key in in_postgresql:
        return _postgresql(_read(f"postgresql/defined/{key}.json")["name"], sort, command)
    if key not in in_mariadb:
        raise NotHere(f"this node has no database {key}; it has: {', '.join(sorted(in_mariadb + in_postgresql)) or 'none'}")
    name = _read(f"defined/{key}.json")["name"]
    return MariaDB(Login(f"--host={_read('node.json')['address']}", name, _read(f"passwords/{key}.json")[name], name))


def _load(key: str, may_replace: bool, source: str, sort: Sort) -> None:
    arguments = [key, *(["replace=true"] if may_replace else []), *([f"from={source}"] if source else [])]
    engine = _defined(key, sort, f"windlass run databases load {shlex.join(arguments)}")
    rows = loading.stage(engine, may_replace, source, needs_tables=True)
    print(f"Loaded {load_plan.summary(rows)} into {engine.database}.", *loading.swap(engine), sep="\n")


def _receive(order: dict[str, Any]) -> None:
    """The sender waits for the first line, and names the size of its database."""
    if "sort" not in order:
        raise Failure("this needs a newer version of stacks: run `windlass component update` first")
    engine = _postgresql(order["database"], Sort(order["sort"]), order["command"], must_compare=not order["is_trial"])
    load_plan.require_empty(engine.database, [] if order["may_replace"] else engine.filled())
    engine.discard()
    print("ready", flush=True)
    with open(0, "rb", buffering=0, closefd=False) as unbuffered:
        size = unbuffered.readline()
    if not size:
        # The sender has printed why.
        raise SystemExit(1)
    loading.require_room(engine, int(size))
    rows = loading.stage(engine, order["may_replace"])
    if order["is_trial"]:
        engine.discard()
        tell("The cluster accepts its schema.")
        if filled := engine.filled():
            tell(f"The present data of {engine.database} ({load_plan.listed(filled)}) will be kept under another name.")
    else:
        tell("\n".join([f"Copied {load_plan.summary(rows)}. All checksums match.", *loading.swap(engine)]))


def _run(words: list[str]) -> None:
    match words:
        case ["load", key, replace, source, sort]:
            _load(key, replace == "true", source, Sort(sort))
        case ["receive"]:
            _receive(json.loads(os.environ["WINDLASS_STEP"]))
        case ["stage", live]:
            _stage(live)
        case ["swap", live, loaded]:
            _swap(live, loaded)
        case _:
            raise SystemExit(__doc__)


def main(words: list[str]) -> int:
    for number in loading.SIGNALS:
        signal.signal(number, signal.default_int_handler)
    try:
        _run(words)
    except Failure as failure:
        tell("error: " + "".join(letter if letter.isprintable() else "?" for letter in str(failure)))
        return failure.status
    except KeyboardInterrupt:
        return 130
    return 0
