# shellcheck shell=bash
# From PostgreSQL 15 to 17 and back, in the lab of run-versions.sh.
# shellcheck source=tests/lab/postgresql/advice.sh
. "$SCRIPTS/advice.sh"

NEW_SERVER=/usr/lib/postgresql/17/bin/postgres

# A new cluster would take the newest version, so the first node hides that for now.
installed() {
    local node job jobs=()
    for node in vps1 vps2 vps3; do
        on $node "set -e; export DEBIAN_FRONTEND=noninteractive
            printf '%s\n' 'Package: *' 'Pin: release n=bookworm*' 'Pin-Priority: 100' >/etc/apt/preferences.d/postgresql-15
            mkdir -p /etc/postgresql-common/createcluster.d
            echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/lab.conf
            apt-get -qq update
            apt-get -qq install --no-install-recommends postgresql-15 postgresql" >/dev/null &
        jobs+=($!)
    done
    for job in "${jobs[@]}"; do wait "$job"; done
    on vps1 "mv $NEW_SERVER $NEW_SERVER.hidden"
}

# Everything but the writers' table, with roles, passwords and privileges.
contents() {
    sql postgres "SELECT rolname, rolpassword, rolcanlogin FROM pg_authid WHERE rolname !~ '^pg_' ORDER BY 1;
        SELECT datname, pg_get_userbyid(datdba), datlocprovider FROM pg_database ORDER BY 1;
        SELECT setconfig FROM pg_db_role_setting ORDER BY 1; SELECT * FROM windlass.users ORDER BY 1"
    sql 'by hand' "SELECT md5(string_agg(id || word, '' ORDER BY id)) FROM words; SELECT last_value FROM words_id_seq;
        SELECT lo_get(4711), has_table_privilege('reader', 'words', 'SELECT')"
}

filled() {
    sql postgres "CREATE USER reader PASSWORD 'secret';
        CREATE DATABASE \"by hand\" TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de-DE'"
    # Some of these characters are newer than Debian 12's ICU, so their order changes.
    sql 'by hand' "CREATE EXTENSION amcheck; CREATE TABLE words (id serial, word text UNIQUE); GRANT SELECT ON words TO reader;
        INSERT INTO words (word) SELECT chr(generate_series(7000, 13000)); SELECT lo_from_bytea(4711, 'large');
        CREATE UNLOGGED TABLE cache AS SELECT 1;
        ALTER DATABASE \"by hand\" SET default_transaction_read_only = on"
    contents >"$OWNER/contents"
}

upgrade() { windlass run postgresql upgrade --yes; }

# runs MAJOR: on every member, with all that was stored.
runs() {
    settled
    all_show server_version_num "${1}00"
    diff "$OWNER/contents" <(contents 2>&1)
    sql 'by hand' "SELECT bt_index_check('words_word_key', true)"
}

obstacles_refused() {
    contains 'install the package postgresql-17' fails upgrade
    on vps1 "mv $NEW_SERVER.hidden $NEW_SERVER"
    sql notes 'CREATE EXTENSION adminpack'
    contains 'adminpack (in notes)' fails upgrade
    sql notes 'DROP EXTENSION adminpack; CREATE TABLE rights (granted aclitem)'
    contains public.rights.granted fails upgrade
    sql notes 'DROP TABLE rights'
    with_full_disk vps1 contains 'MiB more room' fails upgrade
}

# during_conversion COMMAND...: runs it while pg_upgrade restores the schema, and expects the task to fail.
during_conversion() {
    local task node
    node=$(primary)
    upgrade &
    task=$!
    on "$node" 'timeout 200 sh -c "until pkill -STOP -f ^/usr/lib/postgresql/17/bin/pg_restore.+--dbname; do sleep 0.05; done"'
    "$@"
    fails wait $task
}

conversion_killed() {
    writing during_conversion on vps1 'systemctl kill --signal=KILL windlass-postgresql-switch'
    runs 15
}

