#!/bin/bash
# The owner's steps in rebuild.rs. It runs the function $1 in the checkout, with each machine's address in a variable of its name,
# and its second address in NAME_new.
set -Eeuo pipefail
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2' ERR

project=$(dirname "$(readlink -f "$0")")/../../..
images=$project/tests/lab/images
said=$PWD/../said
export WINDLASS_WORKER_PROGRAM=$PWD/../worker-program
export GIT_{AUTHOR,COMMITTER}_NAME=Owner GIT_{AUTHOR,COMMITTER}_EMAIL=owner@example.org

windlass() {
    echo "[$SECONDS s] \$ windlass $*"
    "$PROGRAM" "$@" </dev/null 2>&1 | tee "$said"
}
fails() { if "$@"; then return 1; fi; }
says() { for words; do grep -qF -- "$words" "$said" || { echo "it did not say: $words" >&2 && return 1; }; done; }
same() { [ "$1" = "$2" ] || { echo "expected '$2', found '$1'" >&2 && return 1; }; }
on() { ssh -F none -qi "$WINDLASS_IDENTITY" -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null "root@${!1}" "$2"; }
sql() { on "$1" 'mariadb -NB' <<<"SET wsrep_sync_wait = 1; $2"; }
psql() { on "$1" "windlass-stacks exec shop pg sh -c 'PGPASSWORD=\$POSTGRES_PASSWORD psql -qAt -v ON_ERROR_STOP=1 -U shop postgres'" <<<"$2"; }
is_after() { [ "$(date +%s)" -gt "$1" ]; }
roles() { sed -i "s/^roles: .*/roles: [wireguard, $2]/" "nodes/$1.yaml"; }
commit() { "$PROGRAM" secret make >/dev/null && git add --all && git commit -qm "$1"; }
registry() { echo "10.8.0.${vps1:?}" | cut -d . -f 1-3,7 | sed 's/$/:5000/'; }

# shellcheck source=tests/lab/wait.sh
. "$project/tests/lab/wait.sh"
eventually() { keep_trying 400 2 "$@" >/dev/null 2>&1 || "$@"; }

visit() { # visit EDGE PATH [OPTION…]
    curl --noproxy '*' -fsS --max-time 30 --cacert "$WINDLASS_CA_FILE" --resolve "shop.$DOMAIN:443:${!1}" "${@:3}" "https://shop.$DOMAIN$2"
}

