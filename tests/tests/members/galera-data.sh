#!/bin/bash
# Follows Windlass's advice for Galera on three machines, and counts the rows afterwards. It runs in their checkout.
#   galera-data.sh FUNCTION PROGRAM [OPTION...]    $SSH_NODE logs in to a node
set -euo pipefail
scenario=$1
program=("${@:2}")
releases=$(dirname "$0")/../../../worker/catalog/releases
SETTINGS='SELECT @@time_zone, @@skip_name_resolve, @@log_bin, @@binlog_expire_logs_seconds'
BERLIN="SELECT TIME(CONVERT_TZ('2026-07-01 12:00', 'UTC', 'Europe/Berlin'))"

fail() { echo "FAILED in ${FUNCNAME[*]}: $*" >&2 && exit 1; }
on() { local ssh=SSH_$1 && eval "${!ssh} \"\$2\""; }
sql() { on "$1" 'mariadb -NB' <<<"SET wsrep_sync_wait = 15; $2" | paste -s | tr '\t' ' '; }
gives() { [ "$(sql "$1" "$2")" = "$3" ]; }
has() { gives "$@" || fail "$1: $2: $(sql "$1" "$2") instead of $3"; }
all_have() { for node in vps1 vps2 vps3; do has $node "$@"; done; }
# A table from before the cluster enforced InnoDB.
create_myisam() {
    for node in vps1 vps2 vps3; do
        sql $node "SET wsrep_on = 0, enforce_storage_engine = NULL; CREATE TABLE $1 ENGINE = MyISAM"
    done
}

# shellcheck source=tests/lab/wait.sh
. "$(dirname "$0")/../../lab/wait.sh"
eventually() { keep_trying 90 1 "$@" 2>/dev/null || fail "never true: $*"; }

# windlass STATUS ARGUMENT...: leaves the output in $said, on one line.
windlass() {
    local status=0
    said=$("${program[@]}" "${@:2}" 2>&1 </dev/null) || status=$?
    printf '%s s $ windlass %s\n%s\n' $SECONDS "${*:2}" "$said"
    said=$(tr -s ' \n' ' ' <<<"$said")
    [[ $status =~ ^$1$ ]] || fail "exit status $status"
}
names() { for pattern; do [[ $said =~ $pattern ]] || fail "no $pattern"; done; }
hides() { [[ ! $said =~ $1 ]] || fail "unexpected $1"; }
roll() { git add --all && git -c user.name=Owner -c user.email=owner@example.org commit -qm "$1" && windlass "${2:-0}" roll --yes; }
set_zone() { on "$1" "ln -sf /usr/share/zoneinfo/$2 /etc/localtime"; }
add_settings() { sed -i "s|^  settings: {|& $1,|" components/galera/component.yaml; }

resync() {
    on "$1" 'systemctl stop mariadb'
    windlass 0 resync galera "$1" --confirm "$1"
}

# Leaves the name of the loaded table in $salvaged.
salvage() {
    windlass 0 run galera salvage "$2" --node "$1"
    salvaged=$(grep -o 'windlass_replaced_[^ ]*' <<<"$said")
}

a_new_cluster_has_the_defaults() {
    set_zone vps1 Asia/Tokyo
    set_zone vps2 Europe/Berlin
    on vps3 'printf "[mysqld]\nsync-binlog = 7\n" >/etc/mysql/conf.d/mine.cnf'
    roll 'Add a database'
    all_have "$SETTINGS; $BERLIN" '+00:00 1 1 259200 14:00:00'
    has vps3 'SELECT @@sync_binlog' 7
    all_have 'SELECT @@enforce_storage_engine' InnoDB
    on vps2 'cd /usr/share/zoneinfo && cp Asia/Tokyo Europe/Atlantis && sed -i "1s/20/30/" tzdata.zi'
    eventually gives vps2 "${BERLIN/Berlin/Atlantis}" 21:00:00
    windlass 0 status
    hides "MariaDB's"
}

