#!/bin/sh
# Gives the node the proxy's addresses, for itself and its containers only.
set -eu

# Linux accepts packets for an address of lo on every interface, so a neighbour could route to it.
iptables-restore -w 10 --noflush <<'RULES'
*mangle
:WINDLASS-DB - [0:0]
-A WINDLASS-DB -i lo -j RETURN
-A WINDLASS-DB -i docker+ -j RETURN
-A WINDLASS-DB -i br-+ -j RETURN
-A WINDLASS-DB -j DROP
COMMIT
RULES
jump() { iptables -w 10 -t mangle "$1" INPUT -d 198.19.33.0/30 -j WINDLASS-DB; }
jump -C 2>/dev/null || jump -I

ip address replace 198.19.33.1/32 dev lo scope host
ip address replace 198.19.33.2/32 dev lo scope host
