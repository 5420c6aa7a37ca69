#!/bin/sh
# Fails if another member's keys differ from this one's. A member that is down has an alert of its own.
set -eu
own=$(sed -n 's/^ADDRESS=//p' /etc/windlass/etcd/settings)
members=$(windlass-etcdctl --command-timeout=2s member list 2>/dev/null) || exit 0

# Each line is: ID, status, name, https://ADDRESS:2380, client URL, whether it is a learner.
different=$(echo "$members" | sed -n 's|.*, \(.*\), https://\(.*\):2380,.*, false$|\1 \2|p' | while read -r name address; do
    if [ "$address" != "$own" ] && [ "$(sh compare.sh 127.0.0.1 "$address")" = diverged ]; then echo "$name"; fi &
done | sort | paste -sd ' ')
[ -z "$different" ] || { echo "the keys differ from those on $different"; exit 1; }
