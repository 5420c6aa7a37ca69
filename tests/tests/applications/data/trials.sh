# shellcheck shell=bash
# A bad release costs few requests, and a good one none, with the policy that `windlass init` writes.
# `releases_are_tried` needs owner.sh and its `set_up`, and leaves the cluster as it was.
# shellcheck disable=SC2016,SC2154 # the nodes expand their own variables, and owner.sh sets the others

here=$(dirname "${BASH_SOURCE[0]}")
last=${NODES##* }
edges=()

shop_page() { on "$1" "curl -fsm 5 -H 'Host: shop.example.org' 127.0.0.1"; }
all_serve() { for node in $NODES; do [ "$(shop_page "$node")" = "$1" ] || return 1; done; }
all_containers() { for node in $NODES; do containers "$node" shop_web; done; }
release() { edit shop "s/RELEASE: [a-z0-9]*/RELEASE: $1/"; }

# visit NODE KIND RATE [EDGE...]
visit() {
    on "$1" "rm -f $2.log; systemd-run -qu $2 -p StandardOutput=append:/root/$2.log python3 /root/shoppers.py $2 $3 ${4:-127.0.0.1} ${*:5}"
    eventually on "$1" "grep -qs '^200 ' $2.log"
}

# leave NODE KIND MOST: keeps the answers in $answers.
leave() {
    answers=$(on "$1" "systemctl stop $2; cat $2.log")
    local failed
    failed=$(grep -vc '^200 ' <<<"$answers") || true
    echo "$failed of $(wc -l <<<"$answers") requests for $2 have failed on $1; the slowest took $(cut -d ' ' -f 3 <<<"$answers" | sort -g | tail -n 1) s"
    [ "$failed" -le "$3" ] || fail "more than $3: $(grep -v '^200 ' <<<"$answers" | awk '{ print $1, $2, int($4) }' | sort -k 3 | uniq -c)"
}

nothing_is_left_over() {
    for node in $NODES; do
        is 1 on "$node" "docker service ls -q -f label=windlass.node=$node -f label=windlass.service=web | wc -l"
        is end on "$node" 'windlass-trial report'
    done
}

# is_stopped RELEASE RATE MOST WORDS...
is_stopped() {
    local before serving began=$SECONDS
    before=$(all_containers) serving=$(shop_page vps1)
    visit vps1 orders "$2"
    release "$1"
    fails roll
    names 'Rolled back' "${@:4}"
    echo "$1 at $2 a second was rolled back after $((SECONDS - began)) s"
    leave vps1 orders "$3"
    is "$before" all_containers
    all_serve "$serving" || fail "$serving is not back"
    nothing_is_left_over
}

the_shop_is_added() {
    on vps1 "docker import - $registry/python:1" <"$("$project/tests/lab/images/python.sh")" >/dev/null
    for node in $NODES; do
        on "$node" 'cat >shoppers.py' <"$here/shoppers.py"
        on vps1 "docker save $registry/python:1" | on "$node" "docker load && docker push -q $registry/python:1" >/dev/null
        edges+=("$(on "$node" 'docker info -f {{.Swarm.NodeAddr}}')")
    done
    mkdir -p stacks/shop sites
    cp "$here/tried_shop.py" stacks/shop
    stack shop <<'END'
x-app: &app
  image: REGISTRY/python:1
  volumes: ["./tried_shop.py:/shop.py:ro"]
  environment: { RELEASE: one, SCHEMA: "1" }
services:
  db: { <<: *app, command: python3 /shop.py db, environment: {} }
  migrate: { <<: *app, command: python3 /shop.py migrate, depends_on: [db] }
  web:
    <<: *app
    command: python3 /shop.py
    ports: ["9009:8000"]
    depends_on: { migrate: { condition: service_completed_successfully } }
END
    echo '{ hosts: [shop.example.org], on: { stack: shop }, health: { path: /health } }' >sites/shop.yaml
    roll
    eventually all_serve one
    sed -i 's/min_healthy_time: .*/min_healthy_time: 10s\n  soak_turns: canary/; /_deadline:/d' cluster.yaml
}

a_good_release_costs_nothing() {
    visit vps1 polls 2
    visit vps1 orders 20
    visit "$last" scripts 3 "${edges[@]}"
    release two
    roll
    leave "$last" scripts 0
    leave vps1 polls 0
    leave vps1 orders 0
    # A session in memory would be lost at each change.
    is 'one two' xargs < <(sort -gk 4 <<<"$answers" | cut -d ' ' -f 2 | uniq)
    all_serve two || fail "two is not served"
    nothing_is_left_over
}

a_typo() { is_stopped typo 4 20 'requests for POST /orders/* of shop failed on vps1, against 0 of' 'with the old version' KeyError; }
a_crash() { is_stopped crash 200 40; }

# The twins have changed places afterwards.
a_migration_that_breaks_the_old_version() {
    visit vps1 stock 4
    [ "$last" = vps1 ] || visit "$last" stock 4
    release three
    edit shop 's/SCHEMA: "1"/SCHEMA: "2"/'
    roll
    leave vps1 stock 60
    local first switched
    first=$(grep -m 1 '^200 three' <<<"$answers" | cut -d ' ' -f 4)
    is '' awk -v first="$first" '$1 != 200 && $4 > first + 0.5' <<<"$answers"
    if [ "$last" != vps1 ]; then
        leave "$last" stock 60
        switched=$(grep -m 1 '^200 three' <<<"$answers" | cut -d ' ' -f 4)
        ((${switched%.*} - ${first%.*} < 8)) || fail "$last has waited for its turn: $first, $switched"
    fi
    all_serve three || fail "three is not served"
}

a_hang() { is_stopped hang 200 40 'requests for POST /orders/* of shop failed'; }
one_failure_in_three() { is_stopped flaky 4 60 'requests for POST /orders/* of shop failed'; }

a_killed_worker_leaves_the_visitors_on_the_old_container() {
    visit vps1 orders 4
    release typo
    commit
    (eval "exec env $PROGRAM roll --yes --retry") >/dev/null 2>&1 &
    eventually on vps1 '[ "$(grep -c ^500 orders.log)" -ge 5 ]'
    kill -9 $!
    on vps1 ': >orders.log'
    eventually on vps1 '[ "$(grep -c "^200 three" orders.log)" -ge 60 ]'
    is 0 on vps1 'grep -vc "^200 three" orders.log'
    on vps1 'systemctl reload haproxy'
    fails windlass roll --yes
    names 'with the old version'
    # The first five are no longer in the log.
    leave vps1 orders 15
    all_serve three || fail "three is not back"
    nothing_is_left_over
}

# The first node has only an edge then.
another_edge_passes_through_the_trial() {
    edit shop "s/^  web:/&\\n    x-node: $last/"
    release three
    roll
    eventually all_serve three
    NODES=$last is_stopped typo 4 20 "of shop failed on $last"
}

# The lab's machines see the host's memory. Here the system has 300 MiB of 900, and each container 160.
two_applications_are_released_on_900_mib() {
    cp -r stacks/shop stacks/kiosk
    edit kiosk 's/9009:/9010:/; /^  db:\|^  migrate:\|^    depends_on:/d'
    release three
    sed -i 's/^    command: python3 .shop.py$/    command: env MIB=150 python3 \/shop.py/' stacks/{shop,kiosk}/compose.yaml
    roll
    on vps1 'cp /proc/meminfo meminfo; mount --bind meminfo /proc/meminfo; cat >memory.sh; systemd-run -qdu memory timeout 300 sh memory.sh' <<'END'
while sleep 0.1; do
    printf 'MemAvailable: %8d kB\nSwapFree: 0 kB\n' $((1024 * (600 - 160 * $(pgrep -cxf 'python3 /shop.py')))) 1<>meminfo
done
END
    on vps1 'truncate -s 41 meminfo'
    visit vps1 orders 20
    sed -i 's/RELEASE: [a-z]*/RELEASE: four/' stacks/{shop,kiosk}/compose.yaml
    roll
    leave vps1 orders 0
    on vps1 'systemctl stop memory; umount /proc/meminfo; journalctl -u windlass-stacks | grep "memory is short"'
    is 'four four' on vps1 'for port in 9009 9010; do curl -s 127.0.0.1:$port; echo; done | xargs'
    rm -r stacks/kiosk
}

releases_are_tried() {
    local case settings own=another_edge_passes_through_the_trial
    [ "$last" != vps1 ] || own=two_applications_are_released_on_900_mib
    settings=$(cat cluster.yaml)
    for case in the_shop_is_added a_good_release_costs_nothing a_typo a_crash a_migration_that_breaks_the_old_version a_hang \
        one_failure_in_three a_killed_worker_leaves_the_visitors_on_the_old_container "$own"; do
        step "${case//_/ }"
        "$case"
    done
    echo "$settings" >cluster.yaml
    rm -r stacks/shop sites/shop.yaml
    roll
}
