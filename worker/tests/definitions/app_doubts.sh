# shellcheck shell=bash disable=SC2016
# The cases of app.sh in which a plausible guess would leave an application wrong without a word.

unwarned() { unsaid warning; }
gets() { service "$1" | grep -E -- "$2" >/dev/null; }
# The lines of a Dockerfile, between its start and its command.
image() { printf '%s\n' 'FROM node:22' 'WORKDIR /app' "$@" 'EXPOSE 3000' 'CMD ["serve"]' | put shop/Dockerfile; }

doubt_nothing_of_a_plain_application() {
    image 'COPY . .'
    touch shop/index.html
    add shop
    said 'database none found set with --database'
    said 'migration none found set with --migrate'
    said '/ answers, or redirects default; set with --health'
    said 'kept folders none found set with --volume'
    said 'windlass app set shop'
    unwarned
    again
    add wiki:1 --name shop --port 80 --no-guess --volume pages:/pages
    said 'database none found'
    said 'migration none found'
    said 'kept folder /pages --volume'
    again
    mv shop/index.html shop/api.go
    add shop
    said 'No page at / was found'
}

doubt_keys_that_git_tracks() {
    local hex=0123456789abcdef
    printf '%s\n' STORE_ENCRYPTION_KEY=$hex$hex$hex$hex RUNNER_TOKEN=openSesame MAPS_API_KEY=k3Jd9sLq02mZx7 GALLERY_PASSWORD=blue | put shop/.env
    put shop/compose.yaml <<'END'
services:
  web: { image: "a:1", ports: ["80:80"], env_file: .env, environment: ["RUNNER_TOKEN=${RUNNER_TOKEN}", SESSION_SECRET=tangerine] }
  runner: { image: "b:1", environment: ["RUNNER_TOKEN=${RUNNER_TOKEN}"] }
END
    add shop
    secret shop_session_secret tangerine
    unwarned
    again
    commit shop
    add shop
    secret_length shop_store_encryption_key_64 64
    secret_length shop_session_secret_64 64
    secret_length shop_runner_token 32
    said 'files knows GALLERY_PASSWORD and MAPS_API_KEY'
    said 'If your data needs that value'
    git -C cluster rev-parse HEAD:secrets >before
    sed -i 's/tangerine/lime/; s/b:1/b:2/' shop/compose.yaml
    commit shop
    windlass app sync shop "$PWD/shop" --yes
    compose b:2 '${shop_session_secret_64}'
    windlass app remove shop
    add shop
    said 'the existing secret shop_runner_token'
    git -C cluster diff --quiet "$(cat before)" HEAD:secrets -- 'shop_runner*' 'shop_se*' 'shop_st*'
}

doubt_no_key_that_an_application_had_before() {
    echo 'services: { web: { image: "a:1", ports: ["80:80"], environment: [SECRET_KEY=tangerine] } }' | put shop/compose.yaml
    commit shop
    SECRET_KEY=hunter add shop --secret SECRET_KEY
    windlass app remove shop
    add shop
    compose 'SECRET_KEY=${shop_secret_key}'
    secret shop_secret_key hunter
}

doubt_which_key_the_data_needs() {
    echo 'services: { web: { image: "a:1", ports: ["80:80"], environment: [SECRET_KEY=tangerine, ENCRYPTION_KEY=YWJjZA==] } }' | put shop/compose.yaml
    commit shop
    add shop
    said 'If your data needs that value'
    said 'files knows ENCRYPTION_KEY'
    SECRET_KEY=hunter windlass app env shop --secret SECRET_KEY
    windlass app remove shop
    add shop
    compose 'SECRET_KEY=${shop_secret_key}'
    said 'there is also shop_secret_key_64'
}

doubt_what_the_application_lacks() {
    image 'COPY . .'
    echo 'mustGetenv("SHARED_SECRET")' | put shop/cmd/shop/main.go
    touch shop/config.example.toml
    echo 1 | put shop/migrations/1.sql
    add shop -e SESSION_COOKIE_SECURE=True
    said 'no default for SHARED_SECRET'
    said 'neither a database nor a volume'
    said 'SESSION_COOKIE_SECURE, which needs HTTPS'
    again
    echo 'services: { web: { build: ., volumes: ["./local:/app/config"] } }' >shop/compose.yaml
    add shop
    said 'a file like config.example.toml'
}

