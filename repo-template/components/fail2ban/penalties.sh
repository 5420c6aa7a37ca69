#!/bin/sh
# penalties.sh off|restore: from OpenSSH 9.8 on sshd blocks sources itself, nodes and the worker included.
# Not among `files`, because an older sshd does not start with this keyword.
set -eu
file=/etc/ssh/sshd_config.d/70-windlass-fail2ban.conf
mkdir -p /run/sshd
case $1 in
off)
    if [ -e "$file" ] || ! sshd -t -o PerSourcePenalties=no 2>/dev/null; then exit 0; fi
    printf '# Written by Windlass (component fail2ban).\nPerSourcePenalties no\n' >"$file"
    ;;
*)
    [ -e "$file" ] || exit 0
    rm "$file"
    ;;
esac
systemctl try-reload-or-restart ssh
