#!/bin/sh
# Sums up the visitors' requests in HAProxy's log, for Windlass' worker. `windlass help component-yaml` has the protocol.
#   count-requests [--instances] [--recent SITES] TIME TIME...
# A TIME is in seconds since 1970 or, unless it is positive, relative to now. Two neighbours bound a period.
set -eu

# So many lines are enough to know what is usual, and take about two seconds.
RECENT_LINES=200000

instances='' sites='' order='' most=0
while :; do
    case $1 in
    --instances) instances=1 && shift ;;
    --recent) sites=$2 order=--reverse most=$RECENT_LINES && shift 2 ;;
    *) break ;;
    esac
done

now=$(date +%s)
bounds='' from=''
for bound; do
    [ "$bound" -gt 0 ] || bound=$((now + bound))
    [ "$bound" -le "$now" ] || bound=$now
    bounds="$bounds $bound" from=${from:-$bound}
done

# haproxy.cfg gives probes from other machines than the nodes, and the answers of a closed site, the priority `debug`.
log() {
    journalctl --quiet --no-pager --no-hostname --all --output short-unix "$@" \
        _SYSTEMD_UNIT=haproxy.service SYSLOG_FACILITY=16 PRIORITY=3 PRIORITY=6
}

{
    if [ -n "$instances" ] && [ -z "$sites" ]; then
        echo 'show sess all' | socat -t 5 stdio /run/haproxy/admin.sock 2>/dev/null || true
    fi
    echo LOG
    if log --since "@$from" --until "@$bound" ${order:+"$order"}; then
        echo COMPLETE
        # A worker that catches up skips the time in which nothing was logged.
        if [ $((now - bound)) -gt 60 ]; then
            next=$(log --since "@$bound" | head -n 1)
            next=${next%%.*}
            echo "NEXT ${next:-$((now - 60))}"
        fi
    fi
} | LC_ALL=C awk -v bounds="$bounds" -v by_instance="$instances" -v sites="$sites" -v most_lines="$most" -f "$0.awk"
