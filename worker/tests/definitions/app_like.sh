# shellcheck shell=bash disable=SC2016
# The cases of app.sh for `app add --like`, and for a second `app add` of the same sources.

stage() { : >last && windlass app add --name staging --host staging.example.org "$@"; }
opened() { age -d -i ~/key "cluster/secrets/$1.age"; }
in_staging() { stack=staging variables "$@"; }

# No secret of the copy has one of production's values, and no file of the copy names such a secret.
no_production() {
    local file
    for file in cluster/secrets/staging_*.age; do
        if age -d -i ~/key "$file" | grep -q hunter; then false; fi
    done
    if grep -rE '\$\{?shop_|name: shop_' cluster/stacks/staging; then false; fi
    windlass check
}

with_outside_services() {
    dockerfile shop
    printf 'web: node a.js\nworker: node b.js\n' >shop/Procfile
    cat >settings.env <<'END'
DATABASE_URL=postgres://shop:hunter1@pg.example.net/shop
CELERY_BROKER_URL=redis://:hunter2@cache.example.net/3
STRIPE_KEY=hunter3
SECRET_KEY=hunter4x8c1v9b2
S3_BUCKET=photos
EMAIL_HOST=smtp.example.net
THEME_COLOUR=blue
LINKS=https://shop.example.org/links
SITE_URL=https://shop.example.org
END
    options=(shop --env-file settings.env --database none --health /up --migrate 'node migrate.js')
    add "${options[@]}"
}

has_its_own_services() {
    said 'these are empty: EMAIL_HOST, S3_BUCKET and STRIPE_KEY'
    said 'app env staging EMAIL_HOST=VALUE S3_BUCKET=VALUE --secret STRIPE_KEY'
    in_staging 'postgres://staging:${staging_db}@db/staging' redis://redis:6379/3 https://staging.example.org
    has stacks/staging/compose.yaml postgres:17 redis:7 'node b.js' 'node migrate.js'
    if grep -E 'example\.net|photos|x-stopped' cluster/stacks/staging/compose.yaml; then false; fi
    secret staging_theme_colour blue
    secret staging_links https://staging.example.org/links
    [ ! -e cluster/secrets/staging_stripe_key.age ]
    has sites/staging.yaml 'path: /up'
    no_production
}

copy_has_no_outside_services() {
    with_outside_services
    with_key stage --like shop
    has_its_own_services
}

copy_of_the_same_sources_has_none_either() {
    with_outside_services
    with_key stage "${options[@]}"
    has_its_own_services
}

copy_shares_them_on_request() {
    with_outside_services
    with_key stage "${options[@]}" --share-storage
    secret staging_stripe_key hunter3
}

copy_without_the_key_gets_no_encrypted_value() {
    with_outside_services
    stage --like shop
    said 'cannot decrypt the secrets of shop'
    said '--secret DATABASE_URL'
    no_production
    git -C cluster reset -q --keep HEAD~
    STRIPE_KEY=trial stage "${options[@]}" --secret STRIPE_KEY
    said 'gets an empty one, in DATABASE_URL'
    said 'these may be the same: STRIPE_KEY'
    has stacks/staging/compose.yaml 'x-stopped: true'
    no_production
}

copy_takes_the_options_values() {
    with_outside_services
    STRIPE_KEY=trial with_key stage --like shop --secret STRIPE_KEY -e S3_BUCKET=trial -e DATABASE_URL=postgres://trial.example.net/a
    said 'these are empty: EMAIL_HOST.'
    secret staging_stripe_key trial
    has stacks/staging/compose.yaml trial.example.net 'S3_BUCKET: trial'
    if grep postgres:17 cluster/stacks/staging/compose.yaml; then false; fi
    no_production
}

copy_keeps_a_key_that_is_given_again() {
    with_outside_services
    STRIPE_KEY=hunter3 with_key stage --like shop --secret STRIPE_KEY
    secret staging_stripe_key hunter3
}

copy_has_the_owners_edits() {
    with_tls
    put shop/compose.yaml <<'END'
services:
  web:
    build: { context: ., dockerfile_inline: "FROM node:22\nRUN compress\n" }
    ports: ["3000:3000"]
    env_file: .env
    secrets: [licence]
    volumes: ["files:/data"]
  report:
    image: acme/report:1
    x-schedule: "@daily"
    command: [report, --token, hunter4]
  db:
    image: postgres:17
    environment: { POSTGRES_PASSWORD: "${DB_PASSWORD}" }
    volumes: ["rows:/var/lib/postgresql/data"]
secrets: { licence: { file: licence.txt } }
volumes: { files: { name: shop-files }, rows: {} }
END
    printf '%s\n' DB_PASSWORD=hunter1x7b3n9 DATABASE_URL=postgres://postgres:hunter1x7b3n9@db/postgres \
        ALLOWED_HOSTS=shop.example.org,localhost >shop/.env
    echo hunter5 >shop/licence.txt
    add shop --service web --password
    printf 'timeout: 90\nredirect_from: old.example.org\n' >>cluster/sites/shop.yaml
    printf 'hosts: [api.example.org]\non: { stack: shop }\nport: 9001\ntls: true\n' >cluster/sites/api.yaml
    commit cluster
    with_key stage --like shop
    said 'secret edit staging_licence'
    said 'secret edit staging_report_password'
    has stacks/staging/compose.yaml 'RUN compress' @daily 9002:3000
    has stacks/staging/.env staging.example.org,localhost
    has sites/staging.yaml 'timeout: 90' 'port: 9002' 'users: staging_users'
    has sites/staging-api.yaml api.staging.example.org 'port: 9002' 'users: staging_users'
    if grep -rE 'shop-files|old\.example' cluster/stacks/staging cluster/sites/staging.yaml; then false; fi
    secret staging_database_url "postgres://postgres:$(opened staging_db_password)@db/postgres"
    no_production
}

copy_gets_its_own_databases_in_the_cluster() {
    add acme/shop:1 --port 80 --database --generate SECRET_KEY:64 --follow
    echo 'password: shop_db' >cluster/databases/shop-cache.yaml
    commit cluster
    app env 'CACHE_URL=mysql://shop-cache:${shop_db}@db/shop-cache'
    stage --like shop
    said 'follows nothing'
    unsaid 'these are empty'
    in_staging 'mysql://staging:${staging_db}@db/staging' 'mysql://staging-cache:${staging_db}@db/staging-cache'
    has databases/staging-cache.yaml staging_db
    [ "$(opened staging_secret_key_64 | tr -d '\n' | wc -c)" = 64 ]
    if grep x-follow cluster/stacks/staging/compose.yaml; then false; fi
    no_production
}

copy_is_refused() {
    add acme/shop:1 --port 80
    refused 'no application other' stage --like other
    refused 'cannot be used with' stage --like shop --port 81
    refused --host windlass app add --like shop --name staging
    refused 'already exists' windlass app add --like shop --name shop --host a.example.org
    refused 'needs HTTPS' stage --like shop --password
    refused shop.example.org windlass app add --like shop --name staging --host shop.example.org
}
