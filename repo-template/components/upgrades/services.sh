# shellcheck shell=bash disable=SC2154 # part of windlass-upgrade
# Takes the node's services down and up in an order that fails no request. apt would restart them in any order, and a
# shutdown stops them together with the mesh. Docker and MariaDB drain themselves when they stop, and PostgreSQL
# switches over.

# Clients try another edge when they are refused, but not when a connection that the kernel has accepted is reset.
refuse_visitors() { # -I or -D
    local program
    for program in iptables ip6tables; do
        "$program" -w 10 "$1" INPUT -p tcp --syn -m multiport --dports 80,443 -j REJECT --reject-with tcp-reset 2>/dev/null || true
    done
}

stop_haproxy() {
    # Address and port of each server that is up by a health check.
    echo 'show servers state' | socat - UNIX:/run/haproxy/admin.sock |
        awk '$2 != "ports" && $6 == 2 && $12 == 3 && $19 > 0 { print $5, $19 }' | sort -u >"$state/backends" || true
    refuse_visitors -I
    sleep 1
    systemctl stop haproxy.service || true
    refuse_visitors -D
}

stop_services() {
    local unit running=()
    for unit in $stop_first; do
        systemctl --quiet is-active "$unit" || continue
        running+=("$unit")
        echo "$unit" >>"$state/stopped"
        mkdir -p "/run/systemd/system/$unit.d"
        {
            # No package starts it while this script runs.
            printf '[Unit]\nConditionPathExists=!/proc/%s\n' $$
            # HAProxy's soft stop, which `hard-stop-after` limits.
            [ "$unit" != haproxy.service ] || printf '[Service]\nKillSignal=SIGUSR1\nTimeoutStopSec=10min\n'
        } >"/run/systemd/system/$unit.d/windlass-upgrade.conf"
    done
    [ "${#running[@]}" != 0 ] || return 0
    touch "$state/backends"
    systemctl daemon-reload
    for unit in "${running[@]}"; do
        echo "stopping $unit"
        if [ "$unit" = haproxy.service ]; then stop_haproxy; else systemctl stop "$unit"; fi
    done
}

start_services() {
    [ -e "$state/stopped" ] || return 0
    local units
    units=$(tac "$state/stopped")
    rm -f /run/systemd/system/*.d/windlass-upgrade.conf
    systemctl daemon-reload
    # Without waiting: the only member of a clustered service starts only by a bootstrap, after this script.
    sed '/^haproxy\.service$/d' <<<"$units" | xargs -r systemctl start --no-block || true
    await_backends
    if grep -qx haproxy.service <<<"$units"; then
        refuse_visitors -D
        systemctl start haproxy.service
    fi
}

backends_are_up() {
    local unit address port stack
    while read -r unit; do
        [ "$(systemctl is-active "$unit")" != activating ] || return 1
    done <"$state/stopped"
    while read -r address port; do
        [[ $address != *:* ]] || address="[$address]"
        socat -u /dev/null "TCP:$address:$port,connect-timeout=2" 2>/dev/null || return 1
    done <"$state/backends"
    # Docker accepts connections before the application does.
    for stack in /etc/windlass/stacks/*/stack.json; do
        [ ! -e "$stack" ] || windlass-stacks status --local "$(basename "${stack%/*}")" >/dev/null 2>&1 || return 1
    done
}

# An edge that starts before its backends answers 503. After three minutes it starts anyway, and the gates decide.
await_backends() {
    local deadline=$((SECONDS + 180))
    if [ -s "$state/backends" ]; then
        until backends_are_up || [ "$SECONDS" -ge "$deadline" ]; do sleep 1; done
    fi
    rm -f "$state/backends" "$state/stopped"
}
