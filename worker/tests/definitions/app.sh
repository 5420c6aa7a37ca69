#!/bin/bash
# app.sh PROGRAM GROUP: runs the functions named GROUP_*, each beside a new cluster, in the current folder.
# Every secret in them contains "hunter", which must reach neither Git nor the terminal.
# shellcheck disable=SC2016,SC2317
set -Euo pipefail
trap 'echo "failed in line $LINENO (called from ${BASH_LINENO[*]}): $BASH_COMMAND" >&2' ERR
program=$1 root=$(realpath "$(dirname "$0")/../../..")
unset "${!GIT_@}" "${!WINDLASS_@}" XDG_CONFIG_HOME
export HOME=$PWD GIT_CONFIG_NOSYSTEM=1 GIT_ALLOW_PROTOCOL=file
exec </dev/null

put() { install -D -m 644 /dev/stdin "$1"; }
windlass() { "$program" -C cluster "$@" 2>&1 | tee -a printed last; }
add() { windlass app add --host shop.example.org "$@"; }
release() { windlass app release shop "$@"; }
commit() { git -C "$1" init -qb main && git -C "$1" add -A && git -C "$1" commit -qm Edit; }
secret() { [ "$(age -d -i ~/key "cluster/secrets/$1.age")" = "$2" ]; }
files() { diff <(git -C cluster/stacks/shop ls-files | sort) <(printf '%s\n' "$@" | sort); }
said() { tr -s '\n ' ' ' <last | grep -F -- "$1" >/dev/null; }
has() { for text in "${@:2}"; do grep -qF -- "$text" "cluster/$1"; done; }
compose() { has stacks/shop/compose.yaml "$@"; }
lacks() { ! grep -F -- "$1" cluster/stacks/shop/compose.yaml; }
state() { git -C cluster rev-parse HEAD && git -C cluster status --short --ignored && ls -AR cluster/*; }

refused() {
    local before code=0
    before=$(state)
    : >last
    "${@:2}" || code=$?
    [ "$code" = 2 ]
    said "$1"
    [ "$(state)" = "$before" ]
}

node() {
    put "cluster/nodes/vps$1.yaml" <<END
roles: [edge, web]   # rented in May
addresses: { public: 192.0.2.$1, lan: 10.0.0.$1 }
ssh: { network: public, host_keys: [$(ssh-keygen -qt ed25519 -N '' -f "host$1" && cut -d ' ' -f 1,2 "host$1.pub")] }
END
}

new_cluster() {
    printf '[user]\nname = You\nemail = you@example.org\n' >.gitconfig
    age-keygen -o key
    "$program" init cluster
    rm -r cluster/{nodes,sites,zones} cluster/components/{bind*,consul*,tinc,wireguard}
    node 1
    printf 'hosts: [example.org, www.example.org]\non: { role: web }\nport: 8081\n' | put cluster/sites/www.yaml
    put cluster/cluster.yaml <<END
name: example
domain: example.org
networks: { public: 192.0.2.0/24, lan: 10.0.0.0/24 }
internal: lan
order: [vps1]
edge: { role: edge, network: public }
secrets: { recipients: [$(age-keygen -y key)] }
END
    commit cluster
}

dockerfile() { printf 'FROM node:22\nCOPY . .\nEXPOSE 3000\n' | put "$1/Dockerfile"; }

source_example() {
    add example:shop --database --migrate 'python manage.py migrate' --health /health
    compose 'build: ./app' 9001:8000 'mysql://shop:${shop_db}@db/shop' service_completed_successfully
    has nodes/vps1.yaml 'roles: [edge, web, swarm, galera]   # rented in May'
    has sites/shop.yaml 'path: /health'
    has secrets/shop_db.age AGE
    said 'add shop.example.org A 192.0.2.1'
    windlass app add wordpress:6 --name my-blog --host example.org --port 80 --database --database-password WORDPRESS_DB_PASSWORD
    has stacks/my-blog/compose.yaml 9002:80 'WORDPRESS_DB_PASSWORD: "${my_blog_db}"'
    has sites/www.yaml '[www.example.org]'
}

in_postgresql() {
    add django:1 --name shop --port 80 --database postgres-cluster
}

# invalid TEXT FILE LINE...: the check names the file and says this.
invalid() {
    printf '%s\n' "${@:3}" 'password: shop_db' >"cluster/databases/${2%:*}"
    : >last
    if windlass check; then false; fi
    said "$1"
    said "databases/$2"
    rm "cluster/databases/${2%:*}"
}

source_in_postgresql() {
    in_postgresql
    compose 'x-database: shop' 'postgresql://shop:${shop_db}@db/shop'
    has databases/shop.yaml 'engine: postgresql'
    has nodes/vps1.yaml 'swarm, postgresql]'
    cp cluster/databases/{shop,wiki}.yaml
    commit cluster
    refused 'give --database postgres-cluster' windlass app add wiki:1 --host wiki.example.org --port 80 --database
    windlass app add blog:1 --host blog.example.org --port 80 --database
    has nodes/vps1.yaml 'postgresql, galera]'
}

source_in_postgresql_with_mistakes() {
    local engine='engine: postgresql'
    in_postgresql
    invalid 'Only MariaDB' a.yaml:2 "$engine" 'writer: local'
    invalid 'needs `engine: postgresql`' a.yaml:1 'extensions: [citext]'
    invalid 'reserve' a.yaml:2 "$engine" 'users: [{ name: pg_monitor, password: shop_db }]'
    invalid 'reserved' postgres.yaml "$engine"
    invalid 'is defined in' a.yaml:2 "$engine" 'name: shop'
    invalid 'no node runs Galera' a.yaml
    invalid 'no node runs Galera' a.yaml:1 'engine: mariadb'
    sed -i /supported_engines/d cluster/components/{stacks,container-firewall}/component.yaml
    invalid 'component update stacks container-firewall' shop.yaml:1 "$engine"
    sed -i 's/, postgresql//' cluster/nodes/vps1.yaml
    invalid 'to the `roles`' shop.yaml:1 "$engine"
    echo '{ "additionalProperties": false, "properties": { "password": {} } }' >cluster/components/databases/kinds/databases.json
    invalid 'component update databases' shop.yaml:1 "$engine"
    commit cluster
}

source_private_image() {
    printf 'A=hunter3\nB=x$A\nTZ=UTC\n' >settings
    MAIL='hunter$1 "#' REGISTRY_PASSWORD=hunter2 add ghcr.io/acme/shop:1.10 --port 80 --registry-user ci --secret MAIL --generate SECRET_KEY \
        -e 'MOTTO=a: $b #c' -e API_TOKEN=hunter4 --env-file settings --volume uploads:/srv --database postgres --migrate 'a && b "$C"'
    compose '"a: $$b #c"' 'TZ: UTC' uploads:/srv 'postgresql://shop:${shop_db}@db/shop' '[sh, -c, "a && b \"$$C\""]'
    has registries/ghcr-io.yaml 'address: ghcr.io'
    has secrets/shop_secret_key.age AGE
    secret shop_mail 'hunter$1 "#'
    secret shop_registry hunter2
    secret shop_b xhunter3
}

source_folder() {
    dockerfile shop
    echo 'VOLUME ["/app/data"]' >>shop/Dockerfile
    echo node_modules >shop/.gitignore
    printf '*.log\nDockerfile\n' >shop/.dockerignore
    for file in .env config/prod.env .env.local env.production live.env.bak .kamal/secrets node_modules/a debug.log config/master.key; do echo A=hunter | put "shop/$file"; done
    printf -- '-----BEGIN %s KEY-----\nhunter\n' PRIVATE >shop/tls.pem
    printf 'a\r\n' | put 'shop/pages/[id] é.js'
    echo 'services: { db: { image: postgres, volumes: ["./pg:/data"] } }' >shop/compose.dev.yml
    echo hunter | put shop/pg/table
    touch shop/old.js
    ln -s .env shop/innocent
    ln -s old.js shop/link.js
    add shop
    said 'Git ignores them: node_modules/'
    compose 9001:3000 app-data:/app/data
    git -C cluster config core.quotePath false
    files compose.yaml app/{Dockerfile,.dockerignore,.gitignore,old.js,link.js,'pages/[id] é.js'}
    rm -r shop/pg
    commit shop
    release ./shop
    said already
    git -C shop mv {old,new}.js
    release ./shop
    files compose.yaml app/{Dockerfile,.dockerignore,.gitignore,new.js,'pages/[id] é.js'}
    refused 'built from a folder' release v2
    refused 'has no Dockerfile' release ./shop/pages
    printf '%s\n' '*env*' .kamal config tls.pem >>shop/.dockerignore
    commit shop
    release ./shop --pin
    files compose.yaml
}

source_git() {
    dockerfile shop.git/server
    commit shop.git
    git config --global "url.file://$PWD/.insteadOf" https://git.example.org/
    GIT_AUTH_TOKEN=hunter add 'https://git.example.org/shop.git#main:server' --name shop --secret GIT_AUTH_TOKEN --migrate up
    compose "shop.git#$(git -C shop.git rev-parse HEAD):server" 9001:3000
    lacks environment
    git -C shop.git commit -qm Next --allow-empty
    git -C shop.git tag -am Two v2
    release v2
    compose "shop.git#$(git -C shop.git rev-parse HEAD):server"
    refused 'cannot fetch' release v3
}

compose_with_env_file_on_three_nodes() {
    node 2
    node 3
    sed -i 's/\[vps1\]/[vps1, vps2, vps3]/' cluster/cluster.yaml
    commit cluster
    put shop/docker-compose.yml <<'END'
# Fotos für alle
services:
    server:
        image: acme/photos:${RELEASE:-latest}
        env_file: .env
        ports:
        - '127.0.0.1:${HTTP}:2283'   # behind the proxy
        - 22:22
        volumes:
        - ./conf/app.ini:/etc/app.ini:ro
        depends_on: [db]
    db:
        image: postgres:16
        environment:
        - POSTGRES_PASSWORD_FILE=/run/secrets/db
        - 'OTHER_PASSWORD=hunter''s$$'  # inline
        secrets: [db]
        volumes:
        - ${STORE}:/var/lib/postgresql/data
    cache: { image: "redis:7", command: "--requirepass $STRIPE", ports: [{ published: 6379, target: 6379 }] }
    admin: { image: adminer, ports: ["8080:8080"], profiles: [debug] }
secrets:
    db:
        file: ./db.txt
END
    sed 's/$/\r/' <<'END' >shop/.env
# Settings
RELEASE=v1
HTTP=80
STORE=./pg
export DB_PASSWORD='hunter$x #1' # keep it long
#OLD_PASSWORD=hunter0
STRIPE=hunter
DB_HOST=db
DB_URL=postgres://a:${DB_PASSWORD}@db/a
PEM="hunter
two"
END
    echo hunter5 | tee shop/db.txt | put shop/pg/PG_VERSION
    echo a=1 | put shop/conf/app.ini
    add shop --node vps2
    files compose.yaml .env conf/app.ini
    compose '# Fotos für alle' '"9001:2283"   # behind the proxy' 9002:22 '# inline' 'x-node: vps2'
    [ "$(grep -c x-node cluster/stacks/shop/compose.yaml)" = 1 ]
    has stacks/shop/.env '# Settings' 'DB_PASSWORD=${shop_db_password} # keep it long' DB_HOST=db
    has nodes/vps3.yaml swarm
    secret shop_db_password 'hunter$x #1'
    secret shop_other_password "hunter's$"
    secret shop_pem $'hunter\ntwo'
    secret shop_db hunter5
    release v2
    has stacks/shop/.env RELEASE=v2
    compose '${RELEASE:-latest}'
}

compose_with_builds_and_anchors() {
    dockerfile shop
    put shop/deploy/production.yml <<'END'
services:
  web: &web
    build:
      context: ..
    image: shop_web
    env_file:
      - ../settings/live
    environment: &env
      DATABASE_URL: mysql://root:hunter@localhost/dev
      SECRET_KEY: ${SECRET_KEY:?}
      ConnectionStrings__Shop: Host=db;Password=hunter
      REPORTS: https://hunter0123456789@errors.example.org/1
    volumes:
      - ..:/app
  worker:
    <<: *web
    command: work
  clock:
    image: shop_web
    environment: *env
END
    echo MAILER=hunter | put shop/settings/live
    refused '--generate' add shop/deploy/production.yml --no-guess
    add shop/deploy/production.yml --name shop --generate SECRET_KEY --database --migrate 'rake db:migrate' -e COLOUR=red --volume files:/files
    compose 'context: ./parent' 'pull_policy: build' 9001:3000 '${shop_db}' 'rake db:migrate' files:/files
    lacks :/app
    touch shop/new.rb
    refused 'give the Compose file' release ./shop
    release shop/deploy/production.yml
    files compose.yaml .env windlass.env parent/{Dockerfile,new.rb,settings/live}
}

compose_with_bare_arguments_and_an_ignored_file() {
    dockerfile shop
    echo THEME=dark >shop/.env
    echo local.ini | put shop/conf/.gitignore
    touch shop/conf/{app,local}.ini
    echo 'services: { web: { build: { context: ., args: [THEME, FONT] }, volumes: ["./conf:/conf:ro"] } }' >shop/compose.yaml
    add shop -e FONT=serif
    has stacks/shop/.env THEME=dark FONT=serif
    said 'Git ignores them: conf/local.ini'
}

compose_written_for_windlass() {
    cp -r "$root/tests/lab/images/django-stack" shop
    sed -i s/REGISTRY/registry.example.org/ shop/compose.yaml
    add shop
    diff -r shop cluster/stacks/shop
    has secrets/notes_db.age AGE
    release 2
    compose django:2 redis:7 nginx:1.22
}

refusal_of_bad_input() {
    refused 'no file' add ./missing
    refused 'no file' add compose.yml
    refused 'give --port' add nginx
    refused 'takes no value' add nginx --secret A=hunter
    refused 'not in the environment' add nginx --secret UNSET_HERE
    refused 'no node vps9' add nginx --node vps9
    refused 'login' add https://a:hunter@git.example.org/a.git
    dockerfile shop
    echo hunter >outside
    ln -s ../outside shop/link
    refused 'link' add shop
    rm shop/link
    truncate -s 2M shop/film
    refused 'film exceeds' add shop
    printf 'services:\n  a: { image: a, ports: ["81:81"], privileged: true }\n  b: { image: b, ports: ["82:82"] }\n' >shop/compose.yaml
    refused '--service b --port 82' add shop
    refused ': shop/compose.yaml:2' add shop --port 82 --database --service b
    printf 'services: { a: { build: "https://hunter@git.example.org/a.git#%040d" } }' 1 >shop/pinned.yaml
    refused 'login' add shop/pinned.yaml --port 80
    printf '\nPASSWORD=a$hunter\n' >shop/.env
    refused '.env:2' add shop --service b
    echo 'PASSWORD="hunter' >shop/.env
    refused '.env:1' add shop
}

refusal_at_the_last_moment() {
    echo '# unfinished' >>cluster/nodes/vps1.yaml
    refused 'commit or stash' add shop --port 80
    commit cluster
    ln -s /bin/false cluster/.git/hooks/pre-commit
    refused 'unchanged' add shop --port 80 --database -e TOKEN=hunter
    rm cluster/.git/hooks/pre-commit
    add shop --port 80
    refused 'already exists' add shop --port 80
    refused 'shop.example.org' add other --port 80 --database
    sed -i /^internal/d cluster/cluster.yaml
    commit cluster
    refused 'needs a private network' windlass app add other --host other.example.org --port 80 --database
}

release_of_a_folder_with_two_compose_files() {
    dockerfile shop
    echo A=hunter >shop/live
    echo 'services: { web: { build: . } }' >shop/compose.yaml
    echo 'services: { web: { build: ., env_file: live, environment: { TOKEN: hunter } } }' >shop/production.yml
    echo 'services: { mailer: { class: Mailer } }' >shop/settings.yml
    add shop/production.yml
    release ./shop
    files compose.yaml live source/{Dockerfile,settings.yml}
}

release_of_shared_images() {
    put shop/compose.yaml <<'END'
x-image: &image registry.example.org:5000/shop:1   # was shop:1
services:
  web: { labels: { é: ü }, image: 'registry.example.org:5000/shop:1', ports: ["9001:80"] }
  worker:
    image: *image
  stats:
    image: acme/stats:1
END
    add shop
    refused 'give --service' release 1.10
    refused 'is no tag' release 'a b' --service web
    refused 'is no tag' release '' --service web
    release 1.10 --service web
    compose '&image registry.example.org:5000/shop:1.10   # was shop:1' '5000/shop:1.10", ports' 'image: *image' stats:1
    git init -q --bare origin
    git -C cluster remote add origin "$PWD/origin"
    release acme/stats:2 --push
    release acme/stats:2 --push
    said already
    [ "$(git -C origin log --format=%s -2 main)" = $'Release shop acme/stats:2\nRelease shop 1.10' ]
    refused 'no application' windlass app release other 2
}

for cases in "$root"/worker/tests/definitions/app_*.sh; do
    # shellcheck source=/dev/null
    . "$cases"
done
new_cluster >/dev/null
failed=0
for case in $(compgen -A function "$2_" || echo "$2"); do
    (
        set -e
        mkdir "$case"
        cp -r cluster "$case"
        cd "$case"
        "$case"
        [ -z "$(git -C cluster status --short --ignored)" ]
        # Every ref counts, also those of stored sources.
        for repository in cluster origin; do
            [ ! -d $repository ] || git -C $repository rev-list --objects --all | awk '$2 !~ /^components/ { print $1 }' |
                git -C $repository cat-file --batch >>printed
        done
        if grep -a hunter printed; then false; fi
    ) >"$case.log" 2>&1
    code=$?
    [ "$code" = 0 ] || { failed=1 && tail -n 50 "$case.log" "$case"/cluster/stacks/*/compose.yaml; }
done
exit "$failed"
