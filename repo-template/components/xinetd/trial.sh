#!/bin/sh
# xinetd has no check mode, and runs on without an attribute that it does not understand. So start it, and read its log.
set -eu
command -v xinetd >/dev/null || xinetd
status=0
for file in /etc/windlass/xinetd/*.conf; do
    log=$(mktemp)
    xinetd -dontfork -filelog "$log" -f "$file" &
    pid=$!
    until grep -q 'Started working' "$log" || ! kill -0 "$pid" 2>/dev/null; do sleep 0.05; done
    problems=$(sed -nE 's/^[^ ]+ [^ ]+ (WARNING|ERROR|CRITICAL): //p' "$log" | grep -v 'DISABLING SERVICE' | awk '!seen[$0]++')
    kill "$pid" 2>/dev/null || true
    wait "$pid" || true
    if [ -z "$problems" ] && grep -q 'Started working: 1 available' "$log"; then continue; fi
    printf '%s\n' "${problems:-xinetd does not start the service}" |
        sed -E "s|^(.*) \[file=[^]]*\] \[line=([0-9]+)\].*|$file:\2: \1|; t; s|^|$file:2: |"
    status=1
done
exit "$status"
