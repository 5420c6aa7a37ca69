#!/bin/sh
# Other firewalls of this machine are asked as well as ours. Only what they load at boot can be seen: what is not certain is not told.
#   beside.sh check [PORT…]  whether one of them lets nobody in where ours does, but for these TCP ports
#   beside.sh probe NEED…    the same before ours is there. A need is "PORT/PROTOCOL WAY [ADDRESS]", and begins its lines
#   beside.sh takeover       which there are, and what listens here for everyone and would be closed by ours. On stdin, a line each:
#                            "address ADDRESS" for those that it closes, "port PORT/PROTOCOL" for what it opens. Changes nothing.
#                            If it filters private networks: "filters TRUSTED-INTERFACE…", "holds ADDRESS" for each of the node's
#                            addresses, "admits SOURCE" for those that may reach every port
set -u
mode=$1
shift

interfaces=/etc/windlass/firewall.interfaces
meshes=$(sed -n 's/^mesh //p' "$interfaces" 2>/dev/null | paste -sd ' ')

# Lines "PORT/PROTOCOL WAY [ADDRESS]" of all that ours lets in. WAY is where clients come in: the interface of a mesh or of
# Docker, `outside` for any interface but those, or `any`. Of a range the first port stands for all.
ports() {
    awk -v ssh="${WINDLASS_SSH_PORT:-}/tcp" '
        $1 == "address" || $1 == "interface" { is_public = 1 }
        $1 == "private" { sub(/:[0-9]+/, "", $2); private[$2] = 1; print $2, ($4 == "" ? "outside" : $4), $3 }
        /^-A WINDLASS-IN .*--dports? .*(-j ACCEPT|-g WINDLASS-PROXIES)$/ && !/--sport/ {
            for (i = 1; i < NF; i++) if ($i == "-p") protocol = $(i + 1); else if ($i ~ /^--dports?$/) list = $(i + 1)
            number = split(list, part, ",")
            for (i = 1; i <= number; i++) {
                sub(/:.*/, "", part[i])
                port = part[i] "/" protocol
                # Single sources and the worker may come through a mesh.
                if (is_public && !/ -[sg] / && port != ssh) print port, "outside"
                else if (!(port in private)) print port, "any"
            }
        }' "$interfaces" /etc/windlass/firewall.v4 | while read -r entry way; do
        case $entry in [0-9]*) ;; *) entry=$(getent services "$entry" | awk '{ print $2 }') ;; esac
        [ -z "$entry" ] || echo "$entry $way"
    done | sort -u | sort -n
}

# For awk: whether a rule for an interface applies to `way`. In iptables' words a + stands for any end.
applies='function applies(name) {
    if (name == "lo") return 0
    if (way == "any") return 1
    if (way != "outside") return name == way || name ~ /[+]$/ && index(way "+", substr(name, 1, length(name) - 1)) == 1
    if (name ~ /^(docker|veth|br-[+])/ || name ~ /^br-[0-9a-f]+$/ && length(name) == 15) return 0
    if (name ~ /.[+]$/) return !index(" " meshes, " " substr(name, 1, length(name) - 1))
    return !index(" " meshes " ", " " name " ")
}'

