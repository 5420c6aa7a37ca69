"""Restores a chain into a scratch MariaDB. Runs only within the sandbox, because a dump is a program."""

import gzip
import os
import re
import socket
import subprocess
import time
from contextlib import suppress
from pathlib import Path

from windlass_lib.errors import Failure, last_line
from windlass_lib.process import run

from ..mariadb import SESSION, Server
from ..restore.targets import Target
from ..system import Json, save_json
from . import drill as galera_drill, export as galera_export
from .chains import DEFAULTS, chains
from .divergence_plan import RowCount
from .plan import WORK_PREFIXES
from .replay import Replay

BACKUP, WORK = Path("/mnt/backup"), Path("/mnt/work")
ACCOUNT = "`windlass-scratch`@localhost"
SERVER = Server(("--no-defaults", f"--socket={WORK}/socket", "--user=windlass-scratch"), SESSION)


def _node_defaults(replay: Replay) -> list[str]:
    """What a logged statement leaves open must mean what it meant on the node."""
    settings = replay.facts.get("settings")
    if settings is None:
        # Release 0.3.0 recorded none, but its dumps begin with the version.
        with gzip.open(replay.chain.path / "dump.sql.gz") as dump:
            settings = {"character_set_collations": ""} if re.search(rb"Server version\t10\.", dump.read(1000)) else {}
    else:
        # MariaDB 10 lacks this setting, and behaves as if it were empty.
        settings = {"character_set_collations": ""} | settings
    return [f"--loose-{name}={settings[name]}" for name in DEFAULTS if name in settings]


def require_isolation() -> None:
    # systemd skips PrivateNetwork where the kernel refuses it.
    if len(Path("/proc/net/route").read_text().splitlines()) > 1:
        raise Failure("the scratch server cannot be cut off from the network on this machine")


def _start(replay: Replay) -> None:
    require_isolation()
    lower_case, page_size = int(replay.facts["lower_case"]), int(replay.facts.get("settings", {}).get("innodb_page_size", 16384))
    options = ["--no-defaults", f"--datadir={WORK}/data", f"--lower-case-table-names={lower_case}"]
    options += [f"--innodb-page-size={page_size}", "--innodb-log-file-size=32M"]
    # The store may share 1 GB with the live server. By default, each of these caches grows to 128 MB.
    options += ["--innodb-buffer-pool-size=48M", "--key-buffer-size=8M", "--aria-pagecache-buffer-size=8M"]
    options += ["--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=0", "--debug-no-sync"]
    run("mariadb-install-db", *options, "--skip-test-db", "--skip-name-resolve", "--auth-root-authentication-method=normal")
    (WORK / "init.sql").write_text(f"CREATE USER {ACCOUNT};\nGRANT ALL ON *.* TO {ACCOUNT} WITH GRANT OPTION;\n")
    options += [f"--socket={WORK}/socket", f"--init-file={WORK}/init.sql", "--skip-networking", *_node_defaults(replay)]
    # Whatever the node once accepted must load. The drill applies the node's rules afterwards.
    options += ["--max-allowed-packet=1G", "--innodb-strict-mode=0"]
    environment = os.environ | {"TZ": str(replay.facts.get("zone", "UTC"))}
    with (WORK / "server.log").open("wb") as log:
        server = subprocess.Popen(["mariadbd", *options], stdout=log, stderr=log, env=environment)
    while server.poll() is None:
        with suppress(OSError), socket.socket(socket.AF_UNIX) as probe:
            probe.connect(f"{WORK}/socket")
            return
        time.sleep(0.2)
    raise Failure(f"the scratch server does not start: {last_line((WORK / 'server.log').read_bytes())}")


def main(request: Json) -> None:
    """systemd kills the server when this ends."""
    (chain,) = chains(BACKUP)
    replay, out = Replay(SERVER, chain, WORK), WORK / "out"
    out.mkdir()
    _start(replay)
    if "what" in request:
        replay.load_dump()
        if not request.get("dump_only"):
            replay.load_logs(until=request["until"])
        elsewhere = [RowCount(*entry) for entry in request.get("elsewhere", [])]
        galera_export.write(replay, Target(request["what"]), out, request.get("room", {}), elsewhere)
    elif request.get("list"):
        replay.load_databases(request["until"])
        names = sorted(name for name in SERVER.databases() if name != "windlass" and not name.startswith(WORK_PREFIXES))
        save_json(out / "names.json", {"names": names})
    else:
        result, details = galera_drill.run(replay, WORK / "export", request.get("mark"))
        save_json(out / "names.json", details)
        print(result)
