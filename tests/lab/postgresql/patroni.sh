# shellcheck shell=bash
# Faults of single processes, planned stops and settings, in the three-node lab of members.sh.
# shellcheck source=tests/lab/postgresql/members.sh
. "$SCRIPTS/members.sh"

patroni_pid() { on "$1" 'systemctl show --value --property MainPID windlass-patroni'; }
patroni_is_not() { [ "$(patroni_pid "$1")" != "$2" ]; }

# A hung Patroni leaves PostgreSQL serving, so the pause begins when its guard ends both.
signal_patroni() {
    local node pid
    node=$(primary)
    pid=$(patroni_pid "$node")
    on "$node" "kill -$1 $pid"
    eventually 40 patroni_is_not "$node" "$pid"
    writes_resume "$EPOCHREALTIME" 30
}

patroni_killed() { under_load signal_patroni KILL; }
patroni_hung() { under_load signal_patroni STOP; }

# A failover would take longer than the limit.
reboot_primary() {
    local node
    node=$(primary)
    lab stop "$node"
    writes_resume "$EPOCHREALTIME" 5
    lab start "$node"
    [ "$(primary)" != "$node" ] || fail "$node is still the primary"
}

primary_rebooted() { under_load reboot_primary; }

stop_unit() { on "$1" 'systemctl stop windlass-patroni'; }
start_unit() { on "$1" 'systemctl start windlass-patroni'; }

switched_over() {
    local target
    settled
    target=$(sql postgres "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'async'")
    under_load contains "$target is now the primary" windlass run postgresql switchover "$target" --yes
    contains 'synchronous standby' windlass run postgresql status
}

with_vars() {
    grep -q '^components:' cluster.yaml || echo 'components:' >>cluster.yaml
    sed -i -e '/^  postgresql:/d' -e "/^components:/a\\  postgresql: { vars: { $1 } }" cluster.yaml
    deploy 'Change the settings'
}

is_refused() { ! with_vars "$1" 2>&1; }

all_show() {
    local node
    for node in $(members); do contains "$2" on "$node" "cd / && runuser -u postgres -- psql -Atc 'SHOW $1'"; done
}

change_settings() {
    local started
    started=$(sql postgres 'SELECT pg_postmaster_start_time()')
    contains 'unrecognized configuration parameter' is_refused 'live: { wrok_mem: 8MB }'
    with_vars 'live: { work_mem: 8MB }'
    all_show work_mem 8MB
    contains "$started" sql postgres 'SELECT pg_postmaster_start_time()'
    contains 'could not access file' is_refused 'settings: { max_connections: 150, shared_preload_libraries: missing }'
    contains "max_connections: '100'" on vps2 'windlass-patronictl show-config'
    all_show max_connections 100
    with_vars 'settings: { max_connections: 80 }'
    all_show max_connections 80
}

settings_changed() { under_load change_settings; }

# The standby misses more log than is kept, and is copied again.
standby_far_behind() {
    local node journal="journalctl --since @$EPOCHSECONDS"
    with_vars 'settings: { max_connections: 80 }, standby_log: 64M'
    node=$(members | grep -vx "$(primary)" | tail -n 1)
    stop_unit "$node"
    sql notes "DO 'BEGIN FOR i IN 1..40 LOOP INSERT INTO notes_note VALUES (''missed''); PERFORM pg_switch_wal(); END LOOP; END'"
    eventually 60 on "$(primary)" "$journal --unit windlass-postgresql-guard | grep -q 'log that was kept'"
    sql notes CHECKPOINT
    start_unit "$node"
    eventually 60 on "$node" "$journal --unit windlass-patroni | grep -q 'has already been removed'"
    windlass roll --yes
    settled
    contains 40 on "$node" "cd / && runuser -u postgres -- psql notes -Atc \"SELECT count(*) FROM notes_note WHERE text = 'missed'\""
}
