# shellcheck shell=bash disable=SC2016
# The cases of app.sh for `app set`, and for staging copies.

# twice OPTION...: the second run changes nothing. `last` has the first run's output.
twice() {
    local head
    app set "$@"
    head=$(head_of cluster)
    "${program:?}" -C cluster app set shop "$@" 2>&1 | grep 'Nothing has changed'
    [ "$(head_of cluster)" = "$head" ]
}
variables() { : >last && windlass app env "${stack:-shop}" && for text in "$@"; do said "$text"; done; }
with_key() { WINDLASS_AGE_IDENTITY=~/key "$@"; }
with_tls() {
    cat >>cluster/cluster.yaml <<'END'
acme: { authorities: [{ name: local, directory: "https://localhost/directory" }] }
components: { haproxy: { vars: { acme_server: "127.0.0.1:8402" } } }
END
    commit cluster
}

settings_host() {
    put shop/compose.yaml <<'END'
services:
  web:
    image: acme/shop:1
    ports: ["8000:8000"]
    env_file: web.env
    environment:
      APP_URL: http://localhost:8000/home   # for links
      ALLOWED_HOSTS: localhost
      SENDER: mail@shop.example.org
      SMTP_HOST: shop.example.org
      PGHOST: shop.example.org
      LOCAL_DOMAIN: shop.example.org
      OTHERS: https://myshop.example.org /srv/shop.example.org
END
    printf '# Mine\nCOOKIE_DOMAIN=.shop.example.org\nCALLBACK=https://shop.example.org/back?k=hunter1\n' >shop/web.env
    add shop
    printf 'hosts: [api.shop.example.org]\non: { stack: shop }\n' >cluster/sites/api.yaml
    commit cluster
    with_key twice --host new.example.org --host www.example.org
    said 'add new.example.org A 192.0.2.1'
    said 'no longer shows the greeting'
    has sites/shop.yaml '[new.example.org, www.example.org]' '# `windlass help'
    has sites/api.yaml '[api.new.example.org]'
    has stacks/shop/web.env '# Mine' COOKIE_DOMAIN=.new.example.org shop_callback_2
    secret shop_callback_2 'https://new.example.org/back?k=hunter1'
    compose '# for links' mail@shop.example.org 'SMTP_HOST: shop.example.org' 'https://myshop.example.org /srv/shop.example.org'
    variables 'APP_URL web http://new.example.org/home' 'PGHOST web shop.example.org' 'LOCAL_DOMAIN web shop.example.org'
    variables 'ALLOWED_HOSTS web new.example.org,www.example.org,localhost'
    app set --host new.example.org
    said 'CALLBACK is encrypted'
    variables 'ALLOWED_HOSTS web new.example.org,localhost'
}

settings_host_manually() {
    echo 'services: { web: { image: "acme/shop:1", ports: ["80:80"], environment: { APP_URL: "http://localhost", ALLOWED_HOSTS: localhost } } }' | put shop/compose.yaml
    add shop
    sed -i s/shop.example/club.example/ cluster/sites/shop.yaml
    : >last
    windlass diff || true
    said 'is still in `ALLOWED_HOSTS`, `APP_URL`'
    eval "$(tr -s '\n ' ' ' <last | grep -o 'windlass app env [^`]*')"
    variables http://club.example.org club.example.org,localhost
    : >last
    windlass diff || true
    unsaid 'is still in'
    commit cluster
}

settings_port_and_health() {
    put shop/compose.yaml <<'END'
services:
  web:
    image: acme/shop:1
    command: serve --port 8000 --limit 8000
    ports:
      - "8000:8000"   # the site
      - { published: 9500, target: 9090 }
    healthcheck: { test: "curl -f http://localhost:8000/" }
    environment: [PORT=8000, SEARCH_HOST=search, SEARCH_PORT=8000, LIMIT=8000]
  search:
    image: acme/search:1
    environment: { PORT: 8000, SHOP: "http://web:8000/api" }
END
    commit shop
    add shop --service web --port 8000
    twice --port 3000 --health /healthz
    said 'port 3000 of web, on which the application must listen'
    refused 'none leads to search' app set --service search --port 1234
    compose '"9001:3000"   # the site' '--port 3000 --limit 8000' localhost:3000/ web:3000/api
    variables 'PORT search 8000' 'PORT web 3000' 'SEARCH_PORT web 8000' 'LIMIT web 8000'
    has sites/shop.yaml 'path: /healthz' 'port: 9001'
    sed -i 's/LIMIT=8000/LIMIT=5/' shop/compose.yaml
    commit shop
    app sync ./shop --yes
    variables 'PORT web 3000' 'LIMIT web 5'
    compose 9001:3000
    twice --port 9090
    has sites/shop.yaml 'port: 9500'
    twice --port 9091
    compose 'target: "9091"' 9001:3000
    refused 'give an option' app set
    refused 'no service' app set --port 80 --service other
}

