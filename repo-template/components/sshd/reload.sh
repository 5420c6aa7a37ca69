#!/bin/sh
# reload.sh [start]: makes sshd read its configuration again.
set -eu
# A stopped ssh.service takes this folder with it, and `sshd -t` needs it.
[ -d /run/sshd ] || mkdir -m 755 /run/sshd
sshd -t

if ! systemctl is-active --quiet ssh.socket && [ "$(systemctl is-enabled ssh.socket 2>/dev/null)" != enabled ]; then
    if [ "${1-}" = start ]; then SYSTEMCTL_SKIP_SYSV=1 systemctl enable --quiet ssh; fi
    if systemctl is-active --quiet ssh; then
        systemctl reload ssh
    elif [ "${1-}" = start ]; then
        systemctl start ssh
    fi
    exit
fi

# systemd listens for sshd, which may exit at a reload. Ubuntu generates the socket's ports from sshd's configuration.
# Open sessions survive the restart.
systemctl daemon-reload
systemctl stop ssh.socket ssh.service
systemctl reset-failed ssh.socket ssh.service 2>/dev/null || true
systemctl start ssh.socket
systemctl start ssh.service

ours=/etc/ssh/sshd_config.d/50-windlass.conf
[ -e "$ours" ] || exit 0
sed -n 's/^Port //p' "$ours" | while read -r port; do
    if ! systemctl show --property=Listen ssh.socket | grep -qF ":$port "; then
        echo "ssh.socket does not listen on port $port: add ListenStream=$port with \`systemctl edit ssh.socket\`," \
            "or correct \`ssh.listen\` in the node's file"
        exit 1
    fi
done
