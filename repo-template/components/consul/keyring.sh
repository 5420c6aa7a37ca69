#!/bin/sh
# Makes the key of gossip.json the only one of all $1 servers: they learn it, use it, and forget the others.
# Ends with 75 while one is away, which could not come back without the key. Keys are never arguments.
set -eu
keyring() { curl -fsS --max-time 30 "$@" http://127.0.0.1:8500/v1/operator/keyring; }
with() { printf '{ "Key": "%s" }' "$2" | keyring --request "$1" --data @- >/dev/null || exit 75; }

new=$(sed -n 's/.*"encrypt": "\(.*\)".*/\1/p' /etc/windlass/consul/gossip.json)
alive=$(consul members -status=alive | grep -c ' server ') || true
[ "$alive" -ge "$1" ] || { echo "$alive of $1 servers are there"; exit 75; }
with POST "$new"
with PUT "$new"
listed=$(keyring) || exit 75
for key in $(printf %s "$listed" | grep -oE '[A-Za-z0-9+/]{22,43}={1,2}' | sort -u); do
    [ "$key" = "$new" ] || with DELETE "$key"
done
