# shellcheck shell=bash disable=SC2016,SC2154
# The cases of app.sh for applications from Heroku, Dokku and Fly, and for those without a Dockerfile.

framework() { cp -r "$root/tests/lab/frameworks/$1" shop && commit shop; }
again() { git -C cluster reset -q --keep HEAD~ && : >last; }
unsaid() { ! said "$1"; }

platform_runs_each_process_of_a_procfile() {
    dockerfile shop
    echo '{ "dependencies": { "pg": "8", "bullmq": "5" } }' >shop/package.json
    echo 'process.env.DATABASE_URL' >shop/server.js
    printf '\xef\xbb\xbf%s\r\n' '# Processes' >shop/Procfile
    printf '%s\r\n' 'web: bin/start-pgbouncer node server.js --port $PORT' 'Mail_Worker: QUEUE=* node mail.js' 'release: node tables.js' \
        'console: node' 'heroku ps:scale web=1' >>shop/Procfile
    printf 'services:\n- { type: cron, name: invoices }\n' >shop/render.yaml
    echo 'services: { web: { build: ., ports: [3000], volumes: [".:/app"] } }' >shop/compose.yaml
    commit shop
    add shop --stop-workers
    compose '"exec node server.js --port $$PORT"' 'mail-worker:' 'exec env QUEUE=* node mail.js' 'node tables.js' \
        'PORT: "3000"' 'REDIS_URL: "redis://redis' x-database 'NODE_ENV: production'
    [ "$(grep -c x-stopped cluster/stacks/shop/compose.yaml)" = 1 ]
    said 'windlass app start shop`: mail-worker.'
    said 'Not taken over from Procfile: console'
    said 'Not taken over from Procfile: bin/start-pgbouncer'
    said 'Not taken over from Procfile: line 6'
    said 'render.yaml is for another platform, and is not read. These will not run: invoices'
    said 'Not used, unless --file names one: compose.yaml'
    again
    add shop --file compose.yaml
    said 'What Procfile declares is not taken over'
    said 'probably for development'
}

platform_reads_fly_toml() {
    printf 'FROM ruby:3.4 AS app\nARG FLAVOUR\nCOPY . .\nEXPOSE 80\nFROM app AS test\n' | put shop/docker/Fly.Dockerfile
    echo 'old: bin/old' >shop/Procfile
    put shop/fly.toml <<'END'
primary_region = "ams"
build = { dockerfile = "docker/Fly.Dockerfile", build-target = "app", args = { FLAVOUR = "mint" } }
deploy.release_command = "bin/rails db:prepare"
env = { PHX_HOST = "shop.fly.dev", PORT = 3, PRICE = "$5", DATABASE_URL = "sqlite3:///data/shop.sqlite3" }
processes = { jobs = "bin/jobs", site = "bin/server" }
mounts = { source = "shop_data", destination = "/data" }
statics = [{ guest_path = "/app/public", url_prefix = "/" }]
[[services]]
internal_port = 2525
ports = [{ port = 25 }]
[[services]]
internal_port = 3000
processes = ["site"]
ports = [{ port = 443 }]
http_checks = [{ path = "up" }]
END
    echo 'User.create!' | put shop/db/seeds.rb
    commit shop
    add shop
    compose 'dockerfile: docker/Fly.Dockerfile' 'target: app' 'FLAVOUR: mint' 'PHX_HOST: shop.example.org' 'PORT: "3"' '"$$5"' \
        9001:3000 'command: bin/server' 'command: bin/jobs' shop-data:/data
    lacks bin/old
    has sites/shop.yaml 'path: /up'
    for text in 'Procfile: old' 'fly.toml: 2525' 'fly.toml: /app/public' primary_region 'db:prepare with db/seeds.rb'; do said "$text"; done
    again
    sed -i 's/= 3000/= "http"/' shop/fly.toml
    refused 'fly.toml:12: `internal_port` must be' add shop
    echo 'token = hunter' >>shop/fly.toml
    refused 'fly.toml:16: this is no valid TOML' add shop
}

platform_reads_app_json() {
    framework laravel
    put shop/app.json <<'END'
{
  "addons": ["jawsdb:kitefin", { "plan": "heroku-redis:mini", "as": "CACHE" }, "sendgrid", "scheduler"],
  "env": { "TOKEN_SALT": { "generator": "secret" }, "MAP_KEY": {}, "THEME": { "required": false }, "TITLE": { "value": "Shop" } },
  "scripts": { "postdeploy": "php artisan db:seed" },
  "formation": { "worker": { "quantity": "3" } },
  "healthchecks": { "web": [{ "type": "startup", "path": "/ready" }] },
  "cron": [{ "command": "php artisan tidy", "schedule": "0 3 * * *" }]
}
END
    commit shop
    add shop
    compose 'JAWSDB_URL: "mysql://shop:' 'CACHE_URL: "redis://redis' 'TOKEN_SALT: "${shop_token_salt' 'TITLE: Shop' \
        'x-schedule: "0 3 * * *"' 'command: apache2-foreground' 'DocumentRoot /app/public' 'artisan migrate --force'
    lacks db:seed
    has sites/shop.yaml 'path: /ready'
    for text in 'app.json: sendgrid' 'app.json: scheduler' 'app.json: scripts.postdeploy' '3 of worker' '--secret MAP_KEY'; do said "$text"; done
    again
    sed -i 's/0 3 \* \* \*/nightly/' shop/app.json
    refused 'app.json:7: `schedule` must be' add shop
}

