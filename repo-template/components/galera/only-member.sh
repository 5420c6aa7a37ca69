#!/bin/sh
# only-member.sh RUN_FOLDER only-node|among-nodes
# Lets a cluster's only member start without Windlass. It would otherwise wait for others, and fail.
set -eu
data=$(HOME=/nonexistent my_print_defaults --mysqld | sed -nE 's/^--(loose[-_])?data(d(ir?)?)?=//Ip' | tail -n 1)
saved() { grep -qs "^$1" "${data:-/var/lib/mysql}/grastate.dat"; }

# Galera clears this flag as soon as a second member appears, so it also holds after a rollback of that growth.
saved 'safe_to_bootstrap: 1' || exit 0
# The flag is also set on an empty disk, which must not become a new cluster. Its ID is all zeros.
saved 'uuid: *[0-]*[1-9a-f]' || exit 0

# While this node was off, another node may have replaced it, which only Windlass knows. So that takes a clean stop in this boot.
if [ "$2" != only-node ]; then
    [ -e "$1/windlass-galera.clean-stop" ] && saved 'seqno: *[0-9]' || exit 0
fi
echo _WSREP_NEW_CLUSTER=--wsrep-new-cluster >"$1/windlass-galera.env"