define() { # define COMPONENT…
    rm -rf sites/* components/{hello,fail2ban}
    "$PROGRAM" component add backups databases "$@" >/dev/null
    mkdir -p databases
    echo 'password: shop_db' >databases/shop.yaml
    cat >>cluster.yaml <<YAML
internal: mesh
components:
  galera: { vars: { memory: 32M, settings: { innodb_log_file_size: 16M, wsrep_provider_options: gcache.size=16M } } }
  backups: { vars: { reserve: 8M, dump_at: 2099-01-01, logs_at: 2099-01-01, checksums_at: 2099-01-01, postgres_at: 2099-01-01 } }
  backup-store: { vars: { reserve: 8M, pull_at: 2099-01-01, drill_at: 2099-01-01 } }
YAML
}

define_shop() { # define_shop NODE_OF_POSTGRESQL
    mkdir -p stacks/shop
    echo "{ hosts: [shop.$DOMAIN], on: { stack: shop }, health: { path: /health }, tls: { certificate: wildcard } }" >sites/shop.yaml
    cat >stacks/shop/compose.yaml <<YAML
x-database: shop
x-secrets: [shop_pg]
x-app: &app
  image: $(registry)/shop:1
  environment: { DATABASE_URL: "mysql://shop:\${shop_db}@db/shop" }
services:
  migrate: { <<: *app, command: /usr/bin/python3 /shop.py migrate }
  web:
    <<: *app
    ports: ["9001:8000"]
    volumes: ["uploads:/uploads"]
    depends_on: { migrate: { condition: service_completed_successfully } }
  index: { <<: *app, x-node: vps1, volumes: ["pages:/pages"] }
  agent: { <<: *app, deploy: { mode: global } }
  report: { <<: *app, command: echo reported, x-schedule: "0 3 29 2 *" }
  pg:
    image: $(registry)/postgres:15
    x-node: $1
    user: postgres
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: "\${shop_pg}" }
    volumes: ["data:/var/lib/postgresql/data"]
volumes: { data: {}, pages: {}, uploads: { x-shared: true } }
YAML
}

push_images() {
    eventually on vps1 "docker info && sed -n 's/^ci://p' /etc/windlass/registry/server/accounts | docker login -u ci --password-stdin $(registry)"
    tar -C "$images" -c shop.py shop.sh | on vps1 'tar -x && sh shop.sh'
    on vps1 "docker import -c 'ENV VERSION=1' -c 'CMD [\"/usr/bin/python3\", \"/shop.py\"]' shop.tar $(registry)/shop:1"
    on vps1 "docker import -c 'CMD [\"/start\"]' - $(registry)/postgres:15" <"$("$images/postgres.sh")"
    on vps1 "docker push -q $(registry)/shop:1 && docker push -q $(registry)/postgres:15"
}

open_shop() {
    commit 'Open the shop'
    fails windlass roll --yes
    says 'cannot be pulled'
    push_images
    windlass roll --yes
}

pages=/var/lib/docker/volumes/shop_pages/_data

order() { # order NODE_OF_POSTGRESQL WORD: writes to all four parts
    visit vps1 "/$2" -X POST >/dev/null
    psql "$1" "CREATE TABLE IF NOT EXISTS orders (name text); INSERT INTO orders VALUES ('$2')"
    on vps1 "echo $2 >$pages/$2"
    # A restore to this second would omit it.
    eventually is_after "$(date +%s)"
}

has_orders() { # has_orders NODE_OF_POSTGRESQL WORDS
    same "$(sql vps1 'SELECT name FROM shop.visits ORDER BY 1' | xargs)" "$2"
    same "$(psql "$1" 'SELECT name FROM orders ORDER BY 1' | xargs)" "$2"
    same "$(on vps1 "ls $pages" | xargs)" "$2"
    same "$(on "$1" 'ls /srv/shared/shop/uploads' | xargs)" "$2"
}

back_up() {
    windlass run backups logs
    windlass run backup-store pull
}

restore_a_stack() {
    define stacks db-proxy gluster registry
    rm -r zones
    roles vps1 'edge, swarm, gluster, galera, registry'
    roles vps2 'edge, swarm, gluster, backup-store'
    define_shop vps2
    open_shop
    order vps2 a
    [ "${WINDLASS_CASES-}" = other_names ] || restore_in_place
    [ "${WINDLASS_CASES-}" = in_place ] || restore_under_other_names
}

restore_in_place() {
    windlass backup verify
    says 'the dump that its node restored is intact' 'volume/shop_pages: as of'
    # The newest backups disagree: only PostgreSQL's lacks this order.
    order vps2 b
    back_up

    fails windlass backup restore shop
    says 'only the Galera database' 'restore stack/shop'
    fails grep volume/ "$said"
    fails windlass backup restore stack/shop
    says 'database shop' postgres/shop_pg volume/shop_pages volume/shop_uploads '1 removed: b' --yes
    has_orders vps2 'a b'
    a_damaged_part_changes_nothing
    an_interruption_before_the_swap_starts_the_stack_again
    a_failed_swap_keeps_the_stack_stopped

    on vps2 'windlass-stacks run shop web true /usr/bin/python3 -c "import time; time.sleep(9999)"'
    windlass backup restore stack/shop --yes
    says 'on vps2 is running, and will be ENDED' 'the job migrate of the running release runs' 'The stack shop is healthy.'
    same "$(on vps2 'docker ps -q --filter label=windlass.run.stack') $(migrations)" ' 2'
    for edge in vps1 vps2; do same "$(visit $edge /)" "1 on $edge"; done
    has_orders vps2 a
    same "$(on vps2 'cat /srv/shared/shop/.windlass-replaced-*/b')" b
    windlass run stacks job shop report
    windlass backup restore volume/shop_uploads --yes
    for edge in vps1 vps2; do visit $edge /; done
    # Alone, the volume returns to its own newest backup. The later steps begin with one order.
    on vps2 'rm /srv/shared/shop/uploads/b'
    same "$(on vps1 'find /var/lib/windlass-backups /var/lib/docker/volumes /srv/shared -name "*restore-*"')" ''
    a_failed_migration_is_reported
}

a_failed_migration_is_reported() {
    local before
    before=$(date -u '+%F %T')
    sql vps1 'ALTER TABLE shop.migrations CHANGE version old TEXT'
    eventually is_after "$(date +%s)"
    back_up
    fails windlass backup restore shop latest --yes
    says 'Restored shop' 'Unknown column' 'has NOT migrated' 'windlass run stacks migrate shop'
    fails grep 'is healthy' "$said"
    eventually visit vps1 /
    fails on vps1 'windlass-stacks status shop' >"$said"
    says 'the job migrate has not migrated'
    sql vps1 'ALTER TABLE shop.migrations CHANGE old version TEXT; ALTER TABLE shop.migrations ADD later INT'
    windlass run stacks migrate shop --yes
    on vps1 'windlass-stacks status shop'
    fails windlass backup restore shop.migrations "$before"
    says 'shop.migrations LOSES the columns later'
}

a_damaged_part_changes_nothing() {
    local containers
    containers=$(on vps1 'docker ps -q')
    on vps2 'printf x | tee /srv/backups/volume/shop_uploads/*/files/a'
    fails windlass backup restore stack/shop --yes
    says 'is damaged' 'Nothing was changed'
    has_orders vps2 'a b'
    same "$(on vps1 'docker ps -q')" "$containers"
    on vps2 'printf a | tee /srv/backups/volume/shop_uploads/*/files/a'
}