doubt_keys_within_the_image() {
    image 'COPY . .' 'ENV JWT_SECRET=tangerine'
    printf 'HASH_SALT=pepper\nBOT_TOKEN=k3Jd9sLq02mZx7\n' >shop/.env
    commit shop
    add shop
    compose '${shop_jwt_secret_64}' '${shop_hash_salt_64}'
    said 'files knows BOT_TOKEN'
}

doubt_addresses() {
    put shop/compose.yaml <<'END'
services:
  web: { image: "a:1", ports: ["80:80"], env_file: .env }
  rows: { image: "postgres:17", environment: [POSTGRES_HOST_AUTH_METHOD=trust], volumes: ["rows:/var/lib/postgresql/data"] }
  search: { image: "b:1", container_name: finder }
volumes: { rows: }
END
    printf '%s\n' 'APP_URL=<address>' HOME_DOMAIN=wiki.test PGHOST=/tmp SMTP_HOST=mailpit S3_URL=https://s3.example.com \
        SEARCH_URL=http://finder:1 MAPS_URL=https://tile.openstreetmap.org FRONTEND_URL=https://demo.wiki.net REDIS_URL=redis://localhost >shop/env.example
    add shop
    has stacks/shop/.env APP_URL=http://shop.example.org HOME_DOMAIN=shop.example.org PGHOST=rows
    said 'cannot reach in REDIS_URL, S3_URL and SMTP_HOST.'
    said "than the site's is in FRONTEND_URL."
    said '--redis'
    said 'the service rows, in PGHOST'
}

doubt_addresses_that_are_not_the_server_s() {
    put shop/compose.yaml <<'END'
services:
  web: { image: "a:1", ports: ["81:81"], env_file: .env, environment: [SERVER_NAME=localhost, "DB_URL=postgres://rows/a"] }
  front: { image: "nginx:1", ports: ["80:80"], depends_on: [web] }
  helper: { image: "b:1" }
  rows: { image: "postgres:17", env_file: .env, volumes: ["rows:/var/lib/postgresql/data"] }
volumes: { rows: }
END
    printf '%s\n' DB_URL=postgres://a:secret@localhost/a REPORTS=postgres://a:password@rows/b >shop/.env.example
    add shop --service web --port 80
    compose 9001:80
    secret shop_reports postgres://a:password@rows/b
    said 'knows the password in REPORTS.'
    said 'windlass app env shop --service web SERVER_NAME=VALUE'
    windlass app env shop --service web SERVER_NAME=shop.example.org
    again
    again
    sed -i 's/image: "a:1"/build: ./' shop/compose.yaml
    image
    add shop
    said '80 of front'
    again
    add shop --service front
    said 'application web (built)'
}

doubt_plain_http_behind_https() {
    echo 'services: { web: { image: "a:1", ports: ["80:80"], environment: [PROTOCOL=http, S3_SCHEME=http] } }' | put shop/compose.yaml
    add shop
    unwarned
    again
    cat >>cluster/cluster.yaml <<'END'
acme: { authorities: [{ name: local, directory: "https://localhost/directory" }] }
components: { haproxy: { vars: { acme_server: "127.0.0.1:8402" } } }
END
    commit cluster
    add shop
    said 'plain HTTP is set in PROTOCOL.'
}

doubt_a_dockerfile_without_a_command() {
    printf 'FROM debian:13\nCOPY . /src\n' | put shop/Dockerfile
    refused 'Dockerfile does not tell on which port' add shop
    add shop --port 80
    said 'has no CMD or ENTRYPOINT'
    again
    printf 'FROM debian:13\nCMD ["make"]\n' | put shop/packaging/deb/Dockerfile
    printf 'FROM debian:13\nEXPOSE 81\nCMD ["serve"]\n' | put shop/packaging/server/Dockerfile
    add shop
    compose 9001:81
}