upgraded() {
    writing upgrade
    runs 17
    contains 'PostgreSQL 17' upgrade
    contains 'before-upgrade  PostgreSQL 15' windlass run postgresql kept
    contains 0 sql 'by hand' 'SELECT count(*) FROM cache'
    contains word sql 'by hand' "SELECT attname FROM pg_stats WHERE tablename = 'words'"
}

downgraded() {
    sql notes "INSERT INTO notes_note VALUES ('only in 17')"
    windlass run postgresql downgrade --yes
    runs 15
    contains '100000|0' sql notes "SELECT count(*) FILTER (WHERE text ~ '^old'), count(*) FILTER (WHERE text ~ '^only') FROM notes_note"
    keeps "$(primary)" 'only in 17'
}

fail_over_and_return() {
    lab kill "$1"
    writes_resume "$EPOCHREALTIME" 90
    lab start "$1"
}

primary_lost() {
    writing during_conversion fail_over_and_return "$(primary)"
    runs 15
}

# The task ends before a standby has the new data, and then the primary loses its power. A roll completes the members.
interrupt_after_switch() {
    local node task standby
    node=$(primary)
    windlass run postgresql upgrade --yes &
    task=$!
    on "$node" 'timeout 200 sh -c "until systemctl -q is-active windlass-postgresql-switch; do sleep 0.2; done"'
    kill $task
    fails wait $task
    eventually 200 contains 1700 sql postgres 'SHOW server_version_num'
    writes_resume "$EPOCHREALTIME" 30
    lab kill "$node"
    standby=$(members | grep -vx "$node" | head -n 1)
    eventually 60 on "$standby" 'windlass-etcdctl get -w fields /windlass/postgresql/leader | grep -x ".Count. : 0"'
    fails on "$standby" 'windlass-postgresql role | grep primary'
    lab start "$node"
    eventually 120 primary
    windlass roll --yes
}

interrupted_after_switch() {
    writing interrupt_after_switch
    runs 17
}

# The member with the old data is no longer the primary.
downgraded_elsewhere() {
    windlass run postgresql switchover --yes
    settled
    downgraded
}

# Backups from before and after the upgrade can be restored.
backed_up() {
    local before
    windlass component add backups
    grep -q backup-store nodes/vps1.yaml || sed -i '/^roles:/s/\[/[backup-store, /' nodes/vps1.yaml
    deploy 'Add backups'
    eventually 120 windlass run backup-store pull
    before=$(date -u -d "@$((EPOCHSECONDS + 1))" '+%F %T')
    writing pull_and_upgrade
    runs 17
    sql notes "INSERT INTO notes_note VALUES ('after the upgrade')"
    eventually 120 windlass run backup-store pull
    contains 'databases with' windlass run backup-store drill
    windlass run --yes backup-store accept 'postgresql/*'
    windlass run --yes backups restore notes
    contains 1 sql notes "SELECT count(*) FROM notes_note WHERE text = 'after the upgrade'"
    windlass run --yes backups restore notes "$before"
    contains '100000|0' sql notes "SELECT count(*) FILTER (WHERE text ~ '^old'), count(*) FILTER (WHERE text ~ '^after') FROM notes_note"
}

pull_and_upgrade() {
    eventually 120 windlass run backup-store pull
    upgrade
}

cleaned_up() {
    local node
    windlass run postgresql delete-kept --yes
    contains 'has kept the data from before the upgrade' fails windlass run postgresql downgrade --yes
    for node in $(members); do
        on "$node" 'export DEBIAN_FRONTEND=noninteractive
            apt-get -qq install postgresql-15- postgresql-17-pgvector && rm /etc/apt/sources.list.d/postgresql-15.*' >/dev/null
    done
    echo '{ engine: postgresql, password: notes_db, extensions: [vector] }' >databases/notes.yaml
    deploy 'Use pgvector'
    contains 5 sql notes "SELECT '[0,0]'::vector <-> '[3,4]'"
    contains 'postgresql is up on vps1, vps2 and vps3' windlass status --full
}
