#!/bin/sh
# Removes the DNAT rules and prints their ports. The firewall's turn comes later, and until then a rule would take a flow
# that was just ended.
set -euf
for filter in iptables ip6tables; do
    "$filter" -w -t nat -S 2>/dev/null | sed -n '/--comment windlass-nat /s/^-A //p' | while read -r rule; do
        # shellcheck disable=SC2086 # several words
        "$filter" -w -t nat -D $rule
        echo "$rule" | sed -n 's/.*--dport \([0-9:]*\).*/\1/p'
    done
done
