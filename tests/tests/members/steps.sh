# shellcheck shell=sh
# What the tests of Galera and GlusterFS do on a node. It is read when they run.
set -eu

sql() { timeout 60 mariadb -NBe "$1"; }
wsrep_is() { [ "$(sql "SHOW STATUS LIKE 'wsrep_$1'" 2>/dev/null | cut -f 2)" = "$2" ]; }
fail() { journalctl -n 60 -u mariadb -u windlass-galera-guard >&2; echo "$*" >&2; exit 1; }

# fixture.rs puts lab/wait.sh before this file.
eventually() { keep_trying 120 1 "$@" || fail "never true: $*"; }

synced() { eventually wsrep_is local_state_comment Synced; }
two_have_the_quorum() { wsrep_is cluster_size 2 && wsrep_is cluster_weight 2 && return; fail "no quorum of two"; }

# Far more than flow control lets a member fall behind.
write_many() {
    sql 'CREATE TABLE IF NOT EXISTS shop.notes (id SERIAL, body TEXT)'
    yes 'INSERT INTO shop.notes (body) VALUES (SPACE(9000));' | head -n 200 | timeout 60 mariadb || fail "writes hang or fail"
}

use_up_temporary_inodes() {
    mount -t tmpfs -o nr_inodes=200 full /tmp
    seq -f /tmp/%g 200 | xargs touch 2>/dev/null || true
}

# Returns once the guard has seen the full disk several more times.
guard_has_looked() {
    for _ in 1 2 3 4; do
        touch /run/looked
        eventually sh -c 'find /run/windlass-galera-guard/shortage -newer /run/looked | grep -q .'
    done
}

# 10 MB that cannot be compressed, and 50 MB that can. A joiner gets the recent INSERT once more, after its start.
create_shop() {
    sql "CREATE DATABASE shop; USE shop; CREATE USER shop@localhost; GRANT ALL ON shop.* TO shop@localhost;
        CREATE TABLE orders (id INT PRIMARY KEY, body BLOB); CREATE TABLE log (line TEXT, number INT UNIQUE);
        CREATE TABLE codes (code INT NOT NULL UNIQUE); CREATE VIEW recent AS SELECT line FROM log;
        INSERT INTO orders SELECT seq, RANDOM_BYTES(1000) FROM seq_1_to_10000;
        ALTER TABLE orders ADD padding BLOB AS (SPACE(5000)) STORED"
}

create_routines() {
    mariadb --user=shop shop -e "CREATE TRIGGER stamp BEFORE INSERT ON log FOR EACH ROW SET NEW.line = NOW();
        CREATE FUNCTION total() RETURNS INT RETURN (SELECT COUNT(*) FROM orders)"
}

stop_and_invalidate() {
    systemctl stop mariadb
    rm /var/lib/mysql/grastate.dat
}

copy_from_donor() {
    stop_and_invalidate
    timeout 120 systemctl start mariadb || fail "no state transfer"
    [ ! -e /etc/windlass/galera/guard.json ] || ! pgrep -x debian-start || fail "it still alters its system tables"
    synced
}

received_bytes() { awk '/:/ && $1 != "lo:" && $2 > most { most = $2 } END { print most }' /proc/net/dev; }

# In the background: halts the backup that this member sends next.
halt_next_transfer() {
    systemd-run --quiet sh -c 'until pkill -STOP -f "^[^ ]*backup .*--stream="; do sleep 0.1; done'
}

end_halted_transfer() {
    pkill -KILL -f '^[^ ]*backup .*--stream='
    synced
}

# One large file and many small ones.
write_files() {
    head -c 16M /dev/urandom >/srv/shared/large
    mkdir /srv/shared/small
    head -c 8M /dev/urandom | split --bytes=128K - /srv/shared/small/
}

# Marks a file as outdated on the second brick, while nothing heals it.
stall_healing() {
    eventually gluster volume set shared cluster.self-heal-daemon off
    python3 -c 'import os, uuid
file = "/srv/brick/shared/large"
os.setxattr(file, "trusted.afr.shared-client-1", bytes([0, 0, 0, 1] + 8 * [0]))
open("/srv/brick/shared/.glusterfs/indices/xattrop/%s" % uuid.UUID(bytes=os.getxattr(file, "trusted.gfid")), "w")'
}

release_upgrade_is_refused() {
    release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    WINDLASS_TASK=upgrades.release windlass-upgrade release "$release" next 2>&1 | grep 'GlusterFS peers would reject'
}

postgres() { timeout 60 windlass-postgresql psql -XAtqc "$1"; }

create_boots() {
    sql 'CREATE DATABASE shop; CREATE TABLE shop.boots (id INT PRIMARY KEY); INSERT INTO shop.boots VALUES (0)'
    postgres 'CREATE TABLE boots (id INT PRIMARY KEY); INSERT INTO boots VALUES (0)'
}

# Without root, as dns-failover asks.
proxy_has_both() {
    runuser -u nobody -- curl -s --unix-socket /run/windlass-db-proxy/readiness http://proxy/ | grep -x 'mariadb=1 postgresql=1'
}

# count_boot NUMBER: both databases accept writes, and have the rows of all earlier boots.
count_boot() {
    synced
    eventually postgres "INSERT INTO boots VALUES ($1)"
    sql "INSERT INTO shop.boots VALUES ($1)"
    counts="$(sql 'SELECT COUNT(*) - 1 FROM shop.boots') $(postgres 'SELECT COUNT(*) - 1 FROM boots')"
    [ "$counts" = "$1 $1" ] || fail "rows are missing: $counts"
    eventually proxy_has_both
}
