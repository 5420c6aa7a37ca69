#!/bin/sh
# Gives the running server the settings of the live file, and for those that were taken out what a restart would.
set -eu
[ "$(systemctl show --property=NeedDaemonReload --value mariadb)" != yes ] || systemctl daemon-reload
systemctl restart windlass-galera-guard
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

# The value of the setting $1 in the other option files, or its default.
fallback() {
    value=$(HOME=/nonexistent my_print_defaults --mysqld | sed -n "s/^--$(echo "$1" | sed 's/[-_]/[-_]/g')=//Ip" | tail -n 1)
    if [ -n "$value" ]; then literal "$value"; else echo DEFAULT; fi
}

statements() {
    touch "$before"
    while read -r name; do
        grep -q "^$name *=" "$file" || printf 'SET GLOBAL %s = %s;\n' "$(echo "$name" | tr - _)" "$(fallback "$name")"
    done <"$before"
    grep '=' "$file" | while read -r name _ value; do
        printf 'SET GLOBAL %s = %s;\n' "$(echo "$name" | tr - _)" "$(literal "$value")"
    done
}

sql=$(statements)
# First, so that going back finds a setting that was new.
sed -n 's/ *=.*//p' "$file" >"$before"
printf '%s\n' "$sql" | mariadb
/usr/local/sbin/windlass-galera warn || true
