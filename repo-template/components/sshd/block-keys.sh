#!/bin/sh
# block-keys.sh USER: makes sshd refuse keys, whichever file lists them. Each line of the input is "TIME FINGERPRINT STATE",
# with the Unix time of a revocation and `blocked` or `admitted`. Only an admission of its newest revocation unblocks a key.
# No release has the list, so no rollback shortens it. Unless USER is `-`, its workers' keys and its last other key stay usable.
# It needs $keys_script, the text of authorized-keys.sh, or that file in the current folder.
set -euf
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
umask 022
# A lost connection must not end it between two files.
trap '' HUP INT PIPE

state=/etc/ssh/windlass-revoked
list=/etc/ssh/windlass-revoked.krl
setting=/etc/ssh/sshd_config.d/00-windlass-revoked.conf

authorized_keys() { sh -c "${keys_script:-$(cat authorized-keys.sh)}" authorized-keys.sh "$@" </dev/null; }

# Prints the input without the keys whose loss would lock Windlass out.
without_needed() { # without_needed USER
    { authorized_keys list && cat; } | awk -F '\t' -v user="$1" '
        $1 == "key" && $6 ~ /^windlass-worker@/ { needed[$5] = 1 }
        $1 == "key" && $6 !~ /^windlass-worker@/ && $2 == user { own[$5] = 1 }
        NF == 1 { lines[NR] = $0; split($0, word, " "); if (word[3] == "blocked") blocked[word[2]] = 1 }
        END {
            for (key in own) if (!(key in blocked)) has_other = 1
            for (number in lines) {
                split(lines[number], word, " ")
                if (!(word[2] in needed) && (has_other || !(word[2] in own))) print lines[number]
            }
        }'
}

next_state() {
    { [ ! -e $state ] || cat $state; cat; } | awk '
        $2 !~ /^SHA256:/ { next }
        $3 == "admitted" { if ($1 > admitted[$2]) admitted[$2] = $1; next }
        $1 >= revoked[$2] { revoked[$2] = $1 }
        END { for (key in revoked) if (!(key in admitted) || admitted[key] < revoked[key]) print revoked[key], key }' | sort
}

# sshd refuses every key while it cannot read its list, so a list replaces the old one only once it is whole.
replace_list() { # replace_list FILE [-u]
    awk '{ print "hash: " $2 }' $state.new | ssh-keygen -q -k ${2:+"$2"} -f "$1.new" -
    ssh-keygen -Q -f "$1.new"
    chmod 644 "$1.new"
    sync "$1.new"
    mv "$1.new" "$1"
    sync "${1%/*}"
}

# sshd reads only one list, so ours would switch the owner's off.
add_to_own_list() { # add_to_own_list FILE
    if [ "$(head -c 6 "$1")" = SSHKRL ]; then
        cp -p "$1" "$1.new"
        replace_list "$1" -u
        return
    fi
    # A plain list takes whole keys, which only the key files have.
    authorized_keys list | awk -F '\t' 'NR == FNR { split($0, word, " "); revoked[word[2]] = 1; next }
        $1 == "key" && $5 in revoked && $7 != "blocked" { print $8 }' $state.new - | sort -u | while IFS= read -r key; do
        printf '\n%s\n' "$key" >>"$1"
    done
    sync "$1"
}

load_setting() {
    sshd -t || return
    # With ssh.socket, sshd may exit at a reload. Open sessions survive a restart.
    if systemctl is-active --quiet ssh.socket; then systemctl try-restart ssh; else systemctl try-reload-or-restart ssh; fi
}

switch_on() {
    printf '%s\n' '# Written by Windlass. Never delete the list: without it, sshd refuses every key.' "RevokedKeys $list" >$state.conf
    sync $state.conf
    mv $state.conf $setting
    load_setting || { rm $setting && return 1; }
}

exec 9>/run/windlass-block-keys.lock
flock 9
[ -d /run/sshd ] || mkdir -m 755 /run/sshd
if [ "$1" = - ]; then next_state; else without_needed "$1" | next_state; fi >$state.new
if [ ! -s $state.new ] && [ ! -e $state ]; then exec rm $state.new; fi
current=$(sshd -T -C user=-,host=windlass,addr=192.0.2.1 </dev/null | sed -n 's/^revokedkeys //p')
case $current in
'' | none)
    replace_list $list
    switch_on
    ;;
"$list") replace_list $list ;;
*) [ ! -s $state.new ] || add_to_own_list "$current" ;;
esac
sync $state.new
mv $state.new $state
