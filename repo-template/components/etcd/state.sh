#!/bin/sh
# A member is in while it has a vote and reaches a majority.
set -eu
data=/var/lib/windlass-etcd

# A read needs the leader. One that is sent during an election is lost, so it is repeated.
has_majority() {
    for _ in 1 2 3 4; do
        systemctl is-active --quiet windlass-etcd || return 1
        if windlass-etcdctl --command-timeout=2s get health >/dev/null 2>&1; then return; fi
    done
    return 1
}

if [ ! -s $data/id ] || [ ! -d $data/member/wal ]; then
    echo none
    exit
fi
read -r id <$data/id
if has_majority; then
    # Each line is: ID, status, name, https://ADDRESS:2380, client URL, whether it is a learner.
    members=$(windlass-etcdctl member list)
    echo "in id=$id members=$(echo "$members" | sed -n 's|.*https://\(.*\):2380,.*, false$|\1|p' | paste -sd,)"
else
    echo "out id=$id"
fi
