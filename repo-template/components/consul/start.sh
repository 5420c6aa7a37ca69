#!/bin/sh
# Starts Consul anew.
#   start.sh first ADDRESS    it begins the cluster, with the data that is here
#   start.sh again            it finds the others
set -eu
data=/var/lib/private/consul
first=/run/windlass-consul.first

# This also reloads the units.
systemctl enable --quiet consul
systemctl stop consul
if [ "${WINDLASS_STEP:-}" = join ] && [ -d "$data/raft" ]; then
    # What is here does not count, and its gossip key may be an old one.
    rm -rf "$data.left"
    mkdir -m 700 "$data.left"
    find "$data" -mindepth 1 -maxdepth 1 ! -name node-id -exec mv -t "$data.left" {} +
fi
if [ "$1" = first ] && [ -n "${WINDLASS_GIVEN_UP:-}" ] && grep -rqsa :8300 "$data/raft"; then
    # Consul's way out of a lost majority: from now on it counts only itself.
    printf '[{ "id": "%s", "address": "%s:8300" }]\n' "$(cat "$data/node-id")" "$2" >"$data/raft/peers.json"
    chown --reference="$data/raft" "$data/raft/peers.json"
elif [ "$1" = first ]; then
    trap 'rm -f "$first"' EXIT
    echo FIRST=-bootstrap >"$first"
fi
systemctl start consul
until curl -fsS -o /dev/null --max-time 5 http://127.0.0.1:8500/v1/agent/self 2>/dev/null; do
    systemctl is-active --quiet consul || { journalctl --no-pager -q -u consul -n 8 -o cat; exit 1; }
    sleep 0.5
done
if [ "${WINDLASS_STEP:-}" = join ]; then
    # A leader that has missed its arrival looks again once a minute.
    until consul info | grep -q 'latest_configuration = .*Suffrage'; do sleep 1; done
fi
