#!/bin/sh
# machine.sh IPV6: what a node has before Windlass: an address, a listener at MariaDB's port, and two accounts.
set -eu
sysctl -qw net.ipv6.conf.host0.disable_ipv6=0
ip address add "$1/64" dev host0 nodad
systemd-run --quiet socat TCP6-LISTEN:3306,fork,reuseaddr,ipv6only=0 EXEC:'echo database'
ssh-keygen -q -t ed25519 -N '' -f /root/spare
for user in oncall former; do
    useradd --create-home --shell /bin/bash "$user"
    install -D -o "$user" -m 600 /root/spare.pub "/home/$user/.ssh/authorized_keys"
done
