#!/bin/sh
# Sets containerd's limit of open files, which new containers inherit. Debian 13 allows a billion, and some programs
# allocate memory for each. Docker's `default-ulimits` would need a restart, and start no container where less is permitted.
set -eu
open_files=''
# shellcheck disable=SC1091 # written by the component
. /etc/windlass/swarm/cluster
property() { systemctl show --property="$1" --value containerd; }

# It is no file of the component, because a rollback to an older copy would restart Docker to remove it.
drop_in=/etc/systemd/system/containerd.service.d/10-windlass.conf
wanted=$(printf '# Written by Windlass (component swarm).\n[Service]\nLimitNOFILE=%s' "$open_files")
if [ "$wanted" != "$(cat "$drop_in" 2>/dev/null)" ]; then
    mkdir -p "${drop_in%/*}"
    echo "$wanted" >"$drop_in"
    systemctl daemon-reload
fi

# The owner's own drop-in wins.
limit=$(property LimitNOFILESoft):$(property LimitNOFILE)
pid=$(property MainPID)
[ "$pid" = 0 ] || prlimit --pid "$pid" --nofile="$limit" 2>/dev/null || echo "containerd keeps its limit: $limit is not permitted here"