myisam_is_converted() {
    sql vps2 'CREATE DATABASE shop'
    create_myisam 'shop.visits (id INT PRIMARY KEY)'
    sql vps2 'USE shop; INSERT INTO visits SELECT * FROM seq_1_to_201; CREATE TABLE log (line INT); INSERT INTO log VALUES (1), (1)'
    # A backup from during a conversion has such a trigger.
    sql vps2 "CREATE TRIGGER shop.windlass_convert_0 BEFORE INSERT ON shop.log FOR EACH ROW SIGNAL SQLSTATE '45000'"
    windlass 1 status
    names 'being converted' 'windlass run galera convert' shop.visits shop.log
    windlass 0 run galera convert --yes
    names '0 on vps1, 201 on vps2, 0 on vps3'
    windlass 0 run galera convert shop.log key=row_id merge=true --yes
    all_have 'SELECT COUNT(*) FROM shop.visits; SELECT * FROM shop.log' '201 1 1'
    windlass 0 status
    hides 'primary key|storage engines'
}

a_member_that_is_voted_out_keeps_its_rows() {
    create_myisam 'shop.hits (id INT PRIMARY KEY, n INT)'
    sql vps1 'USE shop;
        INSERT INTO hits SELECT seq, 0 FROM seq_1_to_201; ALTER TABLE hits ENGINE = InnoDB; UPDATE hits SET n = 1 WHERE id = 1'
    eventually gives vps2 "SHOW STATUS LIKE 'wsrep_cluster_size'" 'wsrep_cluster_size 2'
    windlass 1 status
    names 'voted it out.*windlass resync galera vps1' 'whose rows differed[^:]*: shop.hits on'
    windlass 0 resync galera vps1 --confirm vps1
    names 'vps1: A copy is kept in /var/lib/mysql.kept'
    all_have 'SELECT COUNT(*) FROM shop.hits; SELECT @@enforce_storage_engine' '0 InnoDB'
    salvage vps1 shop.hits
    sql vps1 "INSERT IGNORE INTO shop.hits SELECT * FROM $salvaged"
    all_have 'SELECT COUNT(*), SUM(n) FROM shop.hits' '201 1'
    windlass 0 status
    hides vote
    names 'mysql.kept/([0-9]+t[0-9]+z)'
    windlass 0 run galera delete-kept "${BASH_REMATCH[1]}" --yes
    windlass 75 run galera salvage
}

# vps3 has the last write, crashes and reports no state. It returns as at boot, without Windlass. vps2 has no room for a copy.
an_abandoned_member_keeps_its_rows() {
    on vps1 'systemctl stop mariadb'
    on vps2 'systemctl stop mariadb && mount -t tmpfs -o size=1M small /var/lib/mysql.kept'
    sql vps3 'INSERT INTO shop.visits VALUES (999)'
    on vps3 'systemctl kill --signal=KILL mariadb; systemctl stop mariadb; mount -t tmpfs other /var/lib/mysql.kept'
    on vps3 'mount --bind /bin/false /usr/bin/my_print_defaults'
    windlass '[01]' bootstrap galera vps1 --confirm galera
    names 'vps2: NO copy is kept unless you make room' 'vps3: Expect no copy' 'bootstrapped again on vps1'
    on vps3 'umount /usr/bin/my_print_defaults; systemctl start mariadb'
    on vps2 'systemctl start mariadb'
    eventually gives vps3 'SELECT MAX(id) FROM shop.visits' 201
    windlass 0 run galera salvage
    names 'Rows of shop.visits: 202'
    salvage vps3 shop.visits
    all_have "SELECT MAX(id) FROM $salvaged; $SETTINGS" '999 +00:00 1 1 259200'
    windlass '[01]' status
    names 'none of [0-9tz]+ .* MiB free'
}

binary_logs_leave_room() {
    sql vps1 'FLUSH LOCAL BINARY LOGS; FLUSH LOCAL BINARY LOGS; FLUSH LOCAL BINARY LOGS'
    local oldest
    oldest=/var/lib/mysql/$(on vps1 'head -n 1 /var/lib/mysql/mariadb-bin.index')
    on vps1 "truncate --size=2G $oldest"
    eventually on vps1 "test ! -e $oldest"
}

