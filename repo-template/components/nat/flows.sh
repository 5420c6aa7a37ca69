#!/bin/sh
# Ends the UDP flows to this node's ports on standard input: 53, 6000-6010 or 6000:6010, one a line. The kernel decides
# where a flow goes at its first packet, so a client that keeps sending would never notice a changed forward.
set -eu
ranges=$(tr ':\n' '- ')
own=$(ip -o address show | awk '{ sub("/.*", "", $4); printf " %s", $4 }')
for family in ipv4 ipv6; do
    conntrack -L -f "$family" -p udp 2>/dev/null | awk -v ranges="$ranges" -v own="$own " '
        BEGIN { count = split(ranges, range, " ") }
        {
            # The first of each is what the client sent.
            match($0, /dst=[^ ]+/); address = substr($0, RSTART + 4, RLENGTH - 4)
            match($0, /dport=[0-9]+/); port = substr($0, RSTART + 6, RLENGTH - 6) + 0
            for (i = 1; i <= count; i++) {
                last = split(range[i], ends, "-")
                if (port >= ends[1] + 0 && port <= ends[last] + 0 && index(own, " " address " ")) print address, port
            }
        }' | sort -u | while read -r address port; do
        # It fails if the flow has just ended.
        conntrack -D -f "$family" -p udp --orig-dst "$address" --orig-port-dst "$port" >/dev/null 2>&1 || true
    done
done