doubt_a_database_that_no_variable_names() {
    image 'COPY . .'
    echo '{}' >shop/package.json
    echo 'connect(process.env.DATABASE_URL)' >shop/server.js
    put shop/compose.yaml <<'END'
services:
  web: { build: . }
  rows: { image: "postgres:17", environment: [POSTGRES_USER=me, "POSTGRES_PASSWORD=${PASSWORD}"], volumes: ["rows:/var/lib/postgresql/data"] }
volumes: { rows: }
END
    add shop
    gets web '"DATABASE_URL":"postgresql://me:[^@]*shop_password[^@]*@rows/me"'
    compose 'depends_on: { rows'
    again
    sed -i 's/${PASSWORD}/hunter/' shop/compose.yaml
    add shop
    gets web 'postgresql://me:[^@]*shop_postgres_password[^@]*@rows/me'
    again
    echo 'connect(process.env.STORE)' >shop/server.js
    add shop
    said 'Nothing tells web how to reach rows'
}

doubt_tables_that_nothing_creates() {
    image 'COPY . .'
    printf 'sqlalchemy\nasyncpg\n' >shop/requirements.txt
    printf 'class Settings(BaseSettings):\n    database_url: str\n    maps_token: str\n' | put shop/app/core/config.py
    echo 'CREATE TABLE a ();' | put shop/db/migrations/1.sql
    add shop
    compose postgresql+asyncpg://
    said 'nothing was found that runs db/migrations/'
    said 'no default for MAPS_TOKEN'
    said 'light choice is a container: add the application again with `--database postgres`'
    again
    touch shop/alembic.ini
    add shop --database postgres
    compose 'alembic upgrade head'
    unsaid 'light choice'
    again
    sed -i 's/^CMD.*/CMD alembic upgrade head; serve/' shop/Dockerfile
    add shop
    lacks migrate
    said "migration the application's own"
}

doubt_volumes_over_code() {
    image 'COPY . .' 'COPY --from=pages /out /srv/pages'
    echo 1 | put shop/public/app.js
    echo 1 | put shop/uploads/.keep
    echo 'services: { web: { build: ., volumes: ["a:/app/public", "b:/srv", "c:/app/uploads", "d:/var/lib/shop"] } }' >shop/compose.yaml
    echo 'volumes: { a: {}, b: {}, c: {}, d: {} }' >>shop/compose.yaml
    add shop
    said 'volume at /app/public keeps the first'
    said 'volume at /srv keeps the first'
    unsaid 'volume at /app/uploads'
    unsaid 'volume at /var/lib/shop'
}

doubt_volumes_that_the_user_cannot_write() {
    image 'RUN mkdir /data' 'USER node'
    add shop --volume data:/data
    compose ./volumes/data:/data
    again
    image 'RUN mkdir /data && chown node /data' 'USER node'
    add shop --volume data:/data
    compose '"data:/data"'
}

doubt_sqlite_files() {
    image 'COPY . .'
    echo '{ "dependencies": { "sqlite3": "5" } }' >shop/package.json
    add shop
    said 'package.json tells of an SQLite database'
    again
    add shop --volume data:/app/state
    unsaid 'an SQLite database'
    again
    echo "new Database('./var/db/notes.db')" >shop/db.js
    add shop
    compose var-db:/app/var/db
    unsaid 'an SQLite database'
    again
    add wiki:1 --name shop --port 80 -e STORE=sqlite:////srv/wiki/pages.db
    compose :/srv/wiki
}

doubt_links_that_leave_a_clone() {
    image 'COPY . .'
    echo '{}' >shop/package.json
    echo 'listen(4321); a = process.env.HUNTER_NAME' >private.js
    ln -s "$PWD/private.js" shop/server.js
    echo server.js >shop/.dockerignore
    sed -i /EXPOSE/d shop/Dockerfile
    commit shop
    add "file://$PWD/shop"
    compose 9001:3000
    unsaid HUNTER
    again
    mv shop/Dockerfile private.Dockerfile
    ln -s "$PWD/private.Dockerfile" shop/Dockerfile
    commit shop
    refused 'nothing tells how to start' add "file://$PWD/shop"
    echo 'services: { web: { build: ., ports: ["80:80"] } }' >shop/compose.yaml
    commit shop
    refused 'leads out of the repository' add "file://$PWD/shop"
}