# accepts PORT/PROTOCOL WAY CHAIN FILE…: the rules, as iptables-save writes them, let somebody in before they refuse everybody.
accepts() (
    entry=$1 way=$2 chain=$3
    shift 3
    cat "$@" 2>/dev/null | awk -v port="${entry%/*}" -v protocol="${entry#*/}" -v way="$way" -v meshes="$meshes" -v chain="$chain" "$applies"'
        BEGIN { is_open = "INPUT" ~ chain }
        /^:INPUT (DROP|REJECT)/ { is_open = 0 }
        $1 != "-A" || $2 !~ chain || verdict { next }
        {
            sub(/ -m comment --comment ("[^"]*"|[^ ]*)/, "")
            is_refusal = / -j (DROP|REJECT)( |$)/
            # A rule for a source port alone lets answers in, and no clients.
            if (!is_refusal && (!/-j (ACCEPT|ufw-user-limit-accept)/ || /[^!] --sports? [0-9,]+ / && !/--dport/)) next
            list = ""
            for (i = 3; i < NF && $i != "-j"; i++) {
                # Any other condition may spare somebody.
                if (is_refusal && $i ~ /^[-!]/ && $i !~ /^(-p|-m|--dports?|--(ct)?state)$/) next
                if (is_refusal && $i == "-m" && $(i + 1) !~ /^(tcp|udp|multiport|state|conntrack)$/) next
                if ($(i - 1) == "!") continue
                if ($i == "-i" && !applies($(i + 1))) next
                if ($i == "-p" && $(i + 1) !~ "^(all|" protocol "|" (protocol == "tcp" ? 6 : 17) ")$") next
                if ($i ~ /^--(ct)?state$/ && $(i + 1) !~ /NEW/) next
                if ($i ~ /^--dports?$/) list = $(i + 1)
            }
            found = list == "" && !/--dst-type/
            number = split(list, part, ",")
            for (i = 1; i <= number; i++) {
                ends = split(part[i], end, ":")
                if (end[1] + 0 <= port && port <= end[ends] + 0) found = 1
            }
            if (found) verdict = is_refusal ? "refused" : "accepted"
        }
        END { exit verdict ? verdict != "accepted" : !is_open }'
)

# zone_applies FILE WAY: false for a zone that has only other interfaces.
zone_applies() {
    awk -F '"' -v way="$2" -v meshes="$meshes" "$applies"'
        /<source / { found = 1 }
        /<interface / { is_bound = 1; if (applies($2)) found = 1 }
        END { exit is_bound && !found }' "$1"
}

# zones WAY: the files of all zones that such an interface may be in, and those of their services.
zones() {
    default=$(sed -n 's/^DefaultZone=//p' "/etc/firewalld/firewalld.conf" 2>/dev/null)
    {
        echo "$default"
        cat /etc/NetworkManager/system-connections/* | sed -n 's/^zone=//p'
        for file in "/etc/firewalld/zones/"*.xml; do basename "$file" .xml; done
    } 2>/dev/null | sort -u | while read -r zone; do
        file=/etc/firewalld/zones/$zone.xml
        if [ ! -e "$file" ]; then file=/usr/lib/firewalld/zones/$zone.xml; fi
        if [ ! -e "$file" ]; then continue; fi
        if [ "$zone" != "$default" ] && ! zone_applies "$file" "$1"; then continue; fi
        cat "$file"
        sed -n 's/.*<service name="\([^"]*\)".*/\1/p' "$file" | while read -r name; do
            cat "/etc/firewalld/services/$name.xml" 2>/dev/null || cat "/usr/lib/firewalld/services/$name.xml" 2>/dev/null
        done
    done
}

# takes PORT/PROTOCOL: whether one of the lines of `zones` lets somebody in there.
takes() {
    # A rich rule that accepts and names no port counts like a zone that accepts all.
    awk -v RS='</rule>' '{ print } /<rule/ { sub(/.*<rule/, ""); if (/<accept/ && !/<(port|service|protocol|icmp)/) print "target=\"ACCEPT\"" }' |
        grep -oE 'target="ACCEPT"|<[^>]*>' | grep -E "target=\"ACCEPT\"|protocol=\"${1#*/}\"" |
        grep -oE 'target="ACCEPT"|port="[0-9-]+"' | awk -F '["-]' -v port="${1%/*}" '
        /^target/ || $2 + 0 <= port && port <= ($3 == "" ? $2 : $3) + 0 { found = 1 }
        END { exit !found }'
}

enabled() { [ -e "/etc/systemd/system/multi-user.target.wants/$1.service" ] || [ -e "/etc/systemd/system/sysinit.target.wants/$1.service" ]; }

rules=/etc/iptables/rules.v4
ufw() { grep -qis '^ENABLED=yes' "/etc/ufw/ufw.conf"; }
saved() { enabled netfilter-persistent && grep -qsE '^:INPUT (DROP|REJECT)|^-A INPUT .*-j (DROP|REJECT)' "$rules"; }

# closes PORT/PROTOCOL WAY [ADDRESS]: says which of them lets nobody in there.
closes() {
    where=$1 for_ufw="allow $1" for_firewalld="--add-port=$1" match="-p ${1#*/} --dport ${1%/*}"
    case $2 in
    any | outside) if [ -n "${3:-}" ]; then where="$1 of $3" for_ufw="allow to $3 port ${1%/*} proto ${1#*/}"; fi ;;
    # Docker gives its bridges an open zone of firewalld.
    docker*) where="$1 from containers" for_ufw="allow in on $2 to any port ${1%/*} proto ${1#*/}" for_firewalld='' match="-i $2 $match" ;;
    *) where="$1 of $2" for_ufw="allow in on $2" for_firewalld="--zone=trusted --add-interface=$2" match="-i $2" ;;
    esac
    closed="lets nobody in on port $where, which the definitions open:"
    if ufw && ! grep -qs '^DEFAULT_INPUT_POLICY="ACCEPT"' "/etc/default/ufw" &&
        ! accepts "$1" "$2" '^ufw-(user|before)-input$' "/etc/ufw/before.rules" "/etc/ufw/user.rules"; then
        # A new rule would stand behind one that denies.
        if grep -qsE '^-A ufw-user-input .*-j (DROP|REJECT)' /etc/ufw/user.rules; then for_ufw="prepend $for_ufw"; fi
        echo "ufw $closed ufw $for_ufw"
    fi
    if [ -n "$for_firewalld" ] && enabled firewalld; then
        known=$(zones "$2")
        if [ -n "$known" ] && ! printf '%s\n' "$known" | takes "$1"; then
            echo "firewalld $closed firewall-cmd --permanent $for_firewalld"
        fi
    fi
    # Where INPUT goes on in chains of its own, they would have to be followed.
    if saved && ! grep -E '^-A INPUT .*-[jg] ' "$rules" | grep -qvE -- '-j (ACCEPT|DROP|REJECT|RETURN|LOG|NFLOG)( |$)' &&
        ! accepts "$1" "$2" '^INPUT$' "$rules"; then
        echo "$rules $closed insert \`-A INPUT $match -j ACCEPT\` before its first REJECT or DROP, and run \`iptables -I INPUT $match -j ACCEPT\`"
    fi
}

