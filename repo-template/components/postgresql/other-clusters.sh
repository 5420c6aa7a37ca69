#!/bin/sh
# Debian's package creates a cluster `main`, whose port and socket the component needs.
# Prints a `blocks:` line for such a cluster that is in use. With `disable`, one that has never run stays off at boot.
set -eu
command -v pg_lsclusters >/dev/null || exit 0
pg_lsclusters --no-header | while read -r version name port _ _ data _; do
    [ "$port" = 5432 ] || continue
    start=/etc/postgresql/$version/$name/start.conf
    # The listed status would count the component's own server, which has the same port.
    if [ ! -e "$data/postmaster.pid" ] && grep -qsE '^(manual|disabled)' "$start"; then continue; fi
    if [ -e "$data/postmaster.opts" ]; then
        echo "blocks: the PostgreSQL cluster $version/$name uses port 5432. Give it another port, or stop it and write \`manual\` into $start"
    elif [ "${1:-}" = disable ]; then
        echo manual >"$start"
    fi
done
