#!/bin/bash
# Builds the root file system of an image with Debian 12's MariaDB, for `docker import`, and prints the path of the tar.
# Like the official image, it has the user mysql, no programs named mysql*, and starts with `docker-entrypoint.sh mariadbd`.
set -euo pipefail
# shellcheck source=tests/lab/images/recipe.sh
. "$(dirname "$(readlink -f "$0")")/recipe.sh"

begin mariadb mariadb-start.sh
unpack mariadb-server,tzdata
take /usr/sbin/mariadbd /usr/bin/{mariadb,my_print_defaults,resolveip} /usr/bin/mariadb-{admin,dump,tzinfo-to-sql} \
    /usr/share/mysql /usr/share/zoneinfo/Europe
cp "$unpacked/usr/bin/mariadb-install-db" "$root/usr/bin/"
add_user mysql 999 /var/lib/mysql
install -d -m 1777 "$root/run/mysqld"
mkdir -p "$root"/{docker-entrypoint-initdb.d,etc/mysql/conf.d,usr/lib/mysql/plugin}
printf '%s\n' '[mariadbd]' skip-name-resolve character-set-server=utf8mb4 innodb-buffer-pool-size=32M innodb-log-file-size=16M \
    '!includedir /etc/mysql/conf.d/' >"$root/etc/mysql/my.cnf"
install -D "$here/mariadb-start.sh" "$root/usr/local/bin/docker-entrypoint.sh"
finish
