#!/bin/bash
# failover.sh STEP [NODE]: a step of failover.rs on the owner's computer. Each node's address is in a variable of its name.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO (called from ${BASH_LINENO[*]}): $BASH_COMMAND" >&2' ERR
exec > >(tee -a ~/printed) 2>&1
node=${2-}
lab=$(realpath "$(dirname "$0")/../../lab")
export CURL_CA_BUNDLE=~/roots.pem

# The text on standard input matches, however it is wrapped.
has() { tee ~/said /dev/stderr | sed 's/^remote://' | tr -s '\n ' ' ' | grep -E -- "$1" >/dev/null; }
on() { ssh -qo StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null "root@${!1}" "$2"; }
commit() { git add --all && git commit --quiet --message "$1"; }
enter_records() { tee /dev/stderr | $ENTER_RECORDS; }
others() { printf '%s\n' vps1 vps2 vps3 | grep -vx "$node"; }
is_healthy() { windlass status 2>&1 | has 'All healthy'; }

# shellcheck source=tests/lab/wait.sh
. "$lab/wait.sh"
eventually() { keep_trying 400 3 "$@" >/dev/null 2>&1 || "$@"; }

# visit SITE PATH [OPTION...]: unlike a browser, it tries only the first address.
visit() {
    local host=$1.example.org address
    address=$(dig +short +time=3 +tries=1 "$host" | grep -m 1 '^[0-9]') || return
    curl -fsS -m 5 --resolve "$host:443:$address" "https://$host$2" "${@:3}"
}

# memory NODE V1_FILE V2_FILE: the path of a file of its cgroup.
memory() {
    local v1=/sys/fs/cgroup/memory/windlass-lab-$LAB-$1
    if [ -d "$v1" ]; then echo "$v1/memory.$2"; else echo "/sys/fs/cgroup/windlass-lab-$LAB-$1/memory.$3"; fi
}

# What a provider's 2 GB leave beside the kernel.
limit() {
    echo 1800M >"$(memory "$node" limit_in_bytes max)"
    ip link set "vb-w$LAB-$node" master "br-w$LAB-$node"
}

