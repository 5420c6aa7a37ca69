#!/bin/sh
# Sums up the visitors' requests in HAProxy's log, for Windlass' worker. `windlass help component-yaml` has the protocol.
#   count-requests [--instances] [--recent SITES] TIME TIME...
# A TIME is in seconds since 1970 or, unless it is positive, relative to now. Two neighbours bound a period.
set -eu

# So many lines are enough to know what is usual, and take about two seconds.
RECENT_LINES=200000

# Seconds for which a period counts as current, and that journald may take to report what it has dropped.
CURRENT=60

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

# Has HAProxy log a line, and waits for it. All earlier lines are then in the journal too.
reaches_journal() {
    path=/windlass-log-test/$now.$$
    for pause in 0.1 0.4 1 1 0; do
        # Without HAProxy, there are no requests to miss.
        printf 'GET %s HTTP/1.0\r\n\r\n' "$path" | socat -t 1 stdio TCP:127.0.0.1:8404,shut-none >/dev/null 2>&1 || return 0
        if log --since "@$now" | grep -qF "$path "; then return 0; fi
        sleep "$pause"
    done
    return 1
}

# Whether a line of the owner's keeps requests out of the log, or changes more than the end of their lines.
has_own_log() {
    awk '
        /^[a-z]/ { is_frontend = $0 ~ /^frontend https?$/ }
        /HAPROXY_HTTPS?_LOG_FMT|%ft %b\/%s %TR\/%Tw\/%Tc\/%Tr\/%Ta %ST/ { next }
        is_frontend && /^[ \t]*(no log|log-format|option (dontlog-normal|tcplog|httplog clf))([ \t]|$)/ { found = 1 }
        END { exit !found }' /etc/haproxy/haproxy.cfg 2>/dev/null
}

# The first is journald's "Suppressed N messages from UNIT", and the second comes from dropped-logs.lua.
print_dropped() {
    journalctl --quiet --no-pager --output cat --since "@$from" --until "@$((bound + CURRENT))" \
        MESSAGE_ID=a596d6fe7bfa4994828e72309e95d61e + _SYSTEMD_UNIT=haproxy.service PRIORITY=4 |
        sed -n -e 's/^Suppressed .*haproxy[.]service$/missing rate-limit/p' -e 's/^windlass-dropped-logs .*/missing overload/p' | sort -u
}

# Whether the journal has lost the period's start. The time before this program's folder was made does not count.
has_expired() {
    installed=$(stat --format %W "${0%/*}")
    first=$(journalctl --quiet --no-pager --system --output short-unix | head -n 1)
    first=${first%%.*}
    [ "$installed" -gt 0 ] && [ "${first:-0}" -gt "$installed" ] && [ "$first" -gt "$from" ]
}

if [ -z "$sites" ]; then
    if [ $((now - bound)) -le "$CURRENT" ]; then
        if has_own_log; then echo missing own-log; fi
        reaches_journal || echo missing not-logged
    fi
    if [ $((now - from)) -gt $((2 * CURRENT)) ] && has_expired; then echo missing expired; fi
    print_dropped
fi

{
    if [ -n "$instances" ] && [ -z "$sites" ]; then
        echo 'show sess all' | socat -t 5 stdio /run/haproxy/admin.sock 2>/dev/null || true
    fi
    echo LOG
    if log --since "@$from" --until "@$bound" ${order:+"$order"}; then
        echo COMPLETE
        # A worker that catches up skips the time in which nothing was logged.
        if [ $((now - bound)) -gt "$CURRENT" ]; then
            next=$(log --since "@$bound" | head -n 1)
            next=${next%%.*}
            echo "NEXT ${next:-$((now - CURRENT))}"
        fi
    fi
} | LC_ALL=C awk -v bounds="$bounds" -v by_instance="$instances" -v sites="$sites" -v most_lines="$most" -f "$0.awk"
