#!/bin/sh
# Prepares the running MariaDB for the proxies.
set -eu
# The client finds root's option file there.
export HOME=/root
sql() { mariadb --connect-timeout=5 -NBe "SET SESSION wsrep_sync_wait = 0; $1"; }

# All containers of a node come from one address. A hundred port probes in a row would get it blocked.
sql "SET GLOBAL max_connect_errors = 4294967295"

# It has no privileges: every account may read the status.
known=$(sql "SELECT COUNT(*) FROM mysql.global_priv WHERE user = 'windlass-db-health' AND host = 'localhost'")
[ "$known" != 0 ] || sql "CREATE USER IF NOT EXISTS 'windlass-db-health'@'localhost' IDENTIFIED VIA unix_socket"
