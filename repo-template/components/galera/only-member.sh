#!/bin/sh
# Lets a cluster's only member start without Windlass. It would otherwise wait for others, and fail.
set -eu
# Not at boot: another node may have replaced it meanwhile, which only Windlass knows.
[ -e /run/windlass-galera.clean-stop ] || exit 0
data=$(HOME=/nonexistent my_print_defaults --mysqld | sed -nE 's/^--(loose[-_])?data(d(ir?)?)?=//Ip' | tail -n 1)
saved=${data:-/var/lib/mysql}/grastate.dat

# Only with valid data, after a clean stop as the last member. An empty disk must not become a new cluster.
if grep -qs '^safe_to_bootstrap: 1' "$saved" && grep -q '^seqno: *[0-9]' "$saved"; then
    echo _WSREP_NEW_CLUSTER=--wsrep-new-cluster >/run/windlass-galera.env
fi
