#!/bin/sh
# The unit does this when it stops, but its script is gone by now.
for filter in iptables ip6tables; do
    while "$filter" --wait 10 -t raw -D PREROUTING -j WINDLASS-BANS 2>/dev/null; do :; done
    if "$filter" --wait 10 -t raw -F WINDLASS-BANS 2>/dev/null; then "$filter" --wait 10 -t raw -X WINDLASS-BANS; fi
done
for set in $(ipset list -name | grep '^wban[46]-'); do ipset destroy "$set" || { sleep 1 && ipset destroy "$set"; }; done
rm -rf /var/lib/windlass-fail2ban /run/windlass-fail2ban.*.cursor
systemctl daemon-reload
