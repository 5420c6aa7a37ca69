#!/bin/sh
# The lifecycle test's client, on a node. It writes through the proxy and to etcd, and reads this node's own copies.
set -eu
# Debian's wrapper costs more than the query.
psql=$(echo /usr/lib/postgresql/*/bin/psql)

as_owner() {
    PGPASSWORD=$(sed -n 's/.*"notes": *"\([^"]*\)".*/\1/p' /etc/windlass/databases/postgresql/passwords/notes.json) \
        "$psql" -qAtX -h 198.19.33.1 -U notes -c "$1"
}
locally() { (cd / && runuser -u postgres -- "$psql" -qAtX notes -c "$1"); }

case $1 in
prepare) as_owner 'CREATE TABLE numbers (number bigint PRIMARY KEY)' ;;
write)
    sleep 0.7
    windlass-etcdctl put "/numbers/$2" "$2"
    as_owner "INSERT INTO numbers VALUES ($2)"
    ;;
read)
    {
        locally 'TABLE numbers'
        windlass-etcdctl get --consistency=s --print-value-only --prefix /numbers/
    } | sort | uniq -d
    ;;
setting)
    {
        locally 'SHOW max_files_per_process'
        tr '\0' '\n' <"/proc/$(pidof etcd)/environ" | sed -n s/^ETCD_HEARTBEAT_INTERVAL=//p
    } | uniq -d
    ;;
esac
