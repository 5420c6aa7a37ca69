# shellcheck shell=bash disable=SC2016
# The cases of app.sh in which an application's files complete the options.

application() { cp -r "${root:?}/tests/lab/applications/$1" shop && commit shop; }
secret_length() { [ "$(age -d -i ~/key "cluster/secrets/$1.age" | tr -d '\n' | wc -c)" = "$2" ]; }
again() { git -C cluster reset -q --keep HEAD~ && : >last; }
unsaid() { if said "$1"; then false; fi; }

# service NAME: what the node gets for it, on one line.
service() {
    rm -rf out
    "${program:?}" -C cluster render --out "$PWD/out" >/dev/null
    tr -d ' \n' <"out/vps1/etc/windlass/stacks/shop/services/$1.json"
}

guess_django_behind_a_proxy() {
    application board
    add shop
    said 'framework Django manage.py'
    said 'web starts first'
    lacks caddy
    lacks 6379
    compose 9001:8000 'manage.py migrate' 'x-database: shop'
    has stacks/shop/.env DEBUG=0 'ALLOWED_HOSTS="shop.example.org localhost 127.0.0.1"' 'SECRET_KEY=${shop_secret_key_64}'
    has databases/shop.yaml postgresql
    secret_length shop_secret_key_64 64
    service worker | grep -F '"DB_HOST":"db"'
    [ "$(grep -c start-first cluster/stacks/shop/compose.yaml)" = 1 ]
    again
    add shop --database none -e DEBUG=1 --health /ping
    lacks migrate
    has stacks/shop/.env DEBUG=1
    has sites/shop.yaml '{ path: /ping }'
}