settings_volumes() {
    printf 'FROM node:22\nWORKDIR /app\nCOPY . .\nEXPOSE 3000\nCMD ["node", "."]\n' | put shop/Dockerfile
    commit shop
    add shop
    twice --volume data:/app/data
    said 'Each release interrupts web'
    compose '"data:/app/data"'
    refused 'would hide the code' app set --volume code:/app
    refused 'a folder below' app set --volume all:/
    refused 'already keeps' app set --volume inner:/app/data/inner
    refused 'windlass run stacks move' app set --volume other:/app/data
    refused 'another name' app set --volume data:/other
    refused 'two volumes' app set --volume a:/a --volume b:/a
    twice --volume ./data:/app/data
    said 'run stacks move shop'
    said 'It starts empty'
    compose '"./data:/app/data"'
    echo 'USER node' >>shop/Dockerfile
    commit shop
    release ./shop
    twice --volume uploads:/uploads
    compose ./volumes/uploads:/uploads
}

settings_volumes_as_check_advises() {
    put shop/compose.yaml <<'END'
services:
  web: { image: "acme/shop:1", ports: ["80:80"] }
  db:
    image: postgres:18
    volumes: ["shop_db:/var/lib/postgresql/data"]
  bare:
    image: postgres:17
  unnamed:
    image: postgres:17
    volumes: [/var/lib/postgresql/data]
  mongo:
    image: mongo:7
    volumes: [{ type: bind, source: ./documents, target: /data }]
volumes: { shop_db: {} }
END
    add shop
    refused 'give --volume shop_db:/var/lib/postgresql' app set --service db --volume new:/var/lib/postgresql
    : >last
    windlass check
    tr -s '\n ' ' ' <last | grep -o 'windlass app set [^`]*' >advice
    [ "$(wc -l <advice)" = 4 ]
    eval "$(cat advice)"
    : >last
    windlass check
    unsaid WL187
    compose 'shop_db:/var/lib/postgresql"' '"bare-data:/var/lib/postgresql/data' /data/db
    refused 'would not keep its data' app set --service bare --volume bare-data:/var/lib/postgresql
}

settings_the_last_stack_leaves_its_volume() {
    add acme/shop:1 --port 80 --volume files:/files
    rm -r cluster/{stacks,sites/shop.yaml}
    : >last
    windlass diff || true
    said 'no service uses the volume `shop_files`'
    commit cluster
}

settings_a_database_beside_sqlite() {
    add acme/shop:1 --port 80 --volume data:/data -e STORE=sqlite:////data/shop -e DB_NAME=/data/shop.db -e PGHOST=old.example.net -e TITLE=Shop
    app set --database postgres
    said 'DB_NAME still names another database'
    said 'such as /data, that data stays behind'
    said 'PGHOST still names'
    unsaid TITLE
    eval "$(tr -s '\n ' ' ' <last | grep -o "windlass app env shop 'STORE[^']*'")"
    variables 'STORE web postgresql://shop:${shop_db}@db/shop'
}

staging_of_an_image_has_no_branch() {
    echo 'services: { web: { image: "acme/shop:1", ports: ["80:80"] } }' | put shop/compose.yaml
    commit shop
    git clone -q "file://$PWD/shop" checkout
    refused 'omit --branch' add checkout --name shop --follow --branch main
    add checkout --name shop --follow
    release 2
    compose acme/shop:2
}

settings_the_engine_of_a_local_address() {
    add acme/shop:1 --port 80 -e DATABASE_URL=postgresql+asyncpg://shop:hunter1@localhost/shop
    refused 'already has DATABASE_URL' app set --database
    with_key twice --database
    compose postgres:17 'postgresql+asyncpg://shop:${shop_db}@db/shop'
}

settings_beside_a_compose_file() {
    dockerfile shop
    printf 'services:\n  web:   # mine\n    build: .\n    command: serve\n    ports: ["3000:3000"]\n    environment:\n      DATABASE_URL: sqlite:///data/db\n' >shop/compose.yaml
    commit shop
    add shop --file compose.yaml --redis
    variables redis://redis:6379/0
    refused 'windlass app env shop --unset DATABASE_URL' app set --database postgres
    app env --unset DATABASE_URL
    twice --database postgres --migrate up --volume files:/files --node vps1
    app set --database
    said 'Nothing has changed'
    refused 'windlass run stacks move-database shop' app set --database postgres-cluster
    refused 'second database' app set --database mariadb
    echo '      TITLE: New' >>shop/compose.yaml
    commit shop
    app sync ./shop --yes
    compose '# mine' postgres:17 redis:7 files:/files 'command: up'
    variables 'DATABASE_URL migrate, web postgresql://shop:${shop_db}@db/shop' 'TITLE migrate, web New'
    [ "$(trees | sort -u | wc -l)" = 1 ]
}

