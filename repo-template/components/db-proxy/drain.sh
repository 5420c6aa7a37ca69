#!/bin/sh
# Runs before MariaDB stops, and returns when its clients have moved to other members.
#   drain.sh GRACE TIMEOUT    in seconds: when idle connections are closed, and when it gives up
set -eu
grace=${1:?}
limit=${2:?}
export HOME=/root
sql() { timeout 5 mariadb --database=mysql --delimiter=// -NBe "SET SESSION wsrep_sync_wait = 0// $1" 2>/dev/null; }
now() { cut -d . -f 1 /proc/uptime; }

# Only health.py has crashed; MariaDB goes on.
[ -n "${MAINPID:-}" ] || exit 0
# A server that has crashed or lost the quorum has no requests to finish.
sql "SHOW GLOBAL STATUS LIKE 'wsrep_ready'" | grep -q 'ON$' || exit 0

began=$(now)
within() { [ $(($(now) - began)) -lt "$1" ]; }
kill -USR1 "$MAINPID"
while [ ! -e /run/windlass-db-health/noticed ] && within "$limit"; do sleep 0.1; done
# For connections that a proxy had already begun to open.
sleep 0.3

# Later connections bypass the proxies, and might never stop coming.
newest=$(sql "SELECT CONNECTION_ID()") || exit 0
clients="information_schema.processlist
    WHERE id < $newest AND (host LIKE '%:%' OR user = 'unauthenticated user') AND command <> 'Binlog Dump'"

# In one statement, so that a client has hardly any time to begin a transaction between the look and the KILL.
# One that was active a moment ago is probably between two statements of a request.
close_idle="BEGIN NOT ATOMIC
    DECLARE CONTINUE HANDLER FOR 1094 BEGIN END;
    FOR idle IN (SELECT id FROM $clients AND command = 'Sleep' AND time_ms > 200
        AND id NOT IN (SELECT trx_mysql_thread_id FROM information_schema.innodb_trx))
    DO EXECUTE IMMEDIATE CONCAT('KILL CONNECTION ', idle.id);
    END FOR;
END"

while open=$(sql "SELECT COUNT(*) FROM $clients") && [ "$open" != 0 ]; do
    if ! within "$limit"; then
        echo "$open connections are still busy after $limit seconds; MariaDB stops anyway"
        exit 0
    fi
    within "$grace" || sql "$close_idle" || echo "idle connections could not be closed"
    sleep 0.2
done
