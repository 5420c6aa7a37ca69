#!/bin/sh
# Starts MariaDB anew.
#   start.sh first DATADIR    it begins the cluster, with the data that is here
#   start.sh again DATADIR    it finds the others, unless it has just stopped as the only member
set -eu
data=${2:?}
saved=$data/grastate.dat

# While it waits for the others it has changed nothing, and heeds only SIGKILL.
if [ "$(systemctl is-active mariadb)" = activating ]; then systemctl kill --signal=KILL mariadb || true; fi
[ "$(systemctl show --property=NeedDaemonReload --value mariadb)" != yes ] || systemctl daemon-reload
systemctl stop mariadb
# Here Windlass decides whether it bootstraps, not only-member.sh.
rm -f /run/windlass-galera.clean-stop
systemctl reset-failed mariadb 2>/dev/null || true
systemctl enable --quiet mariadb
# Whom it was with last. With that, it could find old company beside those who have begun again.
rm -f "$data/gvwstate.dat"
sed -n 's/ *=.*//p' /etc/mysql/mariadb.conf.d/93-windlass-live.cnf >/var/lib/windlass-galera.live

if [ "$1" = first ] && [ -n "${WINDLASS_GIVEN_UP:-}" ]; then
    # A new id: who was given up is filled anew, and does not add its own past to this one.
    rm -f "$saved"
elif [ "$1" = first ]; then
    [ ! -e "$saved" ] || sed -i 's/^safe_to_bootstrap:.*/safe_to_bootstrap: 1/' "$saved"
elif [ "${WINDLASS_STEP:-}" = join ]; then
    # What is here does not count, even under the cluster's id.
    rm -f "$saved"
    exec systemctl start mariadb
elif [ "${WINDLASS_STEP:-apply}" != apply ] || ! grep -qs '^safe_to_bootstrap: 1' "$saved"; then
    exec systemctl start mariadb
fi
# A unit of its own goes on to take back what it sets in systemd's environment, whatever becomes of this shell.
systemd-run --quiet --wait --collect --unit=windlass-galera-first galera_new_cluster
