#!/bin/sh
# On stdin, our AuthorizedKeysFile. It replaces the machine's own, so this names the key files that sshd would stop reading.
read -r kept
export LC_ALL=C
# sshd takes the first value that it reads.
earlier=$(grep -liE '^AuthorizedKeysFile' /etc/ssh/sshd_config.d/*.conf 2>/dev/null |
    awk '$0 <= "/etc/ssh/sshd_config.d/50-windlass.conf"')
[ -z "$earlier" ] || exit 0
set -f
for pattern in $(sshd -T -C user=-,host=windlass,addr=192.0.2.1 2>/dev/null | sed -n 's/^authorizedkeysfile //p'); do
    case " $kept " in *" $pattern "* | *" ${pattern#%h/} "*) continue ;; esac
    while IFS=: read -r user _ uid _ _ home _; do
        file=$(echo "$pattern" | sed "s|%u|$user|g; s|%U|$uid|g; s|%h|$home|g")
        case $file in /*) ;; *) file=$home/$file ;; esac
        if [ -f "$file" ] && ssh-keygen -lf "$file" >/dev/null 2>&1; then
            echo "ends logins with $file: sshd would stop reading it (add $pattern to components.sshd.vars.key_files+ in cluster.yaml)"
        fi
    done </etc/passwd
done | sort -u
