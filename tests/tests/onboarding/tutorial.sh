#!/bin/bash
# tutorial.sh STEP RESULTS: the steps of tutorial.py that no page shows. Each node's address is in a variable of its name.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
exec </dev/null
results=$2
lab=$(realpath "$(dirname "$0")/../../lab")
# The node that is turned off, if any.
lost=$(cat ~/lost 2>/dev/null || true)
# A line for each order: UNIXTIME ok|failed REFERENCE. The time is that of the answer.
orders=~/orders
alerts=~/host/messages

# shellcheck source=tests/lab/wait.sh
. "$lab/wait.sh"
eventually() { keep_trying 400 2 "$@" >/dev/null 2>&1 || "$@"; }
fail() { echo "$*" && exit 1; }
on() {
    local login=root
    [ "$1" != vps2 ] || login='admin'
    timeout 600 ssh -q -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null "$login@${!1}" sudo -i sh -s <<<"{ $2
    } </dev/null"
}
commit() { git add --all && git commit --quiet --message "$1"; }
survivors() { printf '%s\n' vps1 vps2 vps3 | grep -vx "$lost"; }
visit() { curl -fsS -m 10 --resolve "$1.example.org:443:$2" "https://$1.example.org$3" "${@:4}"; }

# What a reader of the tutorial already has. The servers end with the lab, so that a kept lab can continue.

begin() {
    local certificate=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
    echo 'IdentityFile ~/.ssh/servers' >~/.ssh/config
    printf 'Host 203.0.113.%s\nHostName %s\n' 7 "${vps1:?}" 8 "${vps2:?}" 9 "${vps3:?}" >>~/.ssh/config
    limit_memory
    mkdir ~/host
    cd ~/host
    "${certificate[@]}" -subj /CN=Root -keyout root.key -out root.pem
    "${certificate[@]}" -subj /CN=Host -keyout host.pem -out leaf.pem -CA root.pem -CAkey root.key \
        -addext basicConstraints=CA:FALSE -addext "subjectAltName=DNS:git.example.org,DNS:ntfy.example.org,IP:$DESK"
    cat leaf.pem >>host.pem
    cp root.pem ~/roots.pem
    start_provider
    start_authority
    start_git_host
    strip_program
    write_notes
}

start_provider() {
    setsid -f "$lab/dns-provider.sh" "$DESK" serve ~/provider >/dev/null 2>&1
    eventually grep -q ' running$' ~/provider/log
    echo "export ENTER_RECORDS='$lab/dns-provider.sh $DESK enter'" >>~/.profile
    printf "add %s.example.org A $DESK\n" git ntfy | "$lab/dns-provider.sh" "$DESK" enter
}

start_authority() {
    cat >pebble.json <<END
{ "pebble": { "listenAddress": "$DESK:14000", "managementListenAddress": "$DESK:15000", "httpPort": 80, "tlsPort": 443,
  "certificate": "leaf.pem", "privateKey": "host.pem", "certificateValidityPeriod": $((90 * 24 * 3600)) } }
END
    PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 PEBBLE_AUTHZREUSE=0 \
        setsid -f pebble -config pebble.json -dnsserver "$DESK:53" >pebble.log 2>&1
    eventually curl -fsS -o issuer.pem "https://$DESK:15000/roots/0"
    cat issuer.pem >>~/roots.pem
    echo "export WINDLASS_ACME_DIRECTORY=https://$DESK:14000/dir WINDLASS_CA_FILE=$HOME/roots.pem" >>~/.profile
}

# It also stands in for ntfy.
start_git_host() {
    git init --quiet --bare -b main notes.git
    touch "$alerts"
    setsid -f "$lab/git-host.py" "$DESK" ~/host >log 2>&1
    eventually curl -fsS https://git.example.org/notes.git/HEAD
}

# Debug information would triple what is copied to the machines. The home folder is in memory.
strip_program() {
    strip -o "/var/lib/windlass-lab/$LAB/windlass" "$(command -v windlass)"
    echo "export WINDLASS_WORKER_PROGRAM=/var/lib/windlass-lab/$LAB/windlass" >>~/.profile
}

