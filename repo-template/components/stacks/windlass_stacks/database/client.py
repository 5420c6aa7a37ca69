"""sql|dump|connect|queries STACK SERVICE DATABASE [OPTION...]: the tasks of `windlass db`, for a database in a container."""

import os
import sys
from dataclasses import dataclass, replace

from windlass_lib import docker
from windlass_lib.docker import Json
from windlass_lib.process import run
from windlass_lib.sql import activity, streams
from windlass_lib.sql.streams import Endpoint

from ..definitions import Service, load
from ..errors import NOT_HERE, StepError
from ..handover import instances
from ..one_off import relay
from . import mariadb, plan as database_plan
from .mariadb import MariaDb
from .source import Source

POSTGRES_LOGIN = 'printf "%s\\n%s\\n%s" "${PGPORT:-5432}" "$PGUSER" "$PGPASSWORD"'
PRELOAD = "add `-c shared_preload_libraries=pg_stat_statements` to the service's `command`"
PERFORMANCE_SCHEMA = "add `--performance-schema=ON` to the service's `command`"


@dataclass(frozen=True)
class Server:
    service: Service
    details: Json

    def enter(self) -> tuple[str, ...]:
        return "docker", "exec", "-i", self.details["Id"]

    def enter_for_owner(self, has_terminal: bool = False) -> tuple[str, ...]:
        """For a command whose output goes over the owner's link, which may be slow."""
        prefix = ("docker", "exec", "-it") if has_terminal else (sys.executable, "-BPsm", relay.__name__)
        return *prefix, self.details["Id"]

    def choose(self, wanted: str, present: list[str]) -> str:
        environment = dict(entry.partition("=")[::2] for entry in self.details["Config"]["Env"])
        return database_plan.choose_for_client(wanted, present, environment)

    def relay(self, engine: str, database: str, login: str) -> None:
        """From within its network, which the node may have no route to. Images trust 127.0.0.1 without a password."""
        port, user, password = login.split("\n", 2)
        addresses = [network["IPAddress"] for network in self.details["NetworkSettings"]["Networks"].values()]
        endpoint = Endpoint(engine, next(filter(None, addresses), "127.0.0.1"), int(port), database, user, password)
        streams.relay(endpoint, "nsenter", f"--target={self.details['State']['Pid']}", "--net")


def _become(command: list[str]) -> None:
    os.execvp(command[0], command)


def _use_postgres(verb: str, server: Server, wanted: str, options: list[str]) -> None:
    source = Source(server.enter(), server.service.server.data)
    source = replace(source, database=server.choose(wanted, source.databases()))
    match verb:
        case "sql":
            _become(replace(source, enter=server.enter_for_owner(sys.stdin.isatty())).command("psql", *options))
        case "dump":
            source = replace(source, enter=server.enter_for_owner())
            streams.dump(source.database, source.command("pg_dump", *streams.PG_DUMP_OPTIONS))
        case "connect":
            server.relay("postgresql", source.database, run(*source.command("sh", "-c", POSTGRES_LOGIN)))
        case "queries":
            print(activity.of_postgresql(source.sql, source.database, PRELOAD))


def _use_mariadb(verb: str, server: Server, wanted: str, options: list[str]) -> None:
    source = MariaDb(server.enter())
    database = server.choose(wanted, source.databases())
    match verb:
        case "sql":
            interactive = MariaDb(server.enter_for_owner(sys.stdin.isatty()))
            _become(interactive.command(mariadb.CLIENT, f"--database={database}", *options))
        case "dump":
            source = MariaDb(server.enter_for_owner())
            streams.dump(database, source.command(mariadb.DUMP, *streams.MARIADB_DUMP_OPTIONS, "--", database))
        case "connect":
            server.relay("mariadb", database, run(*source.command(mariadb.LOGIN)))
        case "queries":
            print(activity.of_mariadb(source.sql, database, PERFORMANCE_SCHEMA))


def main(verb: str, stack: str, name: str, database: str, *options: str) -> int:
    try:
        service = database_plan.choose_server(load(stack), name)
        if not (found := instances.containers(service)):
            return NOT_HERE
        server = Server(service, docker.call("GET", f"/containers/{found[0]['Id']}/json"))
        (_use_postgres if service.engine == "postgres" else _use_mariadb)(verb, server, database, list(options))
    except StepError as error:
        print(*(f"  | {line}" for line in error.output), f"error: {error}", sep="\n", file=sys.stderr)
        return error.status
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
