#!/bin/bash
# frameworks.sh HUB NODE [STEP...]: the steps of frameworks.rs, on the owner's computer, which has the address HUB.
set -Eeuo pipefail
trap 'echo "failed in line $LINENO (called from ${BASH_LINENO[*]}): $BASH_COMMAND" >&2' ERR
trap 'jobs -p | xargs -r kill' EXIT
hub=$1 node=$2 steps=("${@:3}")
lab=$(realpath "$(dirname "$0")/../../lab")
with_database=(django express rails laravel go)
all=("${with_database[@]}" static)
# As `heroku config --shell` prints it, and as the application must get it.
# shellcheck disable=SC2016 # the dollar signs are literal
exported_key='"it'\''s \$5\! \\n"' key='it'\''s $5! \n'

# The text on standard input matches, however it is wrapped.
has() { tee -a ~/printed /dev/stderr | sed 's/^remote://' | tr -s '\n ' ' ' | grep -E -- "$1" >/dev/null; }
commit() { git -C "$1" add --all && git -C "$1" commit --quiet --message Edit; }
visit() { curl -fsS -m 30 --cacert ~/roots.pem --resolve "$1.example.org:443:$node" "https://$1.example.org$2" "${@:3}"; }
on_node() { ssh -o StrictHostKeyChecking=accept-new "root@$node" "$1"; }
# await APPLICATION TEXT: its first page becomes exactly this.
await() {
    for _ in {1..90}; do if [ "$(visit "$1" /)" = "$2" ]; then return; else sleep 1; fi; done
    visit "$1" / | has "^$2\$"
}

start_hub() {
    local path='"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"'
    # shellcheck disable=SC2016 # the container's shell expands it
    local redis='{"Entrypoint": ["sh", "-c", "exec \"$@\" --protected-mode no", "-"], "User": "redis", "WorkingDir": "/data"}'
    if [ ! -f hub.pem ]; then
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=Hub -addext "subjectAltName=IP:$hub" \
            -keyout hub.key -out hub.pem 2>/dev/null
    fi
    "$lab/images/hub.py" "$hub" 5000 hub.pem hub.key composer:2 composer.tar '{}' debian:13-slim debian.tar "{\"Env\": [$path]}" \
        golang:1.24 golang.tar "{\"Env\": [$path]}" nginx:1.28 nginx.tar "{\"Env\": [$path]}" \
        node:20 node.tar "{\"Env\": [$path]}" python:3.13 python.tar "{\"Env\": [$path]}" \
        ruby:3.3 ruby.tar "{\"Env\": [$path, \"GEM_HOME=/usr/local/bundle\"]}" \
        php:8.4-apache php.tar "{\"Env\": [$path, \"PHP_INI_DIR=/etc/php/8.4/apache2\", \"COMPOSER_HOME=/composer\"]}" \
        redis:7 redis.tar "$redis" >hub.log 2>&1 &
    on_node 'cat >/etc/ssl/certs/hub.pem' <hub.pem
}

publish_sources() {
    cp -r "$lab"/frameworks/* .
    for lock in node:express/package-lock.json ruby:rails/Gemfile.lock php:laravel/composer.lock golang:go/go.sum; do
        tar --extract --to-stdout --file "${lock%:*}.tar" "./lock/${lock#*/}" >"${lock#*:}"
    done
    for name in "${all[@]}"; do git init --quiet -b main "$name" && commit "$name"; done
    printf '%s\n' "SECRET_KEY=$exported_key" ALLOWED_HOSTS=notes-1a2b.herokuapp.com HEROKU_APP_NAME=notes \
        "DATABASE_URL='postgres://u:p@ec2-192-0-2-1.compute-1.amazonaws.com:5432/d1'" \
        "REDIS_URL='rediss://:p@ec2-192-0-2-2.compute-1.amazonaws.com:6380'" >django.env
}

add() {
    windlass init cluster --domain example.org --accept-host-key "--node=root@$node"
    cd cluster
    windlass app add ../django --host django.example.org --env-file ../django.env --stop-workers | has 'Python 3.13 with pip.*worker celery'
    windlass app add ../express --host express.example.org | has 'Node.js 20 with npm.*npm run migrate \(node migrate.js\)'
    windlass app add ../rails --host rails.example.org | has 'Ruby 3.3.*db:migrate.*Not taken over from Procfile: console'
    windlass app add ../laravel --host laravel.example.org | has 'PHP 8.4.*cron-1'
    windlass app add ../go --host go.example.org | has 'Go 1.24.*/ready'
    windlass app add ../static --host static.example.org | has 'static files'
    for host in example.org www.example.org "${all[@]/%/.example.org}"; do
        curl -fsS -d "{\"host\": \"$host\", \"addresses\": [\"$node\"]}" "http://$hub:8055/add-a"
    done
    echo 'extensions: [pg_stat_statements]' >>databases/django.yaml
    grep -q '^components:' cluster.yaml || echo 'components:' >>cluster.yaml
    sed -i "s/min_healthy_time: 10s/min_healthy_time: 1s/
        /^components:/a\\  swarm: { vars: { settings: { registry-mirrors: ['https://$hub:5000'] } } }" cluster.yaml
    commit .
    windlass worker install --yes
}

deploy() {
    until curl -fs --cacert ~/hub.pem "https://$hub:5000/v2/"; do sleep 1; done
    git push 2>&1 | has 'Rolled out'
}

serve() {
    for name in "${with_database[@]}"; do
        await "$name" 'release 1:'
        visit "$name" / -d text=a | has 'a='
    done
    for name in express rails laravel go; do await "$name" 'release 1: a=done'; done
    await static '<p>release 1</p>'
    [ "$(visit django /key)" = "$key" ]
    visit django /static/site.css | has teal
    visit express /mode | has production
    visit laravel /link | has 'https://laravel.example.org production'
    visit laravel /built.txt | has 42
    windlass run stacks job laravel cron-1 | has '1 notes'
    for name in "${all[@]}"; do windlass app exec "$name" web -- id -u </dev/null | has '^(1000|101) $'; done
}

# As in docs/heroku.md.
start_the_stopped_worker() {
    echo 'SELECT count(*) > 0 FROM pg_stat_statements' | windlass db shell django | has ' t '
    windlass run stacks stop django --yes
    windlass run stacks restart django
    await django 'release 1: a=new'
    windlass app start django --push --wait
    await django 'release 1: a=done'
}

release_again() {
    for name in "${all[@]}"; do
        git -C "../$name" grep -l 'release 1' | xargs -I{} sed -i 's/release 1/release 2/' "../$name/{}"
        commit "../$name"
        windlass app release "$name" main
    done
    git push 2>&1 | has 'Rolled out'
    for name in "${with_database[@]}"; do visit "$name" / -d text=b | has 'release 2: a=done b='; done
    for name in "${with_database[@]}"; do await "$name" 'release 2: a=done b=done'; done
    await static '<p>release 2</p>'
    visit go /files/a | has stored
}

ssh-add -q ~/.ssh/servers
git config --global user.name You
git config --global user.email you@example.org
start_hub
if [ ${#steps[@]} = 0 ]; then steps=(publish_sources add deploy serve start_the_stopped_worker release_again); else cd cluster; fi
for step in "${steps[@]}"; do
    echo "$SECONDS s: $step" | tee -a ~/printed
    $step
done