# write_site FOLDER SERVED
write_site() {
    mkdir "$1"
    echo Hello >"$1/index.html"
    printf '%s\n' 'FROM python:3.13-slim' 'COPY index.html /site/' 'EXPOSE 8000' 'STOPSIGNAL SIGINT' \
        "CMD [\"python\", \"-m\", \"http.server\", \"-d\", \"$2\"]" >"$1/Dockerfile"
}

write_notes() {
    git config --global user.name Owner
    git config --global user.email owner@example.org
    git config --global http.sslCAInfo ~/roots.pem
    write_site ~/notes /site
    cd ~/notes
    git init --quiet -b main
    commit 'Add a home page'
    git remote add origin https://git.example.org/notes.git
    git push --quiet --set-upstream origin main
}

# Gives a kept lab a new build of the program.
update() {
    strip_program
    git pull --quiet
    windlass worker install --yes || [ -n "$lost" ]
    windlass component update
    [ -z "$(git status --short)" ] || commit 'Update the components'
    git push
}

# The providers

# As at its next boot.
rewrite_keys() { on vps1 'systemctl restart provider-keys && ! grep windlass-worker .ssh/authorized_keys'; }

# shake_hands NODE EDGE: from a container. The edge's certificates do not fit into one packet.
shake_hands() {
    on "$1" "docker run --rm python:3.13-slim python -c 'import ssl; ssl.get_server_certificate((\"${!2}\", 443), timeout=4)'"
}

containers_reach_the_sites() {
    shake_hands vps2 vps2
    on vps3 'iptables -t mangle -F WINDLASS-MSS'
    if shake_hands vps3 vps1 2>/dev/null; then fail 'large packets reach vps3'; fi
    on vps3 windlass-container-firewall
    shake_hands vps3 vps1
}

# The owner's computer lacks some of the programs that check configurations, which is WL305.
has_no_warnings() {
    { windlass check; windlass doctor --nodes || true; } 2>&1 | tee ~/said
    grep -q 'Behind NAT: vps2' ~/said
    if grep '^warning' ~/said | grep -v WL305; then fail 'the commands have left warnings'; fi
}

# Memory

# memory NODE V1_FILE V2_FILE: the path of a file of its cgroup.
memory() {
    local v1=/sys/fs/cgroup/memory/windlass-lab-$LAB-$1
    if [ -d "$v1" ]; then echo "$v1/memory.$2"; else echo "/sys/fs/cgroup/windlass-lab-$LAB-$1/memory.$3"; fi
}

# What a provider's 2 GB leave beside the kernel.
limit_memory() {
    for node in vps1 vps2 vps3; do echo 1800M >"$(memory $node limit_in_bytes max)"; done
}

