#!/bin/sh
# Starts or reloads the health report on a member of Galera, and stops it on any other node.
set -eu
unit=windlass-db-health
systemctl daemon-reload

if [ ! -e /etc/windlass/db-health/listen ]; then
    systemctl stop "$unit" 2>/dev/null || true
    rm -f "/etc/systemd/system/mariadb.service.wants/$unit.service"
    exit
fi

# Not a DynamicUser: MariaDB must be able to look up its name.
systemd-sysusers --inline "u $unit - \"Health report of Galera\""
systemctl enable --quiet "$unit"
systemctl reload-or-restart "$unit"

# So that a proxy that starts next can use this member at once.
read -r address port </etc/windlass/db-health/listen
for _ in $(seq 100); do
    if printf 'GET / HTTP/1.0\r\n\r\n' | socat -t 3 - "TCP:$address:$port" 2>/dev/null | grep -q ' 200 '; then exit; fi
    sleep 0.2
done
echo "$unit does not report this member as healthy" >&2
exit 1