check() {
    spared=" $* "
    ports | while read -r entry way address; do
        case $spared in *" ${entry%/tcp} "*) ;; *) closes "$entry" "$way" "$address" ;; esac
    done | uniq | grep . && exit 1
    exit 0
}

probe() {
    meshes=${meshes:-wg-mesh}
    for need; do
        # shellcheck disable=SC2086 # its words are the arguments
        closes $need | sed "s|^|$need\t|"
    done
}

# "port/protocol address program" of all that listens for the world. What every machine has for itself and its neighbours is left out,
# and so are ports by chance, which those who asked from them are answered at.
listening() {
    { ss -Hltnp | sed 's/^/tcp /'; ss -Hlunp | sed 's/^/udp /'; } | awk '{
        port = $5; sub(/.*:/, "", port); port += 0
        address = $5; sub(/:[0-9]*$/, "", address); gsub(/[][]/, "", address)
        program = $7; sub(/^users:\(\("/, "", program); sub(/".*/, "", program)
        if (address ~ /%|^127[.]|^::1$/ || port ~ /^(67|68|111|123|323|546|547|1900|5353|5355)$/) next
        if (port >= 32768 && ($1 == "udp" || program == "" || program ~ /^rpc[.]/)) next
        print port "/" $1, address, program == "" ? "the kernel" : program }' | sort -u
    # A tunnel has no program, and a port of its own only where somebody has written it down.
    cat /etc/wireguard/*.conf /etc/systemd/network/*.netdev 2>/dev/null |
        sed -n 's/^[[:space:]]*ListenPort[[:space:]]*=[[:space:]]*\([0-9]*\).*/\1\/udp 0.0.0.0 WireGuard/p'
}

open() { # open PORT/PROTOCOL: whether ours lets everyone in
    printf '%s\n' "$given" | awk -v port="${1%/*}" -v protocol="${1#*/}" '
        $1 == "port" {
            split($2, part, "/")
            ends = split(part[1], end, ":")
            if (part[2] == protocol && end[1] + 0 <= port + 0 && port + 0 <= end[ends] + 0) found = 1
        }
        END { exit !found }'
}

private_ranges='(10|192[.]168|172[.](1[6-9]|2[0-9]|3[01])|100[.](6[4-9]|[7-9][0-9]|1[01][0-9]|12[0-7]))[.]|f[cd][0-9a-f][0-9a-f]:'

global_addresses() { # those of IPv4 on the interface of the default route that are not behind a router
    device=$(ip -4 route show default | sed -n '1s/.* dev \([^ ]*\).*/\1/p')
    [ -z "$device" ] || ip -o -4 address show dev "$device" scope global |
        awk -v ranges="^($private_ranges)" '{ sub("/.*", "", $4) } $4 !~ ranges { print "address " $4 }'
}

# The machine's addresses that WINDLASS-PRIVATE would judge.
private_addresses() {
    { printf '%s\n' "$given" && ip -o address show scope global; } | awk -v ranges="^($private_ranges)" '
        $1 == "filters" { filters = 1; for (i = 2; i <= NF; i++) trusted[$i] = 1 }
        $1 == "address" { is_public[$2] = 1 }
        $1 == "holds" { is_defined[$2] = 1 }
        # Whoever opens everything to a private network has decided.
        $1 == "admits" && $2 ~ ranges && $2 ~ "/" { filters = 0 }
        $3 ~ /^inet/ && $2 != "lo" { sub("/.*", "", $4); if (is_public[$4]) outside[$2] = 1; else device[$4] = $2 }
        END {
            if (filters) for (address in device) {
                name = device[address]
                is_judged = address ~ ranges && !outside[name]
                for (one in trusted) if (one == name || one ~ /[+]$/ && substr(name, 1, length(one) - 1) "+" == one) is_judged = 0
                if (is_judged || is_defined[address]) print address
            }
        }'
}

# unoffered PUBLIC: what listens in private networks and would be closed there, but for the ports that PUBLIC ends already.
unoffered() {
    private=$(private_addresses)
    [ -n "$private" ] || return 0
    listening | while read -r entry address program; do
        case $address in
        0.0.0.0 | '*' | ::) ;;
        *) printf '%s\n' "$private" | grep -qxF "$address" || continue ;;
        esac
        case $1 in *"ends port $entry:"*) continue ;; esac
        if open "$entry" || is_closed_already "$entry"; then continue; fi
        echo "ends port $entry in private networks: $program listens there, and no component offers it" \
            "(components.firewall.vars.allow in cluster.yaml opens it; \`private: open\` there opens all)"
    done | sort -u
}