has_enough_memory() {
    local events
    for node in $(survivors); do
        grep -HE '^(total_rss|anon) ' "$(memory "$node" stat stat)"
        events=$(memory "$node" oom_control events)
        [ "$(grep -rh --include="${events##*/}" '^oom_kill ' "${events%/*}" | sort -u)" = 'oom_kill 0' ] ||
            fail "$node has killed a process for lack of memory"
    done
}

# The repository

soak_briefly() {
    sed -i 's/min_healthy_time: 10s/min_healthy_time: 1s/' cluster.yaml
    commit 'Soak briefly'
}

# The source of images/web-ui.png.
screenshot() {
    local url=http://127.0.0.1:8320/
    timeout 120 windlass worker ui >/dev/null 2>&1 &
    trap 'kill $!' EXIT
    curl -fsSo/dev/null --retry 6 --retry-all-errors $url
    timeout 90 chromium-headless-shell --no-sandbox --hide-scrollbars --window-size=1100,1180 --timeout=10000 \
        "--screenshot=$results/web-ui.png" $url
}

# Discards the changes of the task pages.
clean() {
    git stash --include-untracked
    git ls-files . :!stacks/shop/app :!stacks/archive | tee ~/files
    (($(wc -l <~/files) <= 40)) || fail 'the repository has over 40 files'
}

is_healthy() { eventually sh -c 'windlass status >~/said 2>&1; cat ~/said; grep -q "^All healthy" ~/said'; }

# Further applications. They join the guide's pushes, which saves their own rolls.

# Its volume stays on vps1, so only a backup brings it back.
add_archive() {
    mkdir stacks/archive
    printf '%s\n' 'FROM python:3.13-slim' 'CMD ["sleep", "1000000"]' >stacks/archive/Dockerfile
    cat >stacks/archive/compose.yaml <<'END'
x-node: vps1
services:
  keeper: { build: ., volumes: ["pages:/data"], stop_grace_period: 1s }
volumes: { pages: {} }
END
    commit 'Add the archive'
}

fill_archive() { on vps1 'echo kept >/var/lib/docker/volumes/archive_pages/_data/page'; }
has_archive() { on vps1 'grep -x kept /var/lib/docker/volumes/archive_pages/_data/page'; }

add_album() {
    write_site ~/album /uploads
    windlass app add ~/album --host album.example.org --volume pictures:/uploads | tee ~/said
    $ENTER_RECORDS <~/said
    cat stacks/album/compose.yaml
    grep -q 'x-shared: true' stacks/album/compose.yaml || fail 'its uploads are not shared'
    if grep -q x-node stacks/album/compose.yaml; then fail 'it is pinned to one node'; fi
}

release_shop() {
    sed -i s/RELEASE=1/RELEASE=2/ stacks/shop/app/Dockerfile
    commit 'Release the shop without vps1'
}

# The picture is stored while vps1 is down, and must survive the second loss.
serves_both() {
    [ "$lost" != vps1 ] || on vps2 'echo sunset >/srv/shared/album/pictures/first'
    for node in $(survivors); do
        visit shop "${!node}" / | grep 'Release 2 on '
        visit album "${!node}" /first | grep -x sunset
    done
}

runs_a_worker() {
    on vps1 'systemctl is-active windlass && git -C /srv/windlass/cluster.git rev-parse main' | grep "$(git rev-parse HEAD)"
}

# Write load

# The seconds between two orders. GlusterFS copies few files a second here, so only an outage gets many.
pace() { echo "$1" >~/pace.new && mv ~/pace.new ~/pace; }

# Unlike a browser, it tries only the first address.
order_continually() {
    local reference address result pause
    while pause=$(cat ~/pace); do
        reference=order-$(date +%s%N) result=failed
        address=$(dig +short +time=3 +tries=1 shop.example.org | awk '/^[0-9]/ && !found++') &&
            visit shop "$address" "/orders/$reference" -d item=tea | grep 'Thank you' >/dev/null && result=ok
        echo "$EPOCHSECONDS $result $reference" >>"$orders"
        sleep "$pause"
    done
}

start_ordering() {
    pace 5
    touch "$orders"
    setsid -f flock ~/orders.lock bash "$0" order_continually "$results" >>"$results/orders.log" 2>&1
    takes_orders
}

stop_ordering() {
    rm -f ~/pace
    flock ~/orders.lock true
}

# has_taken COUNT SINCE: the newest orders were all acknowledged, and after this time.
has_taken() { [ "$(tail -n "$1" "$orders" | awk -v since="$2" '$2 == "ok" && $1 > since' | wc -l)" = "$1" ]; }
takes_orders() { keep_trying 120 1 has_taken 1 $EPOCHSECONDS || fail 'the shop takes no orders'; }

has_every_order() {
    local node missing
    node=$(survivors | sed -n 1p)
    awk '$2 == "ok" { print $3 }' "$orders" | sort | grep . >~/acknowledged
    on "$node" "windlass-postgresql psql -qAtX -d shop -c 'SELECT reference FROM orders'" | sort >~/rows
    on "$node" 'cat /srv/shared/shop/receipts/*' | sort >~/receipts
    for found in rows receipts; do
        missing=$(comm -23 ~/acknowledged ~/$found)
        [ -z "$missing" ] || fail "$node has LOST these $found: $(xargs <<<"$missing")"
    done
    echo "$node has the rows and receipts of all $(wc -l <~/acknowledged) acknowledged orders; $(grep -c failed "$orders") failed"
}

# Visitors' requests

# Nobody orders during the roll. Three workers then find the same failures.
undoes_a_typo() {
    stop_ordering
    forget_alerts
    sed -i s/get_or_create/get_or_crate/ stacks/shop/app/shop/views.py
    echo 'traffic: { roll_back: true }' >>sites/shop.yaml
    commit 'Break the orders at night'
    git push 2>&1 | tee /dev/stderr | grep 'Rolled out'
    pace 1
    setsid -f flock ~/orders.lock bash "$0" order_continually "$results" >>"$results/orders.log" 2>&1
    eventually has_taken 3 $EPOCHSECONDS
    pace 5
    eventually grep -q 'Resolved' "$alerts"
    cat "$alerts"
    [ "$(titles | wc -l)" = 1 ]
    titles | grep 'requests for one POST route of shop have failed since the release'
    git revert --no-edit HEAD
    git push
    is_healthy
}

# The guide's broken orders were all answered by vps1, which is now off.
has_traffic_history() {
    { windlass traffic shop --since 1d || true; } | tee /dev/stderr | grep '^POST /orders/first .*%'
}

# The loss of a node. tutorial.rs carries out what ~/request says.

primary() { on vps1 'windlass-postgresql primary' | grep -x 'vps[1-3]'; }

# A roll that restarts the members may have moved the primary, but the guide turns off vps1.
lead_on_vps1() {
    [ "$(primary)" = vps1 ] || windlass run postgresql switchover vps1 --yes
    [ "$(primary)" = vps1 ]
}

# After the replacement, the new machine must survive even if it has become the primary.
power_off_primary() {
    local node
    node=$(primary)
    if [ "$node" = vps1 ] && [ -e ~/replaced ]; then node=vps2; fi
    forget_alerts
    pace 1
    echo "$node" >~/lost
    echo "power-off $node" | tee ~/request
}

reinstall() {
    rm -f ~/lost
    touch ~/replaced
    echo 'reinstall vps1' >~/request
}

is_unpublished() {
    for node in $(survivors); do
        dig +short "@${!node}" shop.failover.example.org >~/answer
        grep -qx "${!node}" ~/answer && ! grep -qx "${!lost}" ~/answer || return
    done
}

# The limit is that of the manual.
leaves_dns() {
    touch ~/lost
    eventually is_unpublished
    echo "$lost left DNS after $SECONDS s"
    ((SECONDS <= 30)) || fail 'the limit is 30 s'
}

since_loss() { echo $(($1 - $(stat -c %Y ~/lost))); }

takes_orders_again() {
    local outage
    trap 'pace 5' EXIT
    eventually has_taken 12 $EPOCHSECONDS
    outage=$(since_loss "$(awk '$2 == "failed" { last = $1 } END { print last + 0 }' "$orders")")
    echo "without $lost, orders failed for $((outage > 0 ? outage : 0)) s"
    ((outage <= 90)) || fail 'the limit is 90 s'
}

# Alerts

# Those since `forget_alerts`, without recoveries.
titles() { python3 -c 'import json, sys; [print(json.loads(line)["title"]) for line in sys.stdin]' <"$alerts" | sed /Resolved/d; }
is_reported() { titles | grep "$lost is unreachable"; }

forget_alerts() {
    cat "$alerts" >>"$results/alerts.jsonl"
    : >"$alerts"
}

had_no_alert() { [ -z "$(titles)" ] || fail "$(titles)"; }

had_one_alert() {
    eventually is_reported
    titles
    [ "$(titles | wc -l)" = 1 ]
}

# The replacement just before may raise alerts of its own.
had_one_alert_of_it() {
    eventually is_reported
    titles
    [ "$(is_reported | wc -l)" = 1 ]
}

"$1"
