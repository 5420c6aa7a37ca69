"""Decides which passwords an update must change inside a database, which reads them only when it is created. No I/O."""

import re
from dataclasses import dataclass, field

from windlass_lib.docker import Json

from ..swarm.spec import command_of, container_of, environment_of

# They run in the database's image, and get OLD and NEW as variables or files. `printf` is built into the shell, so no
# password becomes an argument. The login with NEW makes them repeatable. Without CHANGE they only log in.
READ = """
[ ! -e /run/secrets/ACCOUNT ] || ACCOUNT=$(cat /run/secrets/ACCOUNT)
[ ! -e /run/secrets/OLD ] || OLD=$(cat /run/secrets/OLD)
[ ! -e /run/secrets/NEW ] || NEW=$(cat /run/secrets/NEW)
"""
POSTGRES = r"""
export NEW PGCONNECT_TIMEOUT=10
run() {
    { [ -z "$CHANGE" ] || printf '%s\n' '\set new `printf %s "$NEW"`' '\set ON_ERROR_STOP off' \
        'SET log_statement = none; SET log_min_duration_statement = -1; SET log_min_error_statement = panic;' \
        '\set ON_ERROR_STOP on' "ALTER ROLE SESSION_USER PASSWORD :'new';"
    } | PGPASSWORD=$1 psql -Xqw -h "$ADDRESS" -p "${PORT:-5432}" -U "$ACCOUNT" -d "$2"
}
{ run "$OLD" postgres || run "$NEW" postgres || run "$OLD" template1 || run "$NEW" template1; } >/dev/null 2>&1
"""
MYSQL = r"""
client=$(command -v mariadb || command -v mysql)
rest=$NEW quoted=
while [ "$rest" != "${rest#*\'}" ]; do quoted="$quoted${rest%%\'*}''" rest=${rest#*\'}; done
quoted="'$quoted$rest'"
run() {
    printf '%s\n' "SET sql_mode = NO_BACKSLASH_ESCAPES;" "$1" |
        "$client" --no-defaults --binary-mode --default-character-set=utf8mb4 --connect-timeout=10 -NB \
            -h "$ADDRESS" -P "${PORT:-3306}" -u "$ACCOUNT" 2>/dev/null
}
export MYSQL_PWD="$OLD"
version=$(run 'SELECT VERSION();') || { MYSQL_PWD=$NEW; version=$(run 'SELECT VERSION();'); } || exit
case $version in
*MariaDB* | 5.[56].*) sql="SET PASSWORD = PASSWORD($quoted);" ;;
*) sql="SET PASSWORD = $quoted;" ;;
esac
[ "$ACCOUNT" != root ] || sql="ALTER USER IF EXISTS root@localhost IDENTIFIED BY $quoted; $sql"
[ -z "$CHANGE" ] || run "$sql"
"""
SCRIPTS = {"postgres": POSTGRES, "mariadb": MYSQL, "mysql": MYSQL}
PORT_OPTION = re.compile(r"(?:^|\s)(?:-[pP] ?|(?:--)?port[= ])(\d+)")
PORT_VARIABLES = {"postgres": "PGPORT POSTGRESQL_PORT_NUMBER"}
PORT_VARIABLES |= dict.fromkeys(("mariadb", "mysql"), "MYSQL_TCP_PORT MARIADB_PORT_NUMBER MYSQL_PORT_NUMBER")


@dataclass(frozen=True)
class Account:
    """The variables that define it. Of each list, the first that is set counts."""

    passwords: str
    users: str = ""
    default_user: str = ""


