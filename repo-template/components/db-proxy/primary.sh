#!/bin/sh
# Succeeds if this node's proxy sees exactly one primary. It waits as long as a new connection would, for a switchover.
set -eu
for _ in $(seq 10); do
    count=$(echo 'show stat' | socat - UNIX:/run/windlass-db-proxy/stats | awk -F , '$1 == "postgresql" && $2 == "BACKEND" { print $20 }')
    [ "$count" != 1 ] || exit 0
    sleep 1
done
if [ -n "$count" ]; then echo "the proxy sees $count primaries"; else echo 'the proxy does not answer'; fi
exit 1
