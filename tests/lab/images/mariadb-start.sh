#!/bin/sh
# The entrypoint of the lab's MariaDB image. It reads the variables of the official image, and only at the first start.
set -eu

case ${1:--} in
-*) set -- mariadbd "$@" ;;
mariadbd) ;;
*) exec "$@" ;;
esac

# setting NAME: MARIADB_NAME or MYSQL_NAME, or the content of their _FILE, escaped for an SQL string.
setting() {
    value='' file=''
    eval "value=\${MARIADB_$1:-\${MYSQL_$1:-}} file=\${MARIADB_$1_FILE:-\${MYSQL_$1_FILE:-/dev/null}}"
    printf %s "${value:-$(cat "$file")}" | sed "s/[\\\\']/&&/g"
}

as_user=
if [ "$(id -u)" = 0 ]; then
    chown -R mysql:mysql /var/lib/mysql
    as_user=--user=mysql
fi
if [ ! -d /var/lib/mysql/mysql ]; then
    root=$(setting ROOT_PASSWORD) database=$(setting DATABASE) user=$(setting USER)
    [ -z "$(setting RANDOM_ROOT_PASSWORD)" ] || root=$(cat /proc/sys/kernel/random/uuid)
    [ -n "$root" ] || { echo 'no root password is set' >&2; exit 1; }
    mariadb-install-db $as_user --datadir=/var/lib/mysql --rpm --auth-root-authentication-method=normal --skip-test-db
    "$@" $as_user --skip-networking &
    until mariadb-admin -uroot --silent ping; do kill -0 $!; sleep 0.2; done
    mariadb-tzinfo-to-sql /usr/share/zoneinfo | mariadb -uroot mysql
    {
        echo "DELETE FROM mysql.global_priv WHERE host != 'localhost'; FLUSH PRIVILEGES; SET PASSWORD = PASSWORD('$root');"
        echo "GRANT ALL ON *.* TO root IDENTIFIED BY '$root' WITH GRANT OPTION;"
        [ -z "$user" ] || echo "CREATE USER '$user' IDENTIFIED BY '$(setting PASSWORD)';"
        [ -z "$database" ] || echo "CREATE DATABASE \`$database\`; USE \`$database\`;"
        [ -z "$user" ] || [ -z "$database" ] || echo "GRANT ALL ON \`$(echo "$database" | sed 's/_/\\_/g')\`.* TO '$user';"
        for script in /docker-entrypoint-initdb.d/*.sql; do [ ! -e "$script" ] || cat "$script"; done
    } | mariadb -uroot --default-character-set=utf8mb4
    kill $!
    wait
fi
exec "$@" $as_user
