#!/bin/bash
# run-members.sh LAB PROGRAM LAB-PROGRAM: plays `membership` of scenarios.sh on three machines that have none of the packages.
set -euo pipefail
LAB=$1
SCRIPTS=$(dirname "$(readlink -f "$0")")
for root in "/run/windlass-lab/$LAB"/nodes/*/root; do
    "$SCRIPTS/../packages.sh" "$root" etcd-client etcd-server patroni pgbackrest postgresql python3-etcd python3-psycopg2 \
        socat wireguard-go wireguard-tools
done
# shellcheck source=tests/lab/postgresql/functions.sh
. "$SCRIPTS/functions.sh"

prepare_desk "$2" "$3"
exec "$SCRIPTS/desk.sh" "$LAB" 'play scenarios membership' </dev/null
