#!/bin/sh
# Names the programs that listen on a forward's port. On standard input, a line each: "PROTOCOL PORTS FORWARD".
set -eu
while read -r protocol ports forward; do
    ss -Hlnp "--$protocol" "sport >= :${ports%:*} and sport <= :${ports#*:}" | while read -r _ _ _ address _ users; do
        # A rule takes only what comes from other machines.
        case $address in 127.* | '[::1]'*) continue ;; esac
        pid=$(echo "$users" | sed -n 's/[^=]*pid=\([0-9]*\).*/\1/p')
        # The other carriers give the port up in the same turn.
        if grep -qsE '/(haproxy|windlass-xinetd@[0-9]+)\.service' "/proc/$pid/cgroup"; then continue; fi
        program=$(cat "/proc/$pid/comm" 2>/dev/null || echo 'a program')
        echo "blocks: $program has port ${address##*:}/$protocol, which forwards/$forward.yaml takes: give one of them another port"
    done
done | sort -u
