#!/bin/sh
# Turns IPv4 forwarding on while a forward needs it. Afterwards it goes off again, if it was off and nothing else uses it.
set -eu
file=/etc/sysctl.d/61-windlass-nat.conf
was_off=/var/lib/windlass-nat-forwarding

# Docker, libvirt, openvpn and gre each have a bridge or rules.
is_used() {
    grep -qsE '^[^#;]*net[./]ipv4[./].*forward(ing)? *= *1' /etc/sysctl.conf /etc/sysctl.d/*.conf /usr/lib/sysctl.d/*.conf ||
        [ -n "$(ip -o link show type bridge)" ] ||
        iptables -w -S | grep -E '^-A (WINDLASS-)?FORWARD ' | grep -qvE 'windlass-nat|-j WINDLASS-FORWARD'
}

if [ -e "$file" ]; then
    if [ "$(sysctl --values net.ipv4.ip_forward)" = 0 ]; then touch "$was_off"; fi
    sysctl --quiet --load "$file"
elif [ -e "$was_off" ]; then
    if ! is_used; then
        # The kernel turns redirects on when forwarding goes off.
        redirects=$(sysctl --values net.ipv4.conf.all.accept_redirects)
        sysctl --quiet --write net.ipv4.ip_forward=0 "net.ipv4.conf.all.accept_redirects=$redirects"
    fi
    rm "$was_off"
fi
