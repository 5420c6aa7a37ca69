#!/bin/sh
# takeover.sh: what is in Unbound's way, or would end. On stdin, a line each: "listen ADDRESS" for where Unbound listens then, and
# "managed named" if this roll configures BIND too. Changes nothing.
set -u
given=$(cat)
has() { printf '%s\n' "$given" | grep -qxF "$1 $2"; }

{ ss -Hltnp 'sport = :53'; ss -Hlunp 'sport = :53'; } | awk '{
    address = $4; sub(/%.*/, "", address); sub(/:53$/, "", address); gsub(/[][]/, "", address)
    program = $6; sub(/^users:\(\("/, "", program); sub(/".*/, "", program)
    print address, program == "" ? "(a program)" : program }' | sort -u | while read -r address program; do
    case $program in
    unbound) continue ;;
    named | isc-net-*) if has managed named; then continue; fi ;;
    esac
    case $address in
    0.0.0.0 | '*' | ::) ;;
    *) has listen "$address" || continue ;;
    esac
    echo "blocks: $program has port 53 ($address), which Unbound takes: stop it, or let it listen elsewhere"
done

if ! pgrep -x unbound >/dev/null; then exit 0; fi
if grep -rqsE '^[[:space:]]*(local-data|local-zone|forward-zone|stub-zone|auth-zone|rpz|access-control):' /etc/unbound/unbound.conf /etc/unbound/unbound.conf.d; then
    echo "ends the settings of Unbound: it runs with zones or clients of its own, and would no longer read them. Move them to the variables of home-dns"
fi
if grep -qsE '^nameserver[[:space:]]+(127\.0\.0\.1|::1)$' /etc/resolv.conf; then
    echo "ends names for the machine itself: /etc/resolv.conf queries localhost, where Unbound would no longer listen. Name its address there"
fi
exit 0
