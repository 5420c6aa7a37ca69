# shellcheck shell=bash
# The commands that alerts advise for PostgreSQL and etcd, in the three-node lab of members.sh.
# shellcheck source=tests/lab/postgresql/patroni.sh
. "$SCRIPTS/patroni.sh"

PG_HOME=/var/lib/postgresql/windlass

fails() { ! "$@"; }

# writing COMMAND...: it loses no acknowledged write.
writing() {
    settled
    start_writers
    "$@"
    settled
    writes_resume "$EPOCHREALTIME" 30
    stop_writers
    no_write_lost
}

# keeps NODE TEXT: its newest kept data has this row.
keeps() { on "$1" "cd $PG_HOME && windlass-postgresql dump-kept \$(ls -d kept-* | tail -n 1) notes" | grep -Fx "$2"; }

# with_full_disk NODE COMMAND...: a fiftieth of it is free.
with_full_disk() {
    on "$1" "fallocate -l \$(df -m --output=size,avail $PG_HOME | awk 'END { print int(\$2 - \$1 / 50) }')M $PG_HOME/filler"
    "${@:2}"
    on "$1" "rm $PG_HOME/filler"
}

standby() { sql postgres "SELECT application_name FROM pg_stat_replication WHERE sync_state = '$1'"; }

pause_and_resume() {
    on vps1 'windlass-patronictl pause --wait'
    contains 'windlass-patronictl resume' fails windlass status
    on vps1 'windlass-patronictl resume --wait'
    contains 'synchronous standby' windlass run postgresql status
}

harmless_commands() { writing pause_and_resume; }

resync_both() {
    stop_unit "$1"
    contains 'a copy is kept' windlass run postgresql erase-preview --node "$1"
    windlass resync postgresql "$1" --confirm "$1"
    keeps "$1" 'old 100000'
    on "$1" 'systemctl stop windlass-etcd'
    contains 'a copy is kept' windlass run etcd erase-preview --node "$1"
    windlass resync etcd "$1" --confirm "$1"
    on "$1" 'grep -c /windlass/postgresql/id /var/lib/windlass-etcd.left/member/snap/db'
    windlass run postgresql delete-kept --yes
    on "$1" "windlass-patronictl reinit --force --wait postgresql $1"
    keeps "$1" 'old 100000'
}

resynced() { writing resync_both "$(standby async)"; }

# Without standbys the primary counts as down, and the advice names the first node, whatever data that has.
stale_standby_refused() {
    local stale other newest
    settled
    stale=$(standby async)
    other=$(standby sync)
    newest=$(primary)
    stop_unit "$stale"
    sql notes "INSERT INTO notes_note VALUES ('newest')"
    stop_unit "$other"
    contains "$newest has newer data" fails windlass bootstrap postgresql "$stale" --confirm postgresql
    contains 'stays stopped' fails windlass bootstrap postgresql "$newest" --confirm postgresql
    on "$other" 'systemctl start --no-block windlass-patroni'
    eventually 120 windlass roll --yes
    settled
    contains newest sql notes "SELECT text FROM notes_note WHERE text = 'newest'"
}

# Patroni's updates are conditional on revisions, so members that count them differently drift apart.
etcd_agrees() {
    local node revision
    revision=$(on vps1 'windlass-etcdctl put /probe 1 --write-out json' | jq -e .header.revision)
    for node in $(members); do
        contains "\"mod_revision\":$revision," on "$node" 'windlass-etcdctl get /probe --write-out json'
    done
}

# etcd's database has no checksums, so a value of the same length can be swapped in it.
diverge_and_repair() {
    on "$1" 'windlass-etcdctl put /probe first-value && systemctl stop windlass-etcd &&
        sed -i s/first-value/other-value/g /var/lib/windlass-etcd/member/snap/db && systemctl start windlass-etcd'
    eventually 120 contains 'windlass run etcd repair' fails windlass status
    contains 'has rejoined with the same keys' windlass run etcd repair --yes
    contains 'All members have the same keys' windlass run etcd repair --yes
}

etcd_repaired() { writing diverge_and_repair vps3; }

# The survivor lacks an acknowledged commit. Patroni would rewind it away on the others as soon as etcd is whole again.
overridden() {
    local survivor former node
    settled
    survivor=$(standby async)
    former=$(primary)
    lab kill "$survivor"
    sql notes "INSERT INTO notes_note VALUES ('given up')"
    for node in $(members | grep -vx "$survivor"); do lab kill "$node"; done
    lab start "$survivor"
    override "$survivor"
    eventually 60 visit "$survivor"
    sql notes "INSERT INTO notes_note VALUES ('alone')"
    for node in $(members | grep -vx "$survivor"); do lab start "$node"; done
    windlass bootstrap etcd "$survivor" --confirm etcd || [ $? = 1 ]
    eventually 120 on "$former" 'journalctl --boot --unit windlass-patroni | grep "not rewinding"'
    windlass bootstrap postgresql "$survivor" --confirm postgresql
    settled
    etcd_has vps1 vps2 vps3
    etcd_agrees
    contains alone sql notes "SELECT text FROM notes_note WHERE text = 'alone'"
    contains 0 sql notes "SELECT count(*) FROM notes_note WHERE text = 'given up'"
    for node in $(members | grep -vx "$survivor"); do keeps "$node" 'given up'; done
}
