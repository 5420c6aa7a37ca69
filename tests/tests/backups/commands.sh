# shellcheck shell=bash
# `windlass backup` with three members of Galera, PostgreSQL and folders. rebuild.sh has the helpers.

never() { echo "  $1: { vars: { reserve: 8M$(printf ', %s_at: 2099-01-01' "${@:2}") } }" >>cluster.yaml; }
pg() { on vps2 "cd /; runuser -u postgres -- psql -qAt -v ON_ERROR_STOP=1 $1" <<<"$2"; }
on_members() { for node in vps1 vps2 vps3; do sql $node "$1"; done | xargs; }

# Prints a time that follows all earlier writes, and precedes all later ones.
between_writes() {
    eventually is_after "$(date +%s)"
    date -u '+%F %T'
    eventually is_after "$(date +%s)"
}

data_without_backups() {
    rm -rf sites/* zones certificates components/{hello,fail2ban,haproxy}
    "$PROGRAM" component add postgresql >/dev/null
    cat >>cluster.yaml <<YAML
internal: mesh
components:
  galera: { vars: { memory: 32M, settings: { enforce_storage_engine: '', innodb_log_file_size: 16M, wsrep_provider_options: gcache.size=16M } } }
YAML
    roles vps1 'edge, galera'
    roles vps2 'galera, postgresql'
    roles vps3 galera
    commit 'Set up the machines'
    windlass roll --yes
    sql vps1 'CREATE DATABASE shop; USE shop; CREATE TABLE orders (id INT PRIMARY KEY) SELECT 1 id; CREATE TABLE visits (id SERIAL PRIMARY KEY)'
    pg postgres 'CREATE DATABASE notes'
    pg notes 'CREATE TABLE notes AS SELECT 1 AS id'
    on vps3 'echo letter >/var/mail/a'
    windlass status
    says 'There is no backup of galera and postgresql'
    fails windlass backup now
    says 'windlass backup enable'
}

enabled_with_old_components() {
    tar -xf "${project:?}"/worker/catalog/releases/*-0.4.0.tar.gz -C components backups backup-store
    never backups dump logs checksums postgres
    never backup-store pull logs drill
    git add --all && git commit -qm 'Copy the components'
    windlass backup enable
    says 'Enabled backups to vps3'
    echo 'vars: { backups: { folders: { mail: /var/mail } } }' >>nodes/vps3.yaml
    commit 'Back up the mail'
    fails windlass backup list
    says 'not rolled out yet'
    windlass status
    says 'There is no backup of galera'
    windlass roll --yes
}

every_kind_returns() {
    local before
    windlass backup now
    windlass backup list
    says 'galera/vps1: 1 snapshot' 'postgresql/cluster: 1 snapshot' 'folder/vps3_mail: 1 snapshot'
    # The store has no logs of these writes yet.
    sql vps1 'INSERT INTO shop.orders VALUES (2)'
    pg notes 'INSERT INTO notes VALUES (2)'
    before=$(between_writes)
    sql vps1 'DELETE FROM shop.orders'
    pg notes 'DELETE FROM notes'
    on vps3 'rm /var/mail/a'
    fails windlass backup restore shop --as shop_old --yes
    says 'windlass component update'
    windlass backup restore shop.orders "$before" --yes
    windlass backup restore postgresql/notes "$before" --yes
    windlass backup restore folder/vps3_mail --yes
    same "$(sql vps3 'SELECT SUM(id) FROM shop.orders') $(pg notes 'SELECT sum(id) FROM notes') $(on vps3 'cat /var/mail/a')" '3 3 letter'
}

updated_with_an_off_site_copy() {
    windlass component update
    commit 'Update the components'
    echo RESTIC_REPOSITORY=/srv/restic >../login
    windlass backup enable --offsite /srv/unused --credentials ../login
    windlass roll --yes
    windlass status
    says 'none yet of the off-site copy'
    sql vps1 'USE shop; CREATE TABLE legacy (id INT PRIMARY KEY) ENGINE = MyISAM; INSERT INTO legacy SELECT seq FROM seq_1_to_201'
    windlass backup now
    says 'copied 5 snapshots'
    on vps3 'test -e /srv/restic/config'
}

unreplicated_rows_return() {
    sql vps1 'TRUNCATE shop.legacy'
    fails windlass backup restore shop.legacy --from vps3
    says 'shop.legacy had 201 rows on vps1' --yes
    windlass backup restore shop --yes
    same "$(on_members 'SELECT COUNT(*) FROM shop.legacy')" '201 0 0'
}

a_difference_is_found_under_load() {
    sql vps1 'ALTER TABLE shop.legacy ENGINE = InnoDB'
    on vps2 "systemd-run --unit=load sh -c 'yes \"INSERT INTO visits VALUES (); DO SLEEP(0.05);\" | mariadb --force shop'"
    fails windlass backup verify
    says 'shop.legacy differs: 201 rows on vps1, 0 rows on vps2 and vps3' 'windlass backup restore shop.legacy latest --from vps1'
    fails says 'shop.visits differs'
    fails windlass status
    says 'shop.legacy differs' 'windlass run backup-store differences'
}

the_advice_repairs_it() {
    windlass backup now
    windlass backup restore shop.legacy latest --from vps1 --yes
    windlass backup verify
    says 'are equal on vps1, vps2, vps3' 'restored 1 database with'
    on vps2 'systemctl is-active load && systemctl stop load'
    sql vps1 'UPDATE shop.legacy SET id = -id'
    same "$(on_members 'SELECT COUNT(*) FROM shop.legacy WHERE id < 0')" '201 201 201'
    for kept in $(sql vps1 "SHOW DATABASES LIKE 'windlass_replaced%'"); do sql vps1 "DROP DATABASE $kept"; done
}

status_says() { windlass status && says "$@"; }

the_worker_reports_the_gap() {
    # A missing kit would be reported first.
    windlass backup kit ../kit
    git remote remove origin
    strip -o "$WINDLASS_WORKER_PROGRAM" "$PROGRAM"
    windlass worker install vps3 --yes --no-acme
    git push
    windlass run backup-store pull git/cluster
    # The worker's last check may precede that copy.
    eventually status_says Checked 'The only backup of folder/vps3_mail is on the same machine' 'backups: kept on vps3'
    on vps3 'windlass backup list' | grep galera/vps1
}

while_all_are_up() {
    data_without_backups
    enabled_with_old_components
    every_kind_returns
    updated_with_an_off_site_copy
    unreplicated_rows_return
    a_difference_is_found_under_load
    the_advice_repairs_it
    the_worker_reports_the_gap
}

while_the_writer_is_down() {
    eventually sql vps2 'REPLACE INTO shop.orders VALUES (4)'
    fails windlass backup now
    says 'Skipped: ' 'copied 6 snapshots'
    windlass backup list
    sql vps2 'DELETE FROM shop.orders'
    windlass backup restore shop.orders --yes
    same "$(sql vps3 'SELECT SUM(id) FROM shop.orders')" 7
}
