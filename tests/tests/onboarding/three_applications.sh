#!/bin/bash
# three_applications.sh HUB NODE...: the steps of three_applications.rs, on the owner's computer, which has the address HUB.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO (called from ${BASH_LINENO[*]}): $BASH_COMMAND" >&2' ERR
trap 'jobs -p | xargs -r kill' EXIT
hub=$1 nodes=("${@:2}")
lab=$(realpath "$(dirname "$0")/../../lab")

# The text on standard input matches, however it is wrapped.
has() { tee -a ~/printed /dev/stderr | sed 's/^remote://' | tr -s '\n ' ' ' | grep -E -- "$1" >/dev/null; }
commit() { git -C "$1" add --all && git -C "$1" commit --quiet --message Edit; }
visit() { curl -fsS -m 30 -H "Host: $1.example.org" "http://${nodes[edge]}$2" "${@:3}"; }
on() { ssh -o StrictHostKeyChecking=accept-new "root@$1" "$2"; }
edge=0

start_hub() {
    local redis='{"Entrypoint": ["sh", "-c", "exec \"$@\" --protected-mode no", "-"], "User": "redis", "WorkingDir": "/data"}'
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=Hub -addext "subjectAltName=IP:$hub" \
        -keyout hub.key -out hub.pem 2>/dev/null
    "$lab/images/hub.py" "$hub" 5000 hub.pem hub.key django:1 django.tar '{}' node:18 node.tar '{}' \
        redis:7 redis.tar "$redis" >hub.log 2>&1 &
    for node in "${nodes[@]}"; do on "$node" 'cat >/etc/ssl/certs/hub.pem' <hub.pem; done
}

publish_sources() {
    cp -r "$lab"/applications/* .
    # A database login for each visit and health check is costly on the lab's shared processors.
    echo 'DATABASES["default"].update(CONN_MAX_AGE=60, CONN_HEALTH_CHECKS=True)' >>board/board/settings.py
    mkdir theme
    printf 'a { }\r\n' >theme/site.css
    head -c 20M /dev/urandom >links/film
    ln -s theme links/style
    for name in board diary ledger links theme; do git init --quiet -b main $name && commit $name; done
    # No node can reach this URL.
    git config --global "url.file://$HOME/.insteadOf" https://git.example.org/
    git config --global protocol.file.allow always
    git -C links submodule --quiet add ../theme
    commit links
}

add() {
    windlass init cluster --domain example.org --no-https --accept-host-key "${nodes[@]/#/--node=root@}"
    cd cluster
    windlass app add ../board/compose.prod.yaml --host board.example.org | has 'proxy removed.*PostgreSQL.*redis gets the volume.*web starts first'
    windlass app add https://git.example.org/links --host links.example.org -e TITLE=Links | has '4100 of web.*/healthz'
    windlass app add ../diary --host diary.example.org --node vps2 | has '/home/app/data \(SQLite\).*Each release interrupts web'
    windlass app add ../ledger --host ledger.example.org | has CABLE_DATABASE_URL
    [ "$(git ls-files stacks | wc -l)" = 6 ]
    grep -q '^components:' cluster.yaml || echo 'components:' >>cluster.yaml
    sed -i "s/min_healthy_time: 10s/min_healthy_time: 1s/
        /^components:/a\\  swarm: { vars: { settings: { registry-mirrors: ['https://$hub:5000'] } } }" cluster.yaml
    commit .
    windlass worker install --yes
    git push 2>&1 | has 'Rolled out: 3 of 3'
}

serve() {
    visit board /posts/first -d picture
    visit diary /monday -b login=1 -X POST
    for _ in {1..100}; do if visit board / | grep first; then break; else sleep 0.3; fi; done
    for edge in 2 1 0; do
        visit board / | has 'release 1, debug 0, key of 64: first=picture'
        visit links /film | cmp - ../links/film
        visit links /style/site.css | cmp - ../theme/site.css
        visit links /title.txt | has Links
        visit diary / -i | has '302 Found'
        visit ledger / | has 'ledger ledger-cache ledger-queue ledger-cable'
    done
    windlass status | has "diary - $(git -C ../diary rev-parse --short=7 HEAD)-[0-9a-f]+ healthy"
}

release_with_uploads() {
    until [ -e ~/stop ]; do visit board / >>~/answered 2>>~/failed || true; sleep 0.1; done &
    sed -i 's/release 1/release 2/' ../board/board/urls.py
    commit ../board
    windlass app release board ../board --push --wait 2>&1 | has 'pinned to the commit.*Rolled out'
    touch ~/stop
    wait $!
    diff /dev/null ~/failed
    grep -q 'release 1.*release 2.*first=picture' ~/answered
}

keep_a_database_outside_the_volume() {
    sed -i 's/release 1/release 2/' ../diary/app.py
    commit ../diary
    windlass app release diary main | has 'Each release interrupts web'
    git push 2>&1 | has 'would lose a database in /home/app/archive'
    sed -i 's|volumes: \[|&"web-archive:/home/app/archive", |; $a volumes: { web-archive: {} }' stacks/diary/compose.yaml
    commit .
    git push 2>&1 | has 'windlass run stacks move diary'
    visit diary /tuesday -b login=1 -X POST | has 'release 1'
    windlass run stacks move diary --yes
    windlass status --wait
    visit diary / -b login=1 | has 'release 2: 2 entries, 2 copies'
}

send_only_changes() {
    echo two >../links/news
    commit ../links
    windlass app release links main
    git push 2>&1 | has 'receives [0-9] KiB of sources.*Rolled out'
    visit links /news | has two
}

use_everyday_commands() {
    windlass app list | has "links.example.org $(git -C ../links rev-parse --short=7 HEAD)"
    windlass app logs board --tail 5
    windlass app env links COLOUR=blue
    windlass app remove ledger
    windlass app rollback links --push --wait 2>&1 | has 'Rolled out'
    windlass app restart links web
    windlass app exec links web -- sh -c 'test ! -e news && env' </dev/null | has COLOUR=blue
    if visit ledger /; then false; fi
    windlass plan | has 'Nothing to do'
    windlass retry
    windlass status --wait
}

# As `rebuild` does: without the worker, the application's repository, or sources on the nodes.
roll_from_a_fresh_clone() {
    git clone --quiet "root@${nodes[0]}:/srv/windlass/cluster.git" ~/fresh
    cd ~/fresh
    rm -rf ../links
    on "${nodes[0]}" 'systemctl stop windlass'
    for node in "${nodes[@]}"; do on "$node" 'rm -r /var/lib/windlass-sources'; done
    sed -i 's/TITLE: Links/TITLE: Again/' stacks/links/compose.yaml
    commit .
    windlass roll --yes 2>&1 | has 'receives 20 MiB of sources'
    visit links /title.txt | has Again
}

ssh-add -q ~/.ssh/servers
git config --global user.name You
git config --global user.email you@example.org
for step in start_hub publish_sources add serve release_with_uploads keep_a_database_outside_the_volume send_only_changes use_everyday_commands roll_from_a_fresh_clone; do
    echo "$SECONDS s: $step" | tee -a ~/printed
    $step
done
