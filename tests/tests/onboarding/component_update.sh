#!/bin/bash
# component_update.sh ADDRESS...: the steps of component_update.rs, on the owner's computer.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO: $BASH_COMMAND" >&2' ERR
trap 'touch ~/stop' EXIT
nodes=("$@")
release=$(dirname "$0")/../../../worker/catalog/releases/06-0.4.0.tar.gz
library=/usr/local/lib/windlass/windlass_lib/process.py

# The text on standard input matches, however it is wrapped.
has() { tee -a ~/printed /dev/stderr | sed 's/^remote://' | tr -s '\n ' ' ' | grep -E -- "$1" >/dev/null; }
commit() { git add --all && git commit --quiet --message "$1"; }
push() { git push 2>&1 | has "$1"; }
visit() { curl -fsS -m 30 -H 'Host: shop.example.org' "http://$1$2" "${@:3}"; }
on_each() {
    local node
    for node in "${nodes[@]}"; do ssh -n -o StrictHostKeyChecking=accept-new "root@$node" "$1" || return; done
}
containers() { on_each 'docker ps --quiet --filter name=shop'; }

start_with_old_copies() {
    local name names
    windlass init cluster --copy-components --domain example.org --no-https --accept-host-key "${nodes[@]/#/--node=root@}"
    cd cluster
    windlass app add example:shop --host shop.example.org --database --migrate 'python manage.py migrate' --health /health
    # 0.4.0 lacks this variable.
    sed -i 's/{ vars: { disk_percent: 20 } }/{}/' cluster.yaml
    windlass component add windlass-worker
    rm -r components/python-library
    names=$(ls components)
    rm -r components/*
    for name in $names; do tar -xzf "$release" -C components "$name"; done
    sed -i 's/min_healthy_time: 10s/min_healthy_time: 2s/' cluster.yaml
    commit 'Use the components of 0.4.0'
    sed -i 's/spread-checks 5/spread-checks 7/' components/haproxy/haproxy.cfg.tera
    commit 'Edit a template'
    windlass worker install --yes
    push 'Rolled out: 3 of 3'
}

# Places orders at each edge in turn, and records each outcome.
place_orders() {
    local number=0
    until [ -e ~/stop ]; do
        number=$((number + 1))
        if visit "${nodes[number % 3]}" "/orders/order-$number" -d item=tea >/dev/null 2>>~/failed; then
            echo "$number" >>~/placed
        else
            echo "$(date +%T) order $number failed" >>~/failed
        fi
        sleep 0.2
    done
}

pin() {
    windlass component pin | has 'to Windlass 0.4.0.*you changed them: haproxy'
    [ "$(ls components)" = haproxy ]
    commit 'Pin the components'
    push 'Nothing to do'
}

refuse_unknown_release() {
    sed -i 's/release: 0.4.0/release: 99.0.0/' cluster.yaml
    commit 'Pin a later release'
    push 'lacks the pinned components.*windlass worker install'
    git revert --no-edit HEAD
}

update() {
    windlass component update | has 'Moved the pin from 0.4.0.*restart mariadb'
    windlass diff | has 'restart mariadb.*spread-checks 7'
    commit 'Update the components'
    push 'Rolled out: 3 of 3'
    on_each "grep 'spread-checks 7' /etc/haproxy/haproxy.cfg && test -e $library"
    windlass backup now
}

revert() {
    git revert --no-edit HEAD
    push 'Rolled out: 3 of 3'
    on_each "test ! -e $library && windlass-stacks status shop"
}

ssh-add -q ~/.ssh/servers
printf '[user]\nname = You\nemail = you@example.org\n' >.gitconfig
start_with_old_copies
before=$(containers)
[ "$(wc -l <<<"$before")" = 3 ]
place_orders &
for step in pin refuse_unknown_release update revert; do
    "$step"
    echo "$step ended after $SECONDS s, with $(wc -l <~/placed) orders"
    if grep . ~/failed; then false; fi
done
touch ~/stop
wait
[ "$(containers)" = "$before" ]
visit "${nodes[0]}" / | has ">$(wc -l <~/placed) orders so far"
