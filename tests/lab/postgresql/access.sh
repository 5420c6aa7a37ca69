#!/bin/bash
# `windlass db` with the cluster's PostgreSQL, at the end of the lifecycle test. That sets PROGRAM, LAB and WINDLASS_LAB.
set -euo pipefail
# shellcheck source=tests/lab/wait.sh
. "$(dirname "$0")/../wait.sh"

windlass() { eval "$PROGRAM" '"$@"'; }
sql() { windlass -q db shell notes -- -qAtc "$1"; }
# has TEXT COMMAND...
has() {
    printed=$("${@:2}" 2>&1) || true
    [[ $printed == *"$1"* ]] || { echo "${*:2} lacks '$1': $printed" >&2 && return 1; }
}
tunnel=''
trap '[ -z "$tunnel" ] || kill "$tunnel"' EXIT

echo "== a dump loads again"
sql 'CREATE TABLE orders AS SELECT generate_series(1, 1234) AS number'
windlass db dump notes --output notes.sql.gz
sql 'DELETE FROM orders'
windlass run databases load notes replace=true <notes.sql.gz
has 1234 sql 'SELECT count(*) FROM orders'

echo "== a blocked query is shown with its blocker"
sql 'BEGIN; LOCK orders; SELECT pg_sleep(90)' 2>/dev/null &
keep_trying 30 1 has sleeping sql "SELECT 'sleeping' FROM pg_stat_activity WHERE wait_event = 'PgSleep'" 2>/dev/null
sql "SELECT count(*) FROM orders WHERE number::text != 'private'" >/dev/null &
waiting=$!
keep_trying 40 1 has 'has waited' windlass db queries notes
echo "$printed"
[[ $printed == *'!= ?'*'for session '*'LOCK orders'*'Most expensive'* && $printed != *private* ]]
sql "SELECT pg_terminate_backend($(sed -n 's/.*for session \([0-9]*\),.*/\1/p' <<<"$printed"))"
wait "$waiting"
has '::text != ' windlass db queries notes

echo "== a tunnel follows the loss of the primary, and of its own node"
eval "exec env $PROGRAM db tunnel notes --port 0 --show-password" >tunnel.txt &
tunnel=$!
keep_trying 30 1 grep -q Password tunnel.txt
setting() { sed -n "s/^$1: *//p" tunnel.txt; }
through() { PGPASSWORD=$(setting Password) psql -XqAt -h 127.0.0.1 -p "$(setting Port)" -U "$(setting User)" notes -c "$1"; }
primary() { "$LAB" ssh vps2 windlass-postgresql primary; }
[ "$(primary)" = vps1 ] || keep_trying 90 3 windlass run postgresql switchover vps1 --yes
keep_trying 30 1 through 'INSERT INTO orders VALUES (-1)'
clients=()
for _ in {1..12}; do
    through 'SELECT pg_sleep(5)' >/dev/null &
    clients+=($!)
done
for client in "${clients[@]}"; do wait "$client"; done
keep_trying 60 1 has sync "$LAB" ssh vps1 windlass-postgresql status
"$LAB" kill vps1
keep_trying 120 2 through 'INSERT INTO orders VALUES (-2)'
[ "$(through 'SELECT count(DISTINCT number) FROM orders WHERE number < 0')" = 2 ]
