#!/bin/sh
# may-forward.sh USER NODE HOST PORT …: sshd forwards USER to each of these nodes. This names the setting at fault
# before anything changes, also where the worker would still get through another jump node.
set -uf
user=$1
shift
mkdir -p /run/sshd
settings=$(sshd -T -C "user=$user,host=windlass,addr=192.0.2.1") || exit 1
off=$(printf '%s\n' "$settings" | grep -ixE 'allowtcpforwarding (no|remote)|disableforwarding yes' | head -n 1)
open=$(printf '%s\n' "$settings" | sed -n 's/^permitopen //p' | tr -d '[]')
while [ $# -ge 3 ]; do
    if [ -n "$off" ]; then
        echo "the worker could not reach $1 through this node: a Match block of sshd before ours says $off for $user"
        exit 1
    fi
    found=no
    for permitted in $open; do
        case $permitted in any | "$2:$3" | "$2:*" | "*:$3" | '*:*') found=yes ;; esac
    done
    if [ "$found" = no ]; then
        echo "the worker could not reach $1 through this node: add $2 port $3 to PermitOpen of sshd, which has only $open"
        exit 1
    fi
    shift 3
done
