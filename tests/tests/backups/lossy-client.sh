#!/bin/sh
# MariaDB's client, which loses its connection `before` or `after` a RENAME, as /run/lose says.
case $* in *--binary-mode*) ;; *) exec /usr/bin/mariadb "$@" ;; esac
input=$(mktemp)
cat >"$input"
grep -q '^RENAME TABLE' "$input" || exec /usr/bin/mariadb "$@" <"$input"
case $(cat /run/lose) in before) place=i ;; *) place=a ;; esac
rm /run/lose "$0"
sed "/^RENAME TABLE/$place KILL CONNECTION_ID(); DO 0;" "$input" | /usr/bin/mariadb "$@"
