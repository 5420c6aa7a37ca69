#!/bin/sh
# On stdin, the addresses that will be spared. Our `ignoreip` replaces the one that the machine has for all jails.
spared=" $(cat) 127.0.0.1 127.0.0.1/8 127.0.0.0/8 ::1 "
for file in /etc/fail2ban/jail.conf /etc/fail2ban/jail.local /etc/fail2ban/jail.d/*.conf /etc/fail2ban/jail.d/*.local; do
    if [ ! -e "$file" ] || [ "$file" = /etc/fail2ban/jail.d/windlass.local ]; then continue; fi
    awk '/^[[:space:]]*[#;]/ { next }
        /^\[/ { section = $1 }
        /^[^[:space:]]/ { is_list = sub(/^ignoreip[[:space:]]*[=:]/, "") }
        is_list { sub(/[[:space:]][#;].*/, ""); gsub(",", " "); for (i = 1; i <= NF; i++) print section, $i }' "$file" |
        while read -r section address; do
            if [ "$section" != '[DEFAULT]' ]; then
                echo "$file gives the jail $section an ignoreip of its own, so that jail can ban nodes"
                continue
            fi
            case $spared in
            *" ${address%/32} "*) ;;
            *) echo "ends ignoreip $address: $file spares it, and would no more (components.fail2ban.vars.never in cluster.yaml does)" ;;
            esac
        done | uniq
done