is_closed_already() { [ -n "$(closes "$1" any)" ] || { [ -n "$is_dropping" ] && ! accepts "$1" any '^INPUT$' "$live"; }; }

takeover() {
    given=$(cat)
    # Without an address in the definitions, ours judges the interface that leads out.
    if ! printf '%s\n' "$given" | grep -q '^address '; then
        given=$(printf '%s\n' "$given" && global_addresses)
    fi
    # Rules that somebody has loaded count as they are now.
    live=$(mktemp)
    trap 'rm -f "$live"' EXIT
    iptables-save -t filter >"$live" 2>/dev/null
    is_dropping=$(grep -E '^:INPUT (DROP|REJECT)|^-A INPUT -j (DROP|REJECT)' "$live")
    if [ -e /etc/windlass/firewall.v4 ]; then
        unoffered ''
        exit 0
    fi
    # Behind a router nobody from outside comes to a port that it does not lead here.
    mine=$(ip -o address show | awk '{ sub("/.*", "", $4); print "address " $4 }')
    if printf '%s\n' "$given" | grep -qxF "$mine"; then ends=ends; else ends=; fi
    if nft list chains 2>/dev/null | grep -q 'hook input.*policy drop' && [ -z "$is_dropping" ]; then ends=; fi
    public=$(listening | while read -r entry address program; do
        case $address in
        0.0.0.0 | '*' | ::) ;;
        *) printf '%s\n' "$given" | grep -qxF "address $address" || continue ;;
        esac
        if open "$entry" || is_closed_already "$entry"; then continue; fi
        echo "${ends:+$ends }port $entry: $program listens there, and the new firewall lets nobody in from outside" \
            "(components.firewall.vars.open in cluster.yaml opens it)"
    done | sort -u)
    [ -z "$public" ] || printf '%s\n' "$public"
    unoffered "$public"
    beside='is asked as well: a port must be open in both'
    if ufw; then echo "ufw $beside"; fi
    if enabled firewalld; then echo "firewalld $beside"; fi
    if enabled netfilter-persistent && [ -s "$rules" ]; then echo "$rules $beside"; fi
    if enabled nftables && grep -qsE '(accept|drop|reject)' /etc/nftables.conf; then echo "/etc/nftables.conf $beside"; fi
    # Rules of programs that look after their own are none of these.
    hand=$(grep -E '^-A INPUT ' "$live" | grep -vcE -- '-[jg] (ufw|f2b|DOCKER|WINDLASS|KUBE|LIBVIRT|INPUT_|ts-)')
    if [ "$hand" -gt 0 ]; then echo "$hand rules of iptables (INPUT) are asked as well: a port must be open in both"; fi
    exit 0
}

"$mode" "$@"