has_enough_memory() {
    local events
    for name in vps1 vps2 vps3; do
        grep -HE '^(total_rss|anon) ' "$(memory $name stat stat)"
        events=$(memory $name oom_control events)
        [ "$(grep -rh --include="${events##*/}" '^oom_kill ' "${events%/*}" | sort -u)" = 'oom_kill 0' ]
    done
}

prepare() {
    limit
    [ "$node" != vps1 ] || on vps1 'cat >>/etc/systemd/system/docker.service.d/base-image.conf' \
        <<<"ExecStartPost=-sh -c 'docker import /root/postgres.tar postgres:15 && rm /root/postgres.tar'"
    on "$node" 'systemctl daemon-reload'
}

# Its volume and its database stay on vps1, so only a backup brings them back.
define_notes() {
    mkdir ../notes
    printf '%s\n' 'FROM python:3.13-slim' 'CMD ["python", "-m", "http.server", "-d", "/data"]' >../notes/Dockerfile
    printf '%s\n' 'FROM postgres:15' 'USER postgres' 'CMD ["/start"]' >../notes/db.Dockerfile
    cat >../notes/compose.yaml <<'END'
services:
  web: { build: ., ports: ["9002:8000"], volumes: ["pages:/data"], stop_grace_period: 1s }
  pg:
    build: { context: ., dockerfile: db.Dockerfile }
    environment: { POSTGRES_USER: notes, POSTGRES_PASSWORD: not-a-secret }
    volumes: ["rows:/var/lib/postgresql/data"]
volumes: { pages: {}, rows: {} }
END
    windlass app add ../notes/compose.yaml --host notes.example.org --no-guess --service web --health / | enter_records
}

notes_sql() { windlass app exec notes pg -- sh -c 'PGPASSWORD=not-a-secret psql -At -v ON_ERROR_STOP=1 -U notes postgres' <<<"$1"; }

define() {
    git config --global user.name You
    git config --global user.email you@example.org
    windlass init ~/cluster --domain example.org --accept-host-key --node "root@${vps1:?}" | enter_records
    cd ~/cluster
    windlass app add example:shop --host shop.example.org --database --migrate 'python manage.py migrate' --health /health \
        --volume receipts:/receipts -e RECEIPTS=/receipts | enter_records
    define_notes
    sed -i 's/min_healthy_time: 10s/min_healthy_time: 1s/' cluster.yaml
    commit 'Soak briefly'
    windlass backup enable
    setsid -f "$lab/webhook.py" "$DESK" 8099 ~/alerts </dev/null >/dev/null 2>&1
    eventually test -e ~/alerts
    echo "http://$DESK:8099/" | windlass notify add webhook --unencrypted
    grep '^test' ~/alerts
}

deploy() {
    windlass worker install --yes
    git push 2>&1 | has 'Rolled out'
    visit shop /orders/first -d item=tea >/dev/null
    echo first >~/acknowledged
    on vps1 'echo kept >/var/lib/docker/volumes/notes_pages/_data/page'
    notes_sql "CREATE TABLE notes AS SELECT 'kept' AS text"
    windlass backup now
}

grow() {
    windlass node add "root@${vps2:?}" --same-roles --accept-host-key | enter_records
    windlass node add "root@${vps3:?}" --same-roles --accept-host-key | has 'windlass failover enable'
    $ENTER_RECORDS <~/said
    if windlass failover enable 2>~/plan; then false; fi
    has 'MiB.*rabbitmq.*notes_rows stays on one node, because.*--share shop_receipts.*Nothing was changed' <~/plan
    if windlass failover enable --share notes_rows 2>~/plan; then false; fi
    has 'notes_rows cannot be shared' <~/plan
}

enable_failover() {
    local command=(windlass failover enable --share shop_receipts --yes)
    # Interrupted at the worst moment: the uploads are shared in Git, but not copied.
    "${command[@]}" &
    until git log --format=%s | grep 'Share the uploads'; do kill -0 $! && sleep 1 || return; done
    kill $!
    wait $! || true
    "${command[@]}" | has 'Failover is enabled.*CNAME.*notes'
    $ENTER_RECORDS <~/said
    windlass doctor --dns
    eventually is_healthy
    windlass status
    has_every_order
}

order_continually() {
    while [ -e ~/ordering ]; do
        reference=$node-$(date +%s%N)
        if visit shop "/orders/$reference" -d item=tea; then echo "$reference" >>~/acknowledged; else date +%s >>~/failed; fi
        sleep 2
    done
}

has_every_order() {
    for name in $(others); do
        on "$name" "mariadb -NBe 'SET wsrep_sync_wait = 1; SELECT reference FROM shop.orders'" >~/rows
        on "$name" 'cat /srv/shared/shop/receipts/*' >~/receipts
        for found in ~/rows ~/receipts; do comm -23 <(sort ~/acknowledged) <(sort "$found") | diff /dev/null -; done
    done
    echo "all $(wc -l <~/acknowledged) acknowledged orders have their rows and receipts"
}

start_ordering() {
    has_enough_memory
    cat ~/alerts
    if grep broker-away ~/alerts; then false; fi
    : >~/alerts
    : >~/failed
    touch ~/ordering
    (flock 9 && order_continually) 9>~/orders.lock </dev/null >/dev/null 2>&1 &
    eventually grep "$node" ~/acknowledged
}

is_unpublished() {
    for name in $(others); do
        dig +short "@${!name}" shop.failover.example.org >~/answer
        grep -qx "${!name}" ~/answer && ! grep -qx "${!node}" ~/answer || return
    done
}
has_passed() { ((SECONDS >= $1)); }

serve_without() {
    local lost=$EPOCHSECONDS last
    eventually is_unpublished
    echo "$node left DNS after $SECONDS s"
    ((SECONDS <= 30))
    eventually has_passed 70
    rm ~/ordering
    flock ~/orders.lock true
    last=$(tail -n 1 ~/failed)
    echo "without $node, $(wc -l <~/failed) orders failed, the last after $((${last:-$lost} - lost)) s"
    ((${last:-$lost} - lost <= 60))
    has_every_order
}

push_without() {
    sed -i "s/ARG RELEASE=.*/ARG RELEASE=without-$node/" stacks/shop/app/Dockerfile
    sed "s/shop.example.org/without-$node.example.org/" sites/shop.yaml >"sites/without-$node.yaml"
    commit "Release without $node"
    { windlass doctor --dns || true; } | enter_records
    git push 2>&1 | has 'Rolled out'
    visit "without-$node" / | grep "Release without-$node"
    if [ "$node" = vps3 ]; then
        { windlass worker install --yes || true; } | has 'The worker runs on vps1, vps2.*not updated on vps3'
        [ "$(grep -c windlass-worker@ keys/worker.pub)" = 3 ]
    fi
}

restore_without() {
    { windlass backup now 2>&1 || true; } | has "volume/shop_receipts: [0-9]+ file.*Skipped:.*$node"
    eventually has_passed $((SECONDS + 2))
    on "$(others | head -n 1)" "rm /srv/shared/shop/receipts/first; mariadb -e \"DELETE FROM shop.orders WHERE reference = 'first'\""
    # A scheduled backup may come between.
    windlass backup restore stack/shop "$(date -u -d @"$(stat -c %Y ~/said)" '+%F %T')" --yes
    has_every_order
}

count_alerts() {
    eventually grep "^opened node-away $node" ~/alerts
    cat ~/alerts
    [ "$(wc -l <~/alerts)" = 1 ]
}

runs_the_release() { curl -fsS -m 5 --resolve "without-$node.example.org:443:${!node}" "https://without-$node.example.org"; }

rejoin() {
    limit
    # As at the first boot, for the worker's sandbox.
    on "$node" 'umount /proc/kmsg && systemctl restart windlass'
    eventually runs_the_release
    eventually grep "^resolved node-away $node" ~/alerts
    eventually is_healthy
}

replace() {
    windlass node replace vps1 --accept-host-key --yes 2>&1 | has 'notes waits for its data on the new vps1.*Rebuilt vps1'
    [ "$(visit notes /page)" = kept ]
    notes_sql 'SELECT text FROM notes' | grep -x kept
    on vps1 'systemctl is-active windlass && git -C /srv/windlass/cluster.git rev-parse main' | grep "$(git rev-parse HEAD)"
    runs_the_release >/dev/null
    eventually is_healthy
    node='' has_every_order
    has_enough_memory
}

echo "== $(date +%T) $*"
[ ! -d ~/cluster ] || cd ~/cluster
"$1"
