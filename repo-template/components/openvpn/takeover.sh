#!/bin/sh
# Standard input: the port, or - on the interconnect, and the ranges that the tunnels will route.
set -eu
read -r port ranges
[ -c /dev/net/tun ] || echo "blocks: this machine has no /dev/net/tun; a container needs it from its host"
for range in $ranges; do
    ip -o -4 route show table all root "$range" | sed -n 's/.* dev \([^ ]*\).*/\1/p' | sort -u | while read -r dev; do
        grep -qsxF "$dev" /var/lib/windlass-openvpn/*/dev ||
            echo "blocks: $dev uses addresses of $range already; give the tunnels or the home LAN others"
    done
done
if [ "$port" != - ] && [ ! -d /var/lib/windlass-openvpn/home ] && ss -Hlun "sport = :$port" | grep -q .; then
    echo "blocks: something else has port $port/udp; stop it, or set the variable port of openvpn"
fi
