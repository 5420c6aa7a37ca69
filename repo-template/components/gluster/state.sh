#!/bin/sh
# What this machine ($1: its address) is in the pool. `in` does not mean healed: files that wait for a dead brick
# would keep its replacement from joining.
set -eu
# Otherwise each `gluster` starts Python to detect geo-replication, which takes most of its time.
export PYTHON=/bin/false
address=${1:?}
brick=/srv/brick/shared
info=/var/lib/glusterd/vols/shared/info
silent() { echo "$*" >&2; exit 1; }

# Also one whose joining was cut off, or whose disk is not mounted.
if [ -e /var/lib/glusterd/windlass-joining ] || [ ! -d "$brick/.glusterfs" ] || ! grep -qs "^brick-[0-9]*=$address:" "$info"; then
    echo none
    exit
fi
id=$(sed -n 's/^volume-id=//p' "$info")
out() { echo "out id=$id"; exit; }

case $(systemctl show --property=ActiveState --value glusterd) in
active) ;;
inactive | failed) out ;;
*)
    [ "$(systemctl show --property=NRestarts --value glusterd)" -ge 3 ] || silent "glusterd is starting or stopping"
    out
    ;;
esac

# glusterd starts the brick a few seconds after itself.
tries=15
until pgrep -f "^[^ ]*glusterfsd .*--brick-name $brick " >/dev/null; do
    tries=$((tries - 1))
    [ "$tries" -gt 0 ] || out
    sleep 1
done
pool=$(timeout 12 gluster pool list) || silent "glusterd does not respond"
echo "in id=$id members=$(echo "$pool" | awk -v self="$address" 'NR > 1 { print $2 == "localhost" ? self : $2 }' | sort -u | paste -sd,)"