# The commands of a page's blocks of shell.
commands_of() { sed -n '/^ *```sh$/,/^ *```$/{/```/!p}' "${root:?}/docs/$1.md"; }

staging_as_the_manual_says() {
    with_tls
    dockerfile shop
    commit shop
    git -C shop branch staging
    git clone -q "file://$PWD/shop" checkout
    add checkout --name shop --follow --database
    eval "$(commands_of staging | sed 's|\.\./shop|checkout|')"
    eval "$(commands_of recipes)"
    compose 'branch: main'
    has stacks/staging/compose.yaml 'branch: staging' 'x-database: staging' '${staging_db}'
    has sites/staging.yaml 'auth: { users: staging_users }'
    age -d -i ~/key cluster/secrets/staging_users.age | grep -Ex 'staging:[[:alnum:]]{32}' >login
    if grep -f login printed; then false; fi
    has sites/shop.yaml 'auth: { users: shop_users }'
    twice --password
}

settings_as_the_manual_says() {
    add acme/shop:1 --port 80
    eval "$(commands_of app-commands | grep '^windlass app set')"
    compose 9001:3000 postgres:17 'npm run migrate'
}

staging_gets_its_own_storage() {
    put shop/compose.yaml <<'END'
services:
  web:
    image: acme/shop:1
    ports: ["3000:3000"]
    environment: { S3_BUCKET: photos, STATS_DATABASE_URL: "postgres://u:hunter1@10.0.0.9/stats" }
    volumes:
      - files:/data
      - nas:/nas
      - { type: bind, source: /srv/shop, target: /exports }
      - /srv/fonts:/fonts:ro
      - /etc/localtime:/etc/localtime
  db:
    image: postgres:17
    environment: { POSTGRES_PASSWORD: hunter2 }
    volumes: ["rows:/var/lib/postgresql/data"]
networks:
  default: { name: shop-net }
volumes:
  files: { name: shop-files }
  rows: { external: true }
  nas: { driver_opts: { type: nfs, o: addr=10.0.0.9, device: ":/shop" } }
END
    copy() { : >last && windlass app add shop --name "$1" --host "$1.example.org" "${@:2}"; }
    add shop
    with_key copy staging
    said 'shop already uses the folder /srv/shop, the network shop-net, the volume files, the volume nas and the volume rows'
    said 'these are empty: S3_BUCKET and STATS_DATABASE_URL'
    unsaid WL18
    has stacks/staging/compose.yaml ./host/srv/shop /srv/fonts:/fonts:ro /etc/localtime:/etc
    if grep -E 'shop-(net|files)|external|nfs' cluster/stacks/staging/compose.yaml; then false; fi
    compose shop-net shop-files
    sed -i 's/{ external: true }/{}/' shop/compose.yaml
    copy other --share-storage
    said 'write to the same storage, `files`'
    said 'write to the same storage, `/srv/shop`'
    said WL189
}

staging_keeps_a_volume_of_another_server() {
    put shop/compose.yaml <<'END'
services: { web: { image: "acme/shop:1", ports: ["80:80"], volumes: ["nas:/nas"] } }
volumes: { nas: { driver_opts: { type: nfs, o: addr=10.0.0.9, device: ":/export" } } }
END
    add shop
    sed -i s/10.0.0.9/10.0.0.8/ shop/compose.yaml
    windlass app add shop --name staging --host staging.example.org
    has stacks/staging/compose.yaml addr=10.0.0.8
}

staging_gets_its_own_database() {
    add acme/shop:1 --port 80 --database -e DB_NAME=shop -e TITLE=shop
    cp -r cluster/stacks/shop shop
    windlass app add shop --name staging --host staging.example.org
    said 'the database shop'
    stack=staging variables 'mysql://staging:${staging_db}@db/staging' 'DB_NAME web staging' 'TITLE web shop'
    has secrets/staging_db.age AGE
    sed -i 's/TITLE: shop/TITLE: $shop_db/' shop/compose.yaml
    refused 'another stack uses the database shop' windlass app add shop --name other --host other.example.org
}

staging_that_returns_finds_its_data() {
    add acme/shop:1 --port 80 --volume files:/files
    unsaid 'finds its data'
    app remove
    add acme/shop:1 --port 80 --volume files:/files
    said 'finds its data in'
}
