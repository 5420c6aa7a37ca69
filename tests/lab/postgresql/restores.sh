# shellcheck shell=bash
# Backups of the cluster: a dropped table, a dead store, and a lost cluster.

# Waits for the next second to begin, and prints it.
next_second() {
    local second=$((EPOCHSECONDS + 1))
    until [ "$EPOCHSECONDS" -ge "$second" ]; do sleep 0.02; done
    echo "$second"
}

utc() { date -u -d "@$1" '+%F %T'; }

# returned_to SECOND END: all that was acknowledged before the second is stored, and nothing that was sent from then to the end.
returned_to() {
    local later
    awk -v second="$1" '$1 < second' "$WRITES" >"$WRITES.before"
    WRITES=$WRITES.before no_write_lost
    later=$(sql notes 'SELECT text FROM notes_note' | awk -v second="$1" -v end="$2" '$1 + 0 >= second && $1 + 0 < end')
    [ -z "$later" ] || fail "later writes were restored: $later"
}

untouched_database() {
    sql postgres 'DROP DATABASE IF EXISTS by_hand; CREATE DATABASE by_hand'
    sql by_hand "CREATE TABLE t AS SELECT 'untouched'"
}

dropped_table() {
    local second dropped kept
    windlass run backup-store pull
    start_writers
    # The replay must cross a timeline.
    on "$(primary)" 'windlass-postgresql switchover'
    settled
    second=$(next_second)
    eventually 60 pause_since "$second"
    sql notes 'DROP TABLE notes_note'
    dropped=$EPOCHREALTIME
    untouched_database
    windlass run --yes backups restore notes "$(utc "$second")" | tee "$OWNER/restored"
    progress "restored $((EPOCHSECONDS - second)) s after the drop"
    eventually 60 pause_since "$dropped"
    stop_writers
    returned_to "$second" "$dropped"
    contains untouched sql by_hand 'TABLE t'
    kept=$(grep -o 'windlass_replaced_\w*' "$OWNER/restored")
    contains notes sql "$kept" 'SELECT app FROM django_migrations'
    sql postgres "DROP DATABASE \"$kept\""

    windlass run backup-store pull
    contains 'databases with' windlass run backup-store drill
    # Nor has any earlier failover left one.
    on store 'windlass-backups gaps'
}

has_no_backlog() { contains t sql postgres "SELECT count(*) = 0 FROM pg_ls_archive_statusdir() WHERE name ~ 'ready$'"; }

dead_store() {
    local node second stopped
    windlass run backup-store pull
    start_writers
    lab kill store
    writes_resume "$EPOCHREALTIME" 30
    sql postgres 'SELECT pg_switch_wal()'
    eventually 60 has_no_backlog
    # As when the outage lasts longer than `keep`.
    for node in $(members); do
        eventually 60 on "$node" '! ls /var/lib/postgresql/windlass/data/pg_wal/archive_status/*.ready'
        on "$node" "find /var/backups/windlass-postgresql -name '*.zst' -exec touch -d '3 days ago' {} +; windlass-backups trim-archive"
    done
    lab start store
    eventually 120 windlass run backup-store pull
    contains 'The last gap' windlass run backup-store list
    eventually 300 contains 'no recent gap' alerts
    windlass run --yes backup-store accept 'postgresql/*'

    second=$(next_second)
    eventually 60 pause_since "$second"
    stop_writers
    stopped=$EPOCHREALTIME
    no_write_lost
    windlass run --yes backups restore stack/notes "$(utc "$second")"
    returned_to "$second" "$stopped"
}

rebuilt() {
    local node
    start_writers
    untouched_database
    stop_writers
    windlass run backups dump-postgres
    windlass run backup-store pull
    windlass run --yes backup-store accept '*'
    for node in $(members); do lab reinstall "$node"; done
    windlass rebuild --accept-host-key --yes -- --no-acme --program "$OWNER/worker"
    settled
    no_write_lost
    contains untouched sql by_hand 'TABLE t'
    start_writers
    stop_writers
    contains 'databases with' windlass run backup-store drill
}
