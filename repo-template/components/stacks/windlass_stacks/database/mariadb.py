"""Reaches a stack's MariaDB or MySQL with the programs of its own container."""

from dataclasses import dataclass

from windlass_lib.process import run

# No password leaves the container. Many images have a random one for root.
CONNECT = """
setting() {
    eval "value=\\${MARIADB_$1:-\\${MYSQL_$1:-}} file=\\${MARIADB_$1_FILE:-\\${MYSQL_$1_FILE:-/dev/null}}"
    printf %s "${value:-$(cat "$file")}"
}
client=$(command -v mariadb || echo mysql) dump=$(command -v mariadb-dump || echo mysqldump)
export MYSQL_PWD="$(setting ROOT_PASSWORD)"
user=root
if ! "$client" --user=root --execute='DO 1' </dev/null >/dev/null 2>&1 && [ -n "$(setting USER)" ]; then
    user=$(setting USER) MYSQL_PWD=$(setting PASSWORD)
fi
set -- --user="$user" --default-character-set=utf8mb4 "$@"
"""
CLIENT, DUMP = 'exec "$client" "$@"', 'exec "$dump" "$@"'
# The application's account is the one that may connect from other hosts.
LOGIN = """
[ -z "$(setting USER)" ] || user=$(setting USER) MYSQL_PWD=$(setting PASSWORD)
printf '%s\\n%s\\n%s' "$("$client" --user="$user" -NBe 'SELECT @@port')" "$user" "$MYSQL_PWD"
"""
SYSTEM = ("information_schema", "mysql", "performance_schema", "sys")


@dataclass(frozen=True)
class MariaDb:
    # Runs a command in the container.
    enter: tuple[str, ...]

    def command(self, script: str, *options: str) -> list[str]:
        return [*self.enter, "sh", "-c", CONNECT + script, "sh", *options]

    def sql(self, script: str) -> str:
        return run(*self.command(CLIENT, "--raw", "-NB"), given=script.encode(), name="the container's database client")

    def databases(self) -> list[str]:
        """Without those that a restore has kept."""
        return [
            name for name in self.sql("SHOW DATABASES").splitlines() if name not in SYSTEM and not name.startswith("windlass_")
        ]
