#!/bin/sh
# Lets a cluster's only member start without Windlass. It would otherwise wait for others, and fail.
set -eu
# Not at boot: another node may have replaced it meanwhile, which only Windlass knows.
[ -e /run/windlass-galera.clean-stop ] || exit 0
saved=$(sh /usr/local/lib/windlass/galera/datadir.sh)/grastate.dat

# Only with valid data, after a clean stop as the last member. An empty disk must not become a new cluster.
if grep -qs '^safe_to_bootstrap: 1' "$saved" && grep -q '^seqno: *[0-9]' "$saved"; then
    echo _WSREP_NEW_CLUSTER=--wsrep-new-cluster >/run/windlass-galera.env
fi
