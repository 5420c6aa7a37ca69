#!/bin/bash
# run-versions.sh PROGRAM LAB-PROGRAM: plays versions.sh on Debian 13 machines that also have Debian 12's PostgreSQL,
# as a release upgrade leaves them. With WINDLASS_LAB, it uses that lab.
set -euo pipefail
SCRIPTS=$(dirname "$(readlink -f "$0")")
export WINDLASS_LAB_DEBIAN=13
if [ -z "${WINDLASS_LAB:-}" ]; then
    "$2" build-base core
    exec "$2" run -- "$0" "$@"
fi
LAB=$WINDLASS_LAB
packages=(etcd-client etcd-server mariadb-client mariadb-server-core patroni pgbackrest postgresql postgresql-17-pgvector
    python3-etcd python3-psycopg2)

old=/var/cache/windlass-lab/packages/postgresql-15
[ -s $old/dists/bookworm/Release ] || "$SCRIPTS/../mirror.sh" fetch $old bookworm /dev/null install postgresql-15
for node in "/run/windlass-lab/$LAB"/nodes/vps*; do
    mount -o remount,size=4g "$node/disk"
    "$SCRIPTS/../packages.sh" "$node/root" "${packages[@]}"
    cp -r $old "$node/root/srv/old-packages"
    echo 'deb [trusted=yes] file:/srv/old-packages bookworm main' >"$node/root/etc/apt/sources.list.d/postgresql-15.list"
done
# shellcheck source=tests/lab/postgresql/functions.sh
. "$SCRIPTS/functions.sh"

prepare_desk "$1" "$2"
exec "$SCRIPTS/desk.sh" "$LAB" 'play scenarios versions' </dev/null
