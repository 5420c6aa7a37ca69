#!/bin/sh
# Starts or reloads the proxy. After a failed reload HAProxy's old process goes on, so wait for a new one.
set -eu
unit=windlass-db-proxy
process() { echo 'show info' | socat - "UNIX:/run/$unit/stats" 2>/dev/null | sed -n 's/^Pid: //p'; }

old=$(process)
# This also reloads the unit files.
systemctl enable --quiet "$unit"
systemctl reload-or-restart "$unit"
for _ in $(seq 100); do
    new=$(process)
    if [ -n "$new" ] && [ "$new" != "$old" ]; then exit; fi
    sleep 0.2
done
echo "$unit has not loaded its new configuration" >&2
exit 1
