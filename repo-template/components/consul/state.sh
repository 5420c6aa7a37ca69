#!/bin/sh
# What this machine ($1: its address) is among the servers, by what raft says here.
set -eu
raft=/var/lib/private/consul/raft
silent() { echo "$*" >&2; exit 1; }
told() { printf '%s\n' "$info" | sed -n "s/^[[:space:]]*$1 = //p"; }

# An election can outlast what a roll tolerates of the other members. It is no outage while the last leader was
# heard within a minute, and most voters are alive.
is_electing() {
    told last_contact | grep -qxE '[0-9.]+m?s' || return 1
    alive=$(consul members -status=alive | awk '{ sub(/:.*/, "", $2); print "Voter", $2 }' | grep -cxF "$servers")
    [ $((2 * alive)) -gt "$(printf '%s\n' "$servers" | grep -c ^Voter)" ]
}

active=$(systemctl show --property=ActiveState --value consul)
case $active in
active) ;;
inactive | failed)
    # One that never met a cluster has raft's files too, without a server in them.
    if grep -rqsa :8300 "$raft"; then echo out; else echo none; fi
    exit
    ;;
*) silent "consul is $active" ;;
esac

info=$(consul info 2>&1) || silent "$info"
servers=$(told latest_configuration | tr '{' '\n' | sed -n 's/^Suffrage:\([A-Za-z]*\) .*Address:\(.*\):8300}.*/\1 \2/p')
voters=$(printf '%s\n' "$servers" | sed -n 's/^Voter //p' | paste -sd,)
if [ -z "$servers" ]; then
    echo none
elif { [ -z "$(told leader_addr)" ] && ! is_electing; } || ! printf '%s\n' "$servers" | cut -d ' ' -f 2 | grep -qxF "$1"; then
    echo out
else
    case ,$voters, in *,"$1",*) echo "in members=$voters" ;; *) silent "it has no vote yet" ;; esac
fi
