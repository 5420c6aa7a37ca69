#!/bin/sh
# Functions with which a node checks itself before a roll and after a turn. They change nothing, and print lines of
#   check passed ENTRY
#   check failed ENTRY # WHY    a regression if it passed before
#   check wrong ENTRY # WHY     a regression unless it was wrong before
set +e -fu
export LC_ALL=C
exec 2>/dev/null

watch_entry() { # watch_entry LABEL COMMAND. Its output may hold a secret.
    timeout -k 1 8 sh -euc "$2" >/dev/null </dev/null
    case $? in
    0) echo "check passed unhealthy $1" ;;
    124 | 137) ;;
    *) echo "check failed unhealthy $1 # the health check \"$1\" passed and now fails" ;;
    esac
}

units() { # units VERDICT UNIT..., with the verdict on one that has failed
    verdict=$1 && shift
    systemctl show --property=Id,ActiveState,SubState,UnitFileState,Type,TriggeredBy,ConditionResult,ConditionTimestampMonotonic -- "$@" |
        awk -v RS= -v verdict="$verdict" '
            { for (i = 1; i <= NF; i++) if ($i ~ /^Id=/) unit = substr($i, 4) }
            /ActiveState=active/ { print "check passed service-failed", unit; next }
            !/UnitFileState=enabled/ || /Type=oneshot|TriggeredBy=[^\n]/ || /ConditionResult=no/ && !/Monotonic=0/ { next }
            /ActiveState=inactive/ { print "check failed service-failed", unit, "#", unit, "was running and has stopped" }
            /ActiveState=failed|SubState=auto-restart/ { print "check", verdict, "service-failed", unit, "#", unit, "has failed" }'
}

