#!/bin/bash
# import-input.sh zone|haproxy COUNT FILE: a zone with so many records, or an haproxy.cfg with so many sites on the
# starter's nodes.
set -euo pipefail
count=$2
exec >"$3"

case $1 in
zone)
    echo "\$ORIGIN example.net.
\$TTL 300
@ SOA vps1.example.org. hostmaster.example.org. 1 3600 600 1209600 300
@ NS vps1.example.org.
@ NS vps2.example.org."
    for ((n = 0; n < count; n++)); do echo "host-$n A 192.0.2.$((n % 250 + 1))"; done
    ;;
haproxy)
    printf 'defaults\n  mode http\nfrontend web\n  bind :80\n'
    for ((n = 0; n < count; n++)); do echo "  use_backend site-$n if { hdr(host) -i site-$n.example.org }"; done
    for ((n = 0; n < count; n++)); do
        echo "backend site-$n
  option httpchk GET /health
  server vps1 192.0.2.11:$((10000 + n)) check
  server vps2 198.51.100.12:$((10000 + n)) check"
    done
    ;;
esac