doubt_secrets_that_other_images_share() {
    echo 'MAPS_API_KEY=k3Jd9sLq02mZx7' | put shop/maps.env
    put shop/compose.yaml <<'END'
services:
  web: { image: "a:1", ports: ["80:80"], env_file: maps.env, environment: [GALLERY_PASSWORD=blue, QUEUE_PASSWORD=green] }
  gallery: { image: "b:1", env_file: maps.env, environment: { GALLERY_PASSWORD: blue } }
  runner: { image: "c:1", environment: [RUNNER_PASSWORD=green, MAPS_API_KEY=k3Jd9sLq02mZx7] }
END
    commit shop
    add shop
    local advice=(--generate GALLERY_PASSWORD --secret MAPS_API_KEY --generate QUEUE_PASSWORD --generate RUNNER_PASSWORD) name
    said "again with \`${advice[*]}\`"
    again
    MAPS_API_KEY=hunter add shop "${advice[@]}"
    unwarned
    secret_length shop_gallery_password 32
    secret shop_maps_api_key hunter
    compose 'GALLERY_PASSWORD: "${shop_gallery_password}"' 'RUNNER_PASSWORD=${shop_queue_password}' 'MAPS_API_KEY=${shop_maps_api_key}'
    has stacks/shop/maps.env 'MAPS_API_KEY=${shop_maps_api_key}'
    for name in cluster/secrets/*_2.age; do [ ! -e "$name" ]; done
}

doubt_no_private_key_of_another_image() {
    put shop/compose.yaml <<'END'
services:
  web: { image: "a:1", ports: ["80:80"], environment: [SECRET_KEY=hunter1] }
  gallery: { image: "b:1", environment: [SECRET_KEY=hunter2] }
END
    SECRET_KEY=hunter3 add shop --secret SECRET_KEY
    secret shop_secret_key hunter3
    secret shop_secret_key_2 hunter2
}

doubt_empty_keys_of_the_image() {
    image 'COPY . .' "ENV PASSWORD_SALT ''" 'ENV SECRET_KEY="" DB_PASSWORD="" SMTP_PASSWORD=""'
    add shop
    compose 'SECRET_KEY: "${shop_secret_key_64}"'
    said 'empty value for PASSWORD_SALT. Run `windlass app env shop --secret PASSWORD_SALT`'
    again
    add shop --generate PASSWORD_SALT
    unsaid 'empty value'
}

doubt_a_key_from_an_empty_variable() {
    echo 'services: { web: { image: "a:1", ports: ["80:80"], environment: [SECRET_KEY_BASE=$YOUR_KEY] } }' | put shop/compose.yaml
    add shop -e YOUR_KEY=
    said 'empty value for SECRET_KEY_BASE. Run `windlass app env shop --secret SECRET_KEY_BASE`'
    SECRET_KEY_BASE=hunter windlass app env shop --secret SECRET_KEY_BASE
    compose '${shop_secret_key_base}'
}

doubt_several_variables_with_one_command() {
    image 'COPY . .' "ENV HASH_SALT ''"
    echo 'services: { web: { build: ., environment: [SMTP_DEBUG=true, SMTP_HOST=mailpit, S3_URL=https://s3.example.com] } }' >shop/compose.yaml
    add shop
    said '`windlass app env shop S3_URL=VALUE SMTP_DEBUG=false SMTP_HOST=VALUE --secret HASH_SALT`'
    HASH_SALT=hunter windlass app env shop SMTP_DEBUG=false S3_URL=https://s3.shop.net SMTP_HOST=mail.shop.net --secret HASH_SALT
    compose 'DEBUG' mail.shop.net '${shop_hash_salt}'
    lacks mailpit
}

doubt_keys_that_a_later_compose_file_brings() {
    shop_with 'init: true'
    add shop
    shop_with 'init: false'
    windlass app sync shop "$PWD/shop" --yes
    unwarned
    printf 'BOT_TOKEN=k3Jd9sLq02mZx7\nGREETING=hello\n' >shop/bot.env
    echo 'MAIL_PASSWORD=hunter' >shop/private.env
    echo private.env >shop/.gitignore
    shop_with 'env_file: [bot.env, private.env], environment: [SESSION_SECRET=tangerine]'
    windlass app sync shop "$PWD/shop" --yes
    said 'knows the value of shop_bot_token and shop_session_secret.'
    said 'windlass secret edit shop_bot_token'
    VISUAL='echo hunter2 >' windlass --age-identity ~/key secret edit shop_bot_token
    secret shop_bot_token hunter2
    commit cluster
}