platform_takes_exported_variables() {
    framework django
    put heroku.env <<'END'
ALLOWED_HOSTS='shop-1a.herokuapp.com,localhost'
CELERY_BROKER_URL='rediss://:hunter@ec2-192-0-2-2.compute-1.amazonaws.com:6380/2'
DATABASE_URL='postgres://u:hunter@ec2-192-0-2-1.compute-1.amazonaws.com:5432/d1'
HEROKU_POSTGRESQL_RED_URL='postgres://u:hunter@ec2-192-0-2-1.compute-1.amazonaws.com:5432/d1'
DB_HOST=ec2-192-0-2-1.compute-1.amazonaws.com
DB_PASSWORD=hunter
HEROKU_SLUG_COMMIT=abc
MAIL_PASSWORD='hunter\\$2'
PORT=5000
SECRET_KEY="hunter's\n\$x\!"
END
    add shop --env-file heroku.env
    secret shop_mail_password 'hunter\$2'
    secret shop_secret_key $'hunter\'s\n$x!'
    compose 'shop.example.org,localhost' 'CELERY_BROKER_URL: "redis://redis:6379/2"' 'DATABASE_URL: "postgresql://shop:' 'PORT: "8000"'
    lacks HEROKU
    lacks DB_
    again
    echo '{ "DATABASE_URL": "postgres://u:hunter@db.example.net/shop", "DOKKU_PROXY_PORT": "80" }' >dokku.json
    add shop --env-file dokku.json
    secret shop_database_url postgres://u:hunter@db.example.net/shop
    lacks x-database
    lacks DOKKU
    again
    printf '=== shop Config Vars\nSECRET_KEY: hunter\n' >table.env
    refused 'table.env:1: this table' add shop --env-file table.env
    : >failed.env
    refused 'failed.env is empty' add shop --env-file failed.env
}

platform_syncs_changed_declarations() {
    framework django
    echo 'clock: python clock.py' >>shop/Procfile
    commit shop
    add shop
    sed -i 's/^      USER app/      RUN echo mine\n&/; s/--concurrency 1/--concurrency 8/' cluster/stacks/shop/compose.yaml
    commit cluster
    echo two >shop/page
    commit shop
    release shop
    unsaid 'app sync'
    second=$(git -C cluster rev-parse HEAD)
    sed -i '/^clock/d; s/notes.wsgi/& --threads 4/; s/--noinput/--no-input/; s/--concurrency 1/--concurrency 2/' shop/Procfile
    echo 'mail: python mail.py' >>shop/Procfile
    echo 3.12 >shop/.python-version
    echo '{ "env": { "TITLE": "Shop" }, "addons": ["sendgrid"], "healthchecks": { "web": [{ "path": "/key" }] } }' >shop/app.json
    commit shop
    release main
    said 'windlass app sync shop main'
    windlass app sync shop main --yes
    compose 'FROM python:3.12' 'RUN echo mine' '--threads 4' 'migrate --no-input' 'python mail.py' 'TITLE: Shop' '--concurrency 8'
    lacks clock
    [ "$(grep -c 'FROM python' cluster/stacks/shop/compose.yaml)" = 1 ]
    for text in 'services.worker.command has changed in both' 'app.json: sendgrid' 'windlass app set shop --health /key'; do said "$text"; done
    windlass app set shop --health /key
    windlass app env shop COLOUR=blue
    windlass app rollback shop --to "$second"
    [ "$(grep -c 'FROM python' cluster/stacks/shop/compose.yaml)" = 1 ]
    : >last
    release main
    unsaid 'app sync'
}

platform_keeps_new_workers_stopped_and_builds_with_public_variables() {
    framework django
    add shop --stop-workers --env GATSBY_TITLE=Shop
    compose 'ARG GATSBY_TITLE'
    echo 'mail: python mail.py' >>shop/Procfile
    echo '{ "env": { "SALT": { "generator": "secret" } } }' >shop/app.json
    commit shop
    windlass app sync shop main --yes
    [ "$(grep -c x-stopped cluster/stacks/shop/compose.yaml)" = 2 ]
    said 'windlass app env shop --secret SALT'
    SALT=pepper windlass app env shop --secret SALT
}

