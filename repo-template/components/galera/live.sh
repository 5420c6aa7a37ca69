#!/bin/sh
# Gives the running server the settings of the live file, and the defaults of those that were taken out.
set -eu
[ "$(systemctl show --property=NeedDaemonReload --value mariadb)" != yes ] || systemctl daemon-reload
file=/etc/mysql/mariadb.conf.d/93-windlass-live.cnf
before=/var/lib/windlass-galera.live

# The value $1 of an option file, as SQL writes it.
literal() {
    value=$(printf '%s\n' "$1" | sed -E "s/^([\"'])(.*)\\1\$/\\2/")
    upper=$(printf '%s\n' "$value" | tr '[:lower:]' '[:upper:]')
    if printf '%s\n' "$upper" | grep -qxE '[0-9]+[KMGTPE]'; then
        numfmt --from=iec "$upper"
    elif printf '%s\n' "$upper" | grep -qxE -- '-?[0-9]*\.?[0-9]+|TRUE|FALSE'; then
        printf '%s\n' "$upper"
    else
        printf "'%s'\n" "$(printf %s "$value" | sed "s/['\\]/&&/g")"
    fi
}

statements() {
    touch "$before"
    while read -r name; do
        grep -q "^$name *=" "$file" || echo "SET GLOBAL $(echo "$name" | tr - _) = DEFAULT;"
    done <"$before"
    grep '=' "$file" | while read -r name _ value; do
        printf 'SET GLOBAL %s = %s;\n' "$(echo "$name" | tr - _)" "$(literal "$value")"
    done
}

sql=$(statements)
# First, so that going back finds a setting that was new.
sed -n 's/ *=.*//p' "$file" >"$before"
printf '%s\n' "$sql" | mariadb
