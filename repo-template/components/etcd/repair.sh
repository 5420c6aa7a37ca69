#!/bin/sh
# Carries out one step of repair-plan.sh, mostly with the steps of an ordinary leave and join.
set -eu
read -r step argument address <<END
$WINDLASS_STEP
END
name=$(sed -n 's/^ETCD_NAME=//p' /etc/windlass/etcd/settings)

# Windlass neither queries nor starts a member while this lock is held.
keep_windlass_out() {
    exec 8>>/run/windlass-etcd.lock
    flock -w 300 8 || { echo "error: another step of etcd is in progress on $name" >&2; exit 1; }
}

case $step in
agree) echo "All members have the same keys." ;;
preview-staying) echo "$name keeps its keys." ;;
preview-replaced) echo "$name gets the keys of $argument; $(sh member.sh preview)." ;;
forget-log)
    keep_windlass_out
    sh member.sh forget_log
    ;;
forget | invite) WINDLASS_MEMBER=$argument WINDLASS_ADDRESS=$address sh member.sh "$step" ;;
rejoin)
    # Without an invitation, the data stays in place.
    read -r invitation
    keep_windlass_out
    WINDLASS_STEP='join' sh member.sh restart >&2
    echo "$invitation" | sh member.sh join >&2
    ;;
verify)
    relation=$(sh compare.sh "$argument" 127.0.0.1)
    [ "$relation" = same ] || { echo "error: $name has rejoined, but is $relation" >&2; exit 1; }
    echo "$name has rejoined with the same keys."
    ;;
esac