ACCOUNTS = {
    "postgres": [
        Account("POSTGRES_PASSWORD POSTGRESQL_PASSWORD", "POSTGRES_USER POSTGRESQL_USERNAME POSTGRESQL_USER", "postgres"),
        Account("POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD", default_user="postgres"),
    ],
    "mariadb": [
        Account("MARIADB_PASSWORD MYSQL_PASSWORD", "MARIADB_USER MYSQL_USER"),
        Account("MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD", default_user="root"),
    ],
    "mysql": [Account("MYSQL_PASSWORD", "MYSQL_USER"), Account("MYSQL_ROOT_PASSWORD", default_user="root")],
    # These have no script, so a change is refused.
    "mongo": [
        Account(
            "MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD",
            "MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER",
            "root",
        ),
        Account("MONGODB_PASSWORD", "MONGODB_USERNAME"),
    ],
    "influxdb": [
        Account("DOCKER_INFLUXDB_INIT_PASSWORD INFLUXDB_ADMIN_PASSWORD", "DOCKER_INFLUXDB_INIT_USERNAME INFLUXDB_ADMIN_USER"),
        Account("DOCKER_INFLUXDB_INIT_ADMIN_TOKEN", default_user="admin"),
    ],
    "elasticsearch": [Account("OPENSEARCH_INITIAL_ADMIN_PASSWORD", default_user="admin")],
    "neo4j": [Account("NEO4J_AUTH", default_user="neo4j")],
    "mssql": [Account("MSSQL_SA_PASSWORD SA_PASSWORD", default_user="sa")],
}


@dataclass(frozen=True)
class Value:
    """A variable's text, or the file that its form with _FILE names."""

    text: str = field(default="", repr=False)
    # `Secret` or `Config`, with the name, which follows from the content.
    kind: str = ""
    name: str = ""
    id: str = field(default="", compare=False)
    # A file that is not from Git, so its content is unknown.
    path: str = ""
    variable: str = field(default="", compare=False)


@dataclass(frozen=True)
class Change:
    user: Value
    old: Value
    new: Value

    @property
    def is_known(self) -> bool:
        return not (self.user.path or self.old.path or self.new.path)


def _value(spec: Json, variables: str, default: str = "") -> Value:
    environment = environment_of(spec)
    for variable in variables.split():
        if text := environment.get(variable):
            return Value(text, variable=variable)
        if path := environment.get(f"{variable}_FILE"):
            for kind in ("Secret", "Config"):
                for file in container_of(spec).get(f"{kind}s", []):
                    if file["File"]["Name"] in (path, path.removeprefix("/var")):
                        return Value(kind=kind, name=file[f"{kind}Name"], id=file[f"{kind}ID"], variable=variable)
            return Value(path=path, variable=variable)
    return Value(default)


def changes(engine: str, old: Json, new: Json) -> list[Change]:
    found = []
    for account in ACCOUNTS.get(engine, []):
        old_user, user = (_value(side, account.users, account.default_user) for side in (old, new))
        before, after = (_value(side, account.passwords) for side in (old, new))
        # Without the variables, the account stays as it is.
        if Value() not in (user, after) and (old_user, before) != (user, after):
            found.append(Change(user, before, after))
    return found


def client(engine: str, change: Change, server: Json, address: str, only_login: bool) -> Json:
    """The container that makes the change in the server with this specification."""
    option = PORT_OPTION.search(command_of(server))
    port = option[1] if option else _value(server, PORT_VARIABLES[engine]).text
    result: Json = {
        "Image": container_of(server)["Image"],
        "Command": ["sh", "-c", READ + SCRIPTS[engine]],
        "Env": [f"ADDRESS={address}", f"PORT={port}", f"CHANGE={'' if only_login else 'yes'}"],
    }
    for name, value in (("ACCOUNT", change.user), ("OLD", change.old), ("NEW", change.new)):
        # As in the server's specification, so Swarm expands it to the same text.
        result["Env"].append(f"{name}={value.text}")
        if kind := value.kind:
            target = {"Name": f"/run/secrets/{name}", "UID": "0", "GID": "0", "Mode": 0o444}
            result.setdefault(f"{kind}s", []).append({f"{kind}ID": value.id, f"{kind}Name": value.name, "File": target})
    return result