guess_which_volumes_the_nodes_share() {
    local volumes=(--volume uploads:/app/uploads --volume state:/app/state)
    dockerfile shop
    commit shop
    node 2
    node 3
    sed -i 's/edge, web/&, swarm/' cluster/nodes/*
    sed -i 's/order: .*/order: [vps1, vps2, vps3]/' cluster/cluster.yaml
    windlass component add swarm gluster
    printf 'components: { swarm: { vars: { network: lan } }, gluster: { vars: { network: lan } } }\n' >>cluster/cluster.yaml
    commit cluster
    add shop "${volumes[@]:0:2}"
    lacks x-shared
    again
    sed -i 's/edge, web/&, gluster/' cluster/nodes/*
    commit cluster
    add shop "${volumes[@]:0:2}"
    said 'uploads is shared between the nodes'
    lacks x-node
    service web | grep -F '"type":"shared"'
    again
    add shop "${volumes[@]}"
    [ "$(grep -c x-shared cluster/stacks/shop/compose.yaml)" = 1 ]
    compose 'x-node: vps1'
    again
    add shop "${volumes[@]:0:2}" --node vps2
    lacks x-shared
}

guess_rails() {
    application ledger
    sed -i s/postgresql/trilogy/ shop/config/database.yml
    add shop
    compose 'QUEUE_DATABASE_URL: "trilogy://shop-queue:${shop_db}@db/shop-queue"' 'bin/rails db:migrate'
    has databases/shop-cable.yaml shop_db
    secret_length shop_secret_key_base 64
    again
    printf 'production:\n  adapter: sqlite3\n  database: storage/a.sqlite3\n' >shop/config/database.yml
    refused 'looks like a file' add shop --volume db:/rails/storage/a.sqlite3
    add shop
    compose storage:/rails/storage
    said 'Each release interrupts web'
    lacks DATABASE_URL
    again
    sed -i s/storage/db/ shop/config/database.yml
    put shop/db/schema.rb
    git -C shop add db
    add shop
    compose 'DATABASE_URL: "sqlite3:///data/production.sqlite3"' data:/data
    again
    add shop --no-guess
    said 'web has no volume'
    lacks environment
}

guess_laravel_and_phoenix() {
    put shop/mix.exs <<<'{:postgrex, "1"}'
    refused 'mix phx.gen.release --docker' add shop
    printf 'FROM a\nWORKDIR /app\nCOPY --chmod=+x . .\n' >shop/Dockerfile
    put shop/config/runtime.exs <<<'System.get_env("DATABASE_URL") System.get_env("PHX_HOST") System.fetch_env!("MAPS_TOKEN")'
    add shop
    compose 9001:4000 'PHX_HOST: shop.example.org' postgresql://
    said '--secret MAPS_TOKEN'
    said 'Dockerfile:3: Debian'
    windlass check
    said stacks/shop/app/Dockerfile:3
    again
    mv shop/{mix.exs,artisan}
    echo DB_CONNECTION=sqlite >shop/.env.example
    add shop --port 80 --generate SALT:64
    compose /app/storage/app/database.sqlite storage-app:/app/storage/app 'artisan migrate --force'
    lacks start-first
    secret_length shop_app_key 32
    secret_length shop_salt_64 64
}

guess_the_context_and_build_arguments() {
    application links
    add shop/docker/Dockerfile -e TITLE=Shop -e NEXT_PUBLIC_URL=/api --build-arg EDITION=2
    compose 'dockerfile: docker/Dockerfile' 9001:4100 'args: { EDITION: "2", TITLE: Shop }'
    has sites/shop.yaml 'path: /healthz'
    said 'The build does not get NEXT_PUBLIC_URL'
    again
    refused 'would keep' add shop --build-arg TOKEN=hunter
    refused 'copies package.json' add shop --file docker/Dockerfile --context docker
}

guess_which_services_are_the_application() {
    dockerfile shop
    echo 'FROM postgres:17' >shop/db.Dockerfile
    echo MAIL_URL=smtp://a:hunter@mail >shop/.env
    put shop/compose.yaml <<'END'
services:
  db: { build: { context: ., dockerfile: db.Dockerfile }, ports: ["5432:5432"], volumes: ["rows:/var/lib/postgresql/data"] }
  web: { build: ., depends_on: [db], environment: [CACHE=redis://queue], healthcheck: { test: "wget localhost:3000/alive" } }
  queue: { image: "redis:7" }
volumes: { rows: }
END
    add shop --migrate up --generate SIGNING_KEY --volume covers:/covers
    service migrate | grep -E 'MAIL_URL.*SIGNING_KEY'
    service db >db.json
    if grep -E 'MAIL_URL|SIGNING_KEY|covers|5432' db.json; then false; fi
    has sites/shop.yaml 'path: /alive' 302
    unsaid WL185
}

guess_placeholders() {
    put shop/compose.yaml <<'END'
services:
  web:
    image: wiki:1
    ports: ["8080:80"]
    environment:
      APP_SECRET: ${APP_SECRET:-0a1b2c3d4e5f}
      ADMIN_PASSWORD: changethis
      STRIPE_SECRET_KEY: changethis
      JWT_SECRET: my-secret-hunter
      BASE_URL: http://localhost:8080/wiki
      DATABASE_URL: postgres://wiki:wiki@db/wiki
  db: { image: "postgres:17", environment: [POSTGRES_USER=wiki, POSTGRES_PASSWORD=wiki] }
  search: { image: "mysql:8", environment: [MYSQL_PASSWORD=password] }
END
    add shop
    compose 'wiki:${shop_database_password}@db' 'POSTGRES_PASSWORD=${shop_database_password}' http://shop.example.org/wiki
    has stacks/shop/.env 'APP_SECRET=${shop_app_secret_64}'
    secret shop_jwt_secret my-secret-hunter
    secret shop_mysql_password password
    said 'MYSQL_PASSWORD in compose.yaml has a placeholder'
    said '--secret STRIPE_SECRET_KEY'
    said 'windlass secret edit shop_admin_password'
    VISUAL='cat' "$program" -C cluster --age-identity ~/key secret edit shop_admin_password | grep -E '^[A-Za-z0-9]{32}'
}

guess_folders_as_the_code_computes_them() {
    printf 'FROM a\nWORKDIR /app\nCOPY . .\n' | put shop/Dockerfile
    echo '{}' >shop/package.json
    echo 'open(__dirname + "/data/app.db")' >shop/server.js
    add shop
    compose data:/app/data
    again
    touch shop/manage.py
    printf 'BASE_DIR = Path(__file__).parent.parent\nMEDIA_ROOT = BASE_DIR / "public" / "media"\n' | put shop/site/settings/base.py
    add shop
    compose :/app/site/public/media
}

guess_further_sites() {
    put shop/compose.yaml <<'END'
services:
  frontend: { image: "a:1", labels: [traefik.http.services.a.loadbalancer.server.port=80] }
  backend: { image: "b:1", labels: [traefik.http.services.b.loadbalancer.server.port=81, "traefik.http.routers.b.rule=Host(`api.${DOMAIN}`)"] }
  adminer: { image: "adminer:5", labels: [traefik.http.services.c.loadbalancer.server.port=82, "traefik.http.routers.c.rule=Host(`db.${DOMAIN}`)"] }
END
    add shop
    compose 9001:80 9002:81
    lacks :82
    has sites/shop-backend.yaml api.shop.example.org 9002
}

guess_nothing_that_is_missing() {
    echo 'services: { web: { image: "a:1", profiles: [web], environment: ["A=${OWNER:?}", "B=${MOTTO}"] } }' | put shop/compose.yaml
    refused '-e COMPOSE_PROFILES=web' add shop
    printf 'COMPOSE_PROFILES=web\nDB_SSLMODE=prefer\nLINK_LENGTH=6\n' >shop/.env
    refused 'shop -e TOKEN="${TOKEN:?}" --host HOST --port PORT -e MOTTO= -e OWNER=VALUE' windlass app add shop -e TOKEN=hunter
    printf 'shop.example.org\n81\n\nyou\n' | script -qec "$program -C cluster app add shop" /dev/null | tr -d '\r' >last
    compose 9001:81
    has stacks/shop/.env OWNER=you DB_SSLMODE=prefer LINK_LENGTH=6
    said 'No service receives'
}