# Limits that a probe would have to exhaust or wait out. The floors are far below any usual value.
limits() {
    {
        cat /etc/haproxy/haproxy.cfg
        echo BIND
        sed 's|//.*||' /etc/bind/named.conf | grep -oE '(responses-per-second|all-per-second|tcp-clients) +[0-9]+'
        echo sysctl
        for key in core/somaxconn netfilter/nf_conntrack_max; do
            read -r value <"/proc/sys/net/$key" && echo "${key#*/} $value"
        done
    } | awk '
        function number(text) {
            return text * (text ~ /us$/ ? 0.001 : text ~ /[0-9]s$/ ? 1000 : text ~ /m$/ ? 60000 : text ~ /[hd]$/ ? 3600000 : 1)
        }
        function judge(name, value, least) {
            if (number(value) > 0 && number(value) < number(least))
                print "check wrong low-limit", name, value, "in", section, "#", name, value, "in", section, "starves ordinary clients, which need at least", least
        }
        BEGIN {
            count = split("client 5s server 5s tunnel 30s http-request 2s connect 250ms queue 500ms maxconn 50 maxsslconn 50" \
                " maxconnrate 20 maxsessrate 20 maxsslrate 20 sessions 20 tune.h2.max-concurrent-streams 6" \
                " responses-per-second 5 all-per-second 20 tcp-clients 10 somaxconn 64 nf_conntrack_max 2048", words)
            for (i = 1; i < count; i += 2) floors[words[i]] = words[i + 1]
        }
        { sub(/#.*/, "") }
        $1 ~ /^(global|defaults|frontend|backend|listen|resolvers|peers|ring|BIND|sysctl)$/ { section = $NF; is_tcp = $1 == "listen" }
        $1 == "mode" { is_tcp = $2 == "tcp" }
        section == "local" { next }
        $1 ~ /^(server|default-server|bind)$/ {
            for (i = 2; i < NF; i++) if ($i == "maxconn") judge($1 " maxconn", $(i + 1), $1 == "bind" ? floors[$i] : 3)
            next
        }
        $1 ~ /^(timeout|rate-limit)$/ && $2 in floors { judge($1 " " $2, $3, floors[is_tcp && $2 ~ /client|server/ ? "tunnel" : $2]) }
        $2 == "set-timeout" && $3 in floors { judge("timeout " $3, $4, floors[$3]) }
        $1 in floors { judge($1, $2, floors[$1]) }'
}

# The last rule of each backend of the component haproxy answers requests from 127.87.0.0/16 itself.
# So they pass all of the owner's rules and reach no application.
has_probe_rule() { grep -q Windlass-Probe /etc/haproxy/haproxy.cfg; }

# Prints a request for `send`. Each is from a new visitor, so that a rate limit never counts against a real address.
request() { # request TAG URL [OPTION]...
    visitor=$((visitor % 250 + 1))
    printf '%s\n' next insecure 'noproxy *' 'max-time 4' 'output /dev/null' "connect-to \"::$edge:\"" \
        "interface 127.87.$network.$visitor" 'user-agent "Mozilla/5.0 (windlass)"' \
        "write-out \"$1 %{http_code} %header{windlass-probe}\\n\"" "url \"$2\""
    shift 2
    printf '%s\n' "$@"
}

# Prints `TAG STATUS SITE METHOD HEADERS` for each request, the last three as the probe rule saw them.
send() { sed 1d | curl -q --silent --parallel --parallel-immediate --parallel-max 6 --config -; }

new_visitors() { # new_visitors EDGE
    edge=$1 network=$(($(od -An -N1 -tu1 /dev/urandom))) visitor=$(($(od -An -N1 -tu1 /dev/urandom)))
}

routes() { # routes EDGE [KIND SITE URL]...: no other site's backend may get the request
    has_probe_rule || return
    new_visitors "$1" && shift
    while [ $# -gt 0 ]; do
        request "$1 $2 $3" "$3" globoff && shift 3
    done | send | awk 'NF == 7 && $5 != $2 { print "check wrong", $1, $3, "#", $3, "now reaches the site", $5 }'
}

ordinary_requests() { # ordinary_requests URL
    request HEAD "$1" head
    request OPTIONS "$1" 'request OPTIONS'
    request websocket "$1" http1.1 'header Connection:Upgrade' 'header Upgrade:websocket' \
        'header Sec-WebSocket-Version:13' 'header Sec-WebSocket-Key:AAAAAAAAAAAAAAAAAAAAAA=='
    request login "$1?state=$(printf %0900d 0)" http1.1 "cookie windlass=$(printf %04000d 0)" \
        'header "Authorization: Bearer windlass"' "$(seq -f 'header X-Windlass-%g:1' 20)"
    request burst "$1?[1-20]" http1.1
    # Such rules could lead a request with a body around the probe rule.
    ! grep -qE '^\s*(http-request\s+allow|use_backend\s.*(METH_|method))' /etc/haproxy/haproxy.cfg || return
    # The body waits, because an answer that overtakes it may be lost in a reset.
    set -- "$1" http1.1 'header Expect:100-continue' 'expect100-timeout 4' "header Origin:${1%"/${1#*://*/}"}"
    for method in POST PUT PATCH DELETE; do
        request "$method" "$@" "request $method" 'json {}'
    done
    request upload "$@" "data $(printf %090000d 0)" "data $(printf %090000d 0)"
}

clients() { # clients EDGE URL
    has_probe_rule || return
    new_visitors "$1"
    # No other method is sent until the probe rule has answered at this very URL.
    site=$(request GET "$2windlass-probe" http1.1 | send | awk 'NF == 5 { print $3 }')
    [ -n "$site" ] || return
    ordinary_requests "$2windlass-probe" | send | awk -v url="$2" -v site="$site" '
        BEGIN {
            what["upload"] = "an upload of 180 kB"; what["burst"] = "20 requests of one visitor"
            what["websocket"] = "a WebSocket"; what["login"] = "the URL and headers of a signed-in browser"
            headers["websocket"] = "..1"; headers["login"] = "11."
        }
        $2 == 100 { next } # The proxy asked for the body, and its answer was lost.
        { sent[$1] = 1 }
        NF < 5 { why[$1] = $2 + 0 ? "it answers " $2 : "there is no answer"; next }
        $3 != site { why[$1] = "the site " $3 " answers" }
        $1 ~ /^[A-Z]/ && $4 != $1 { why[$1] = "the method becomes " $4 }
        $1 in headers && $5 !~ headers[$1] { why[$1] = "a header is removed" }
        END {
            for (tag in sent)
                if (tag in why) print "check failed request-refused", tag, url, "#", url, "no longer takes", (tag in what ? what[tag] : tag " requests") ":", why[tag]
                else print "check passed request-refused", tag, url
        }'
}
