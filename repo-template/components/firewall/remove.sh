#!/bin/sh
# Takes the firewall's chains out of the packet filter. Other components have chains WINDLASS-… too, which stay.
systemctl stop windlass-firewall 2>/dev/null || true
ours='WINDLASS-(PUBLIC|IN|PRIVATE|PROXIES|SOURCES|THROUGH|PREROUTING|FORWARD|OUTPUT|POSTROUTING)'
for filter in iptables ip6tables; do
    "$filter-save" 2>/dev/null | awk -v ours="^:?$ours\$" '
        /^[*]/ { print; flush = remove = "" }
        $1 ~ ours { flush = flush "-F " substr($1, 2) "\n"; remove = remove "-X " substr($1, 2) "\n" }
        $1 == "-A" && $2 !~ ours && $NF ~ ours { sub(/^-A/, "-D"); print }
        $1 == "COMMIT" { print flush remove "COMMIT" }' | "$filter-restore" --noflush --wait 10 || true
done
former_size=/run/windlass-firewall-conntrack
if [ -e "$former_size" ]; then
    while read -r setting size; do
        if [ "$(cat "$setting")" = 65536 ]; then echo "$size" >"$setting"; fi
    done <"$former_size"
fi
rm -rf "$former_size" /var/lib/windlass-firewall