backups_restart_nothing() {
    local run='systemctl show --property=InvocationID mariadb' before
    before=$(on vps1 "$run")
    sed -i 's/^offers:/&\n  binary_logs: [{ purpose: backups }]/' components/galera/component.yaml
    roll 'Ask for binary logs, as the component backups does'
    [ "$(on vps1 "test -e /etc/mysql/mariadb.conf.d/90-windlass-backups.cnf && $run")" = "$before" ] || fail restarted
}

advice() {
    a_new_cluster_has_the_defaults
    myisam_is_converted
    a_member_that_is_voted_out_keeps_its_rows
    an_abandoned_member_keeps_its_rows
    binary_logs_leave_room
    backups_restart_nothing
}

# vps1 is the only member at first, with the component of 0.4.0, local time, and an account that needs lookups.
an_update_changes_no_behaviour() {
    set_zone vps1 Europe/Berlin
    sed -i 's/galera, //' nodes/vps[23].yaml
    mv components/galera ../galera
    tar -xf "$releases/06-0.4.0.tar.gz" -C components galera
    roll 'Add a database'
    sql vps1 "CREATE USER shop@localhost IDENTIFIED BY 'tea'"
    has vps1 "$SETTINGS; $BERLIN" 'SYSTEM 0 0 864000 NULL'
    rm -r components/galera
    mv ../galera components
    roll 'Update the component'
    has vps1 "$SETTINGS; $BERLIN" 'SYSTEM 0 1 259200 14:00:00'
    on vps1 'mariadb -h 127.0.0.1 -u shop -ptea -e "DO 1"'
    windlass 0 status
    names 'default_time_zone: "Europe/Berlin"' 'shop@localhost .* skip-name-resolve: true' 'enforce_storage_engine: InnoDB'
}

a_new_member_follows_and_keeps_its_own_tables() {
    on vps2 'systemctl start mariadb && mariadb -e "CREATE DATABASE blog; CREATE TABLE blog.posts SELECT 7 AS id"'
    sed -i 's/roles: \[/&galera, /' nodes/vps2.yaml
    roll 'Add a member' 1
    names 'belongs to another cluster'
    resync vps2
    eventually gives vps2 "$SETTINGS" 'Europe/Berlin 0 1 259200'
    for node in vps1 vps2; do has $node 'SELECT @@enforce_storage_engine' NULL; done
    on vps2 'mariadb -h 127.0.0.1 -u shop -ptea -e "DO 1"'
    salvage vps2 blog
    has vps1 "SELECT * FROM $salvaged" 7
}

the_advised_lines_end_the_warnings() {
    sql vps1 "RENAME USER shop@localhost TO shop@'127.0.0.1'"
    add_settings 'default_time_zone: "Europe/Berlin", skip-name-resolve: true, enforce_storage_engine: InnoDB'
    sed -i 's/roles: \[/&galera, /' nodes/vps3.yaml
    roll 'Follow the advice'
    all_have "$SETTINGS, @@enforce_storage_engine" 'Europe/Berlin 1 1 259200 InnoDB'
    on vps3 'mariadb -h 127.0.0.1 -u shop -ptea -e "DO 1"'
    windlass 0 status
    hides 'time zone|lookups|storage engines'
}

# As in a rebuild, the zone is needed before its tables are filled.
an_empty_cluster_starts_with_a_named_zone() {
    for node in vps3 vps2 vps1; do on $node 'systemctl stop mariadb'; done
    on vps1 'rm -r /var/lib/mysql/* /var/lib/windlass-galera && mariadb-install-db --no-defaults --user=mysql --datadir=/var/lib/mysql --skip-test-db >/dev/null'
    windlass '[01]' bootstrap galera vps1 --confirm galera
    has vps1 "$SETTINGS" 'Europe/Berlin 1 1 259200'
}

existing_cluster() {
    an_update_changes_no_behaviour
    a_new_member_follows_and_keeps_its_own_tables
    the_advised_lines_end_the_warnings
    an_empty_cluster_starts_with_a_named_zone
}

"$scenario"
