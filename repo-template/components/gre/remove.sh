#!/bin/sh
# Removes the tunnels, their routing and the DNAT rules, and prints the UDP ports of those rules. The firewall's turn
# comes later, and until then a rule would take a flow that was just ended. ip_forward stays on: Docker may need it.
set -euf
iptables -w -t nat -S | sed -n '/--comment windlass-gre /s/^-A //p' | while read -r rule; do
    # shellcheck disable=SC2086 # several words
    iptables -w -t nat -D $rule
    echo "$rule" | sed -n 's/.*-p udp .*--dport \([0-9:]*\).*/\1/p'
done
ip -o link show | sed -n 's/^[0-9]*: \(wgre-[^:@]*\).*/\1/p' | xargs -r -n 1 ip link delete
ip -4 -details rule show priority 4700 | sed -n 's/.* fwmark .* lookup \([0-9]*\) proto kernel.*/\1/p' |
    xargs -r -n 1 ip -4 rule delete priority 4700 table