platform_is_followed_without_a_dockerfile() {
    framework django
    add "file://$PWD/shop" --follow
    publish_cluster
    start_worker one
    edit_application shop
    eventually releases 1
    git -C cluster log -1 --format=%b | grep -F "$(sed -n 's/.*compose_blob: "\?\(\w*\).*/\1/p' cluster/stacks/shop/compose.yaml)"
    echo 'mail: python mail.py' >>shop/Procfile
    commit shop
    eventually releases 2
    lacks mail.py
    eventually alerts 'waits for `windlass app sync`'
}

platform_guesses_do_no_harm() {
    framework rails
    rm shop/Procfile
    printf 'FROM ruby:3.4\nCOPY . .\nEXPOSE 3000\nCMD ["puma"]\n' >shop/Dockerfile
    echo 'services: { web: { build: ., command: bin/dev, ports: [3000] } }' >shop/compose.yaml
    echo 'plugin :solid_queue if ENV["SOLID_QUEUE_IN_PUMA"]' >shop/config/puma.rb
    commit shop
    add shop
    compose 'RAILS_ENV: production' 'bin/rails db:migrate'
    lacks SOLID_QUEUE
    lacks bin/dev
    said 'Gemfile has sidekiq, but no process is declared'
    again
    rm -rf shop
    framework express
    sed -i 's/"migrate":/"premigrate": "npm run clear", "clear": "sequelize db:drop", &/' shop/package.json
    commit shop
    add shop
    lacks 'npm run migrate'
    said 'sequelize db:drop) was not chosen'
    again
    git -C shop checkout -q HEAD~ package.json
    echo 'database.query("DROP TABLE notes")' >>shop/migrate.js
    commit shop
    add shop
    said '(node migrate.js) was not chosen'
}

platform_without_a_template_is_refused() {
    echo '{ "scripts": { "start": "x" } }' | put shop/package.json
    touch shop/mix.exs
    refused 'no Dockerfile for Elixir' add shop
    rm shop/mix.exs
    echo 'nightly; id' >shop/.nvmrc
    refused '.nvmrc asks for the version' add shop
    rm shop/{.nvmrc,package.json}
    echo requests >shop/requirements.txt
    refused 'commit a Procfile with the line `web: COMMAND`' add shop
    mv shop/{requirements,notes}.txt
    refused 'only for Python, Node.js, Ruby, PHP, Go and static sites' add shop
    echo page | put shop/public/index.html
    touch shop/Main.hs
    refused 'Main.hs shows that this is more than a static site' add shop
}

platform_reads_no_file_outside_the_repository() {
    framework express
    echo 'token: hunter' >private
    ln -s "$PWD/private" shop/Procfile
    commit shop
    refused 'Procfile leads out of the repository' add shop
    echo 'worker: node mail.js' | put shop/deploy/Procfile
    ln -sf deploy/Procfile shop/Procfile
    echo hunter >private
    ln -s "$PWD/private" shop/.nvmrc
    commit shop
    add shop
    compose 'node mail.js'
}

platform_names_what_its_files_leave_open() {
    framework django
    printf '%s\n' 'upgrade: python tables.py' 'moves: celery -A notes worker -Q migrate' \
        'prices: API_TOKEN=a81b2c93d4e5 python price-watch.py' >>shop/Procfile
    echo 'CACHE = os.environ.get("REDISCLOUD_URL")' >>shop/notes/settings.py
    echo punkt >shop/nltk.txt
    echo '{ "env": { "LOAD_SAMPLES": "true", "TITLE": "Review" } }' >shop/app.json
    commit shop
    add shop
    compose '-Q migrate' 'API_TOKEN=${shop_prices_password} python price-watch.py' LOAD_SAMPLES
    lacks tables.py
    for text in 'process prices will always run' 'reads REDISCLOUD_URL' 'uses nltk.txt'; do said "$text"; done
    unsaid 'process moves will'
    again
    echo '{ "TITLE": "Shop", "DOKKU_PROXY_PORT": "80" }' >dokku.json
    add shop --env-file dokku.json
    compose 'TITLE: Shop'
    lacks LOAD_SAMPLES
    said 'app.json: LOAD_SAMPLES. The exported'
    again
    rm -rf shop
    framework go
    echo 'web: go run main.go' >shop/Procfile
    commit shop
    add shop
    said 'A process runs go, which'
    again
    rm -rf shop
    framework static
    touch shop/app.py
    commit shop
    refused 'app.py shows that this is more than a static site' add shop
}

platform_sync_keeps_the_owners_services() {
    framework django
    echo 'clock: python clock.py' >>shop/Procfile
    commit shop
    add shop
    sed -i 's/python clock.py/python mine.py/; s/^services:/&\n  search:\n    image: "search:1"/' cluster/stacks/shop/compose.yaml
    commit cluster
    sed -i 's/^clock:.*/search: python other.py/' shop/Procfile
    commit shop
    windlass app sync shop main --yes
    compose 'python mine.py'
    lacks other.py
    said services.search
}
