#!/bin/sh
# Gives the running server the settings of the live file, and the defaults of those that were taken out.
set -eu
file=/etc/mysql/mariadb.conf.d/93-windlass-live.cnf
before=/var/lib/windlass-galera.live

statements() {
    touch "$before"
    while read -r name; do
        grep -q "^$name *=" "$file" || echo "SET GLOBAL $(echo "$name" | tr - _) = DEFAULT;"
    done <"$before"
    grep '=' "$file" | while read -r name _ value; do
        case $value in
        [0-9]*[KMG]) value=$(numfmt --from=iec "$value") ;;
        true | false) ;;
        '' | *[!0-9.]*) value="'$(printf %s "$value" | sed "s/['\\]/&&/g")'" ;;
        esac
        printf 'SET GLOBAL %s = %s;\n' "$(echo "$name" | tr - _)" "$value"
    done
}

sql=$(statements)
# First, so that going back finds a setting that was new.
sed -n 's/ *=.*//p' "$file" >"$before"
printf '%s\n' "$sql" | mariadb
