#!/bin/sh
# Starts MariaDB anew.
#   start.sh first DATADIR    it begins the cluster, with the data that is here
#   start.sh again DATADIR    it finds the others, unless it has just stopped as the only member
set -eu
data=${2:?}
saved=$data/grastate.dat

# Prints how far it is, or fails unless it is joining (1) or working off its queue (3).
# A large transaction shows only in the bytes that arrive, and then in InnoDB's log.
catching_up() {
    ss -Htni 'sport = :4568' | grep -o 'bytes_received:[0-9]*' || true
    timeout 20 mariadb -NBe 'SHOW GLOBAL STATUS' | awk '
        { status[$1] = $2 }
        END { print status["wsrep_last_committed"], status["Innodb_lsn_current"]; exit status["wsrep_local_state"] !~ /^[13]$/ }'
}

# The guard ends a start that stalls. The writes that the member has missed are applied after the start.
start_and_catch_up() {
    systemctl start mariadb || { cat /run/windlass-galera-guard/* 2>/dev/null; exit 1; }
    patience=$(sed 's/.*"stall_timeout": \([0-9]*\).*/\1/' /etc/windlass/galera/guard.json)
    before='' idle=0
    while reached=$(catching_up); do
        if [ "$reached" = "$before" ]; then idle=$((idle + 1)); else before=$reached idle=0; fi
        [ "$idle" -lt "$patience" ] || { echo "MariaDB has made no progress in catching up for $patience seconds"; exit 1; }
        sleep 1
    done
}

# A member that is not ready yet records its settings at its next restart.
finish() {
    timeout 60 /usr/local/sbin/windlass-galera record || true
    exit 0
}

join_the_others() {
    # Others have gone on, so only-member.sh must not bootstrap from this data, now or after a reboot.
    if grep -qs '^safe_to_bootstrap: 1' "$saved"; then
        sed -i 's/^safe_to_bootstrap:.*/safe_to_bootstrap: 0/' "$saved"
        sync "$saved" "$data"
    fi
    start_and_catch_up
    if /usr/local/sbin/windlass-galera needs-restart; then
        systemctl stop mariadb
        start_and_catch_up
    fi
    finish
}

# While it waits for the others it has changed nothing, and heeds only SIGKILL.
if [ "$(systemctl is-active mariadb)" = activating ]; then systemctl kill --signal=KILL mariadb || true; fi
[ "$(systemctl show --property=NeedDaemonReload --value mariadb)" != yes ] || systemctl daemon-reload
/usr/local/sbin/windlass-galera before-stop "$data" "${WINDLASS_STEP:-apply}"
systemctl stop mariadb
# It starts again with MariaDB, from this release's files.
systemctl stop windlass-galera-guard
systemctl reset-failed mariadb 2>/dev/null || true
# This reloads the units once. Enabling the SysV script too would reload them twice more.
SYSTEMCTL_SKIP_SYSV=1 systemctl enable --quiet mariadb
# Whom it was with last. With that, it could find old company beside those who have begun again.
rm -f "$data/gvwstate.dat"
sed -n 's/ *=.*//p' /etc/mysql/mariadb.conf.d/93-windlass-live.cnf >/var/lib/windlass-galera.live

if [ "$1" = first ] && [ -n "${WINDLASS_GIVEN_UP:-}" ]; then
    # A new id: who was given up is filled anew, and does not add its own past to this one.
    rm -f "$saved"
elif [ "$1" = first ]; then
    [ ! -e "$saved" ] || sed -i 's/^safe_to_bootstrap:.*/safe_to_bootstrap: 1/' "$saved"
elif [ "${WINDLASS_STEP:-}" = join ]; then
    # What is here does not count, even under the cluster's id. transfer.sh keeps a copy.
    rm -f "$saved"
    join_the_others
elif [ "${WINDLASS_STEP:-apply}" != apply ] || ! grep -qs '^safe_to_bootstrap: 1' "$saved"; then
    join_the_others
fi
# A unit of its own goes on to take back what it sets in systemd's environment, whatever becomes of this shell.
systemd-run --quiet --wait --collect --unit=windlass-galera-first galera_new_cluster
finish
