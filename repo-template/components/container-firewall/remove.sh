#!/bin/sh
# Takes the containers' chains out of the packet filter.
set -eu
# Docker would not start while systemd remembers the removed script.
systemctl daemon-reload
for filter in iptables ip6tables; do
    rules=$("$filter-save" 2>/dev/null) || continue
    printf '%s\n' "$rules" | awk -v ours='^:?WINDLASS-(CONTAINERS|EGRESS|VISITORS|DOCKER|BUILDS|REFUSED|MSS)$' '
        /^[*]/ { print; flush = remove = "" }
        $1 ~ ours { flush = flush "-F " substr($1, 2) "\n"; remove = remove "-X " substr($1, 2) "\n" }
        $1 == "-A" && $2 !~ ours && $NF ~ ours { sub(/^-A/, "-D"); print }
        $1 == "COMMIT" { print flush remove "COMMIT" }' | "$filter-restore" -w 10 --noflush
done