an_interruption_before_the_swap_starts_the_stack_again() {
    "$PROGRAM" backup restore stack/shop --yes >"$said" 2>&1 &
    on vps1 'timeout 300 sh -c "until docker service ls -q --filter label=windlass.paused | grep -q .; do sleep 0.1; done"'
    kill $!
    if wait $!; then false; fi
    says 'Started shop again, with unchanged data.'
    eventually visit vps1 /
    has_orders vps2 'a b'
}

a_failed_swap_keeps_the_stack_stopped() {
    on vps1 "mkdir $pages/busy && mount -t tmpfs tmpfs $pages/busy"
    fails windlass backup restore stack/shop --yes
    says 'shop is DOWN' 'Restored: postgres/shop_pg, shop' 'Unfinished: volume/shop_pages' 'backups resume shop'
    fails windlass run stacks job shop report
    same "$(on vps1 'docker ps -q')" ''
    same "$(on vps2 'docker ps -q | wc -l')" 1
    on vps1 "umount $pages/busy && rmdir $pages/busy"
    # After the advised command, the last order is still in each part: live, or among the replaced data.
    windlass run backups resume shop --yes
    eventually visit vps1 /
    same "$(on vps1 "cat $pages/b")" b
    same "$(sql vps1 "SELECT MAX(name) FROM $(sql vps1 "SHOW DATABASES LIKE 'windlass_replaced%'").visits")" b
    kept=$(psql vps2 "SELECT datname FROM pg_database WHERE datname ~ '^windlass_replaced.*postgres$'")
    same "$(psql vps2 "\\connect $kept"$'\nSELECT max(name) FROM orders')" b
}

run_galera() {
    define
    rm -rf zones certificates components/{db-proxy,haproxy}
    roles vps1 'edge, galera'
    roles vps2 galera
    roles homelab backup-store
    echo 'vars: { backups: { folders: { mail: /var/mail } } }' >>nodes/vps2.yaml
    commit 'Set up the machines'
    windlass roll --yes
    on vps2 'echo letter >/var/mail/a'
    sql vps1 "CREATE TABLE shop.t (id INT PRIMARY KEY) SELECT 1 id; CREATE DATABASE \`by.hand\`; CREATE TABLE \`by.hand\`.t (id INT PRIMARY KEY) SELECT 7 id"
    back_up
}

refuse_while_a_member_is_left() {
    fails windlass rebuild --accept-host-key --yes
    says 'galera may still have its data on vps2'
}

rebuild_galera() {
    fails windlass rebuild --yes
    says 'no terminal to confirm the host key'
    fails windlass rebuild --accept-host-key
    says 'database shop' by.hand folder/vps2_mail 'Nothing was changed'
    same "$(git status --short; git log -1 --format=%s)" 'Set up the machines'

    on homelab 'echo damage | tee /srv/backups/folder/vps2_mail/*/files/a'
    fails windlass rebuild --accept-host-key --yes
    says 'is damaged' 'The rebuild is unfinished'
    # What is back and in use is not replaced again, nor does the new machines' backup count.
    sql vps1 'INSERT INTO shop.t VALUES (2)'
    on homelab 'echo letter | tee /srv/backups/folder/vps2_mail/*/files/a'
    back_up
    windlass rebuild --yes
    same "$(sql vps2 "SELECT id FROM shop.t UNION SELECT id FROM \`by.hand\`.t" | xargs)" '1 2 7'
    same "$(on vps2 'cat /var/mail/a')" letter
    on vps2 'windlass-databases login shop'
    on homelab 'windlass-backups losses'
}

# Like a new cluster, it is its own store.
run_a_single_node() {
    define stacks db-proxy gluster registry
    rm -r zones
    roles vps1 'edge, swarm, gluster, galera, registry, backup-store'
    define_shop vps1
    open_shop
}

# The advice of docs/disaster-recovery.md.
start_without_data() {
    fails windlass rebuild --accept-host-key --yes
    says 'has no snapshot from before the loss' 'windlass run backups start-empty'
    fails visit vps1 /health
    windlass run backups start-empty --yes
    push_images
    windlass rebuild --yes
    says 'has NO BACKUP, and stays empty' 'Rebuilt vps1'
    order vps1 a
    has_orders vps1 a
    windlass backup verify
}

# shellcheck source=/dev/null
. "$project/tests/tests/backups/commands.sh"
# shellcheck source=/dev/null
. "$project/tests/tests/backups/copies.sh"
# shellcheck source=/dev/null
. "$project/tests/tests/backups/total-loss.sh"
# shellcheck source=/dev/null
. "$project/tests/tests/backups/move.sh"
# shellcheck source=/dev/null
. "$project/tests/tests/backups/revoke.sh"
# shellcheck source=/dev/null
. "$project/tests/tests/backups/s3.sh"
"$1"
