# shellcheck shell=bash disable=SC2016,SC2154
# The cases of app.sh in which an application would lose its data, or give away data or secrets.

stored() { diff <(git -C cluster ls-tree -r --name-only "$(trees | head -1)" | sort) <(printf '%s\n' "$@" | sort); }
# Runs the commands of the last refusal. `windlass` among them is run with the arguments that it was typed with.
correct() {
    local commands
    commands=$(sed -n 's/^  \(sed -i .*\)/\1/p; s/^  windlass -C cluster /windlass /p' last)
    [ -n "$commands" ]
    : >last
    eval "$commands"
}
# leftovers FOLDER: what an owner's commands leave there.
leftovers() {
    echo "INSERT INTO customers VALUES ('hunter');" >"$1/customers.sql"
    printf 'SQLite format 3\0hunter' >"$1/db.sqlite3"
    echo '{ "TITLE": "Shop", "MAIL_PASSWORD": "hunter" }' | iconv -t UTF-16 >"$1/vars.json"
}

withheld_untracked_files() {
    dockerfile theme
    commit theme
    dockerfile shop/site
    echo old | tee shop/site/page >shop/site/retired
    commit shop
    git -C shop submodule -q add ../theme site/theme
    commit shop
    leftovers shop/site
    echo hunter | tee shop/site/theme/draft >shop/site/notes.txt
    add shop/site --name shop
    said 'pinned to the commit'
    said 'does not track them: site/customers.sql, site/db.sqlite3, site/notes.txt and site/vars.json'
    said "does not track them: draft. To release one, run \`git -C $(pwd -P)/shop/site/theme add -f FILE\`"
    stored site/{Dockerfile,page,retired,theme/Dockerfile}

    echo new | tee shop/site/page >shop/site/added
    git -C shop rm -q --cached site/retired
    echo hunter >shop/site/retired
    git -C shop submodule -q add ../theme site/second
    obey 'site/vars.json. To release one' 's|FILE|site/added|; s|^git |command git |'
    release ./shop/site
    stored site/{Dockerfile,page,added,theme/Dockerfile,second/Dockerfile}
    [ "$(git -C cluster show "$(trees):site/page")" = new ]
}

withheld_from_a_copy_of_a_checkout() {
    echo '<p>' | put shop/index.html
    commit shop
    leftovers shop
    echo '<p>New' >shop/index.html
    ln -s customers.sql shop/link
    git -C shop add link
    add shop
    said 'does not track them: customers.sql, db.sqlite3 and vars.json'
    files compose.yaml app/index.html
    again
    dockerfile shop
    echo 'COPY start /' >>shop/Dockerfile
    touch shop/start
    refused 'copies start, which Git ignores or does not track' add shop
    obey 'does not track' 's|^git |command git |'
    add shop
    files compose.yaml app/{Dockerfile,index.html,start}
}

withheld_from_a_folder_outside_of_git() {
    dockerfile shop
    leftovers shop
    truncate -s 5M shop/customers.sql
    echo 'CREATE TABLE a ();' >shop/schema.sql
    echo hunter | put shop/pg/base/1
    echo 17 >shop/pg/PG_VERSION
    echo Paris >shop/cities.db
    add shop
    said 'may hold credentials: vars.json'
    said 'may hold data: cities.db, customers.sql, db.sqlite3, pg/PG_VERSION and pg/base/1'
    files compose.yaml app/{Dockerfile,schema.sql}
    obey 'may hold data' 's/FILE/cities.db/'
    release ./shop
    files compose.yaml app/{Dockerfile,schema.sql,cities.db}
}

withheld_virtualenv_without_a_process_for_each_file() {
    dockerfile shop
    mkdir -p shop/.env/lib
    touch shop/.env/lib/module{1..300}.py
    GIT_TRACE=$PWD/trace add shop
    files compose.yaml app/Dockerfile
    [ "$(grep -c 'built-in: git' trace)" -lt 300 ]
}

withheld_marked_file_in_a_folder() {
    dockerfile shop
    for name in a b; do echo API_TOKEN=sample | put shop/tests/$name/.env; done
    add shop
    obey 'To release a harmless file' 's|FILE|tests/a/.env|'
    release ./shop
    files compose.yaml app/{Dockerfile,tests/a/.env}
}

withheld_mounted_files() {
    echo 'services: { web: { image: "a:1", build: ., ports: ["80:80"], volumes: ["./conf:/conf:ro", "./seed.sql:/seed.sql"] } }' | put shop/compose.yaml
    dockerfile shop
    echo a=1 | put shop/conf/app.ini
    commit shop
    leftovers shop/conf
    echo 'CREATE TABLE a ();' >shop/seed.sql
    refused 'Git does not track shop/seed.sql' add shop
    obey 'nor credentials' 's|^git |command git |'
    git -C shop commit -qm Seed
    add shop
    files compose.yaml conf/app.ini seed.sql
    git -C shop rm -q --cached seed.sql
    echo hunter >shop/seed.sql
    release ./shop
    has stacks/shop/seed.sql CREATE
    git -C cluster reset -q --keep "$(git -C cluster rev-list --max-parents=0 HEAD)"
    rm -rf shop/.git
    printf '%s\n' '-- MySQL dump' "INSERT INTO a VALUES ('hunter');" >shop/seed.sql
    echo seed.sql >shop/.dockerignore
    refused 'mounts seed.sql, which may hold data' add shop
}

withheld_committed_credentials() {
    dockerfile shop
    echo TITLE=Shop >shop/.env.production
    commit shop
    add shop
    new_remote origin
    echo API_TOKEN=hunter >shop/.env
    printf -- '-----BEGIN %s KEY-----\n%s\n' PRIVATE hunter >shop/live.key
    printf -- '-----BEGIN %s KEY-----\n%s\n' PRIVATE sample >shop/sample.key
    echo '{ "MAIL_PASSWORD": "hunter" }' >shop/vars.json
    commit shop
    git -C cluster push -qu origin main
    release ./shop --push
    said 'may hold credentials: .env, live.key, sample.key and vars.json'
    stored Dockerfile .env.production
    echo 'COPY sample.key /' >>shop/Dockerfile
    commit shop
    refused 'the Dockerfile copies sample.key, which may hold credentials' release ./shop
    obey 'may have it unencrypted'
    commit shop
    release main --push
    stored Dockerfile .env.production .gitattributes sample.key
}

withheld_all_but_the_file_that_a_correction_names() {
    dockerfile shop
    printf '* text=auto' >shop/.gitattributes
    printf -- '-----BEGIN %s KEY-----\n%s\n' PRIVATE hunter >shop/live.key
    commit shop
    add shop
    echo 'COPY .env /' >>shop/Dockerfile
    commit shop
    echo API_TOKEN=sample >shop/.env
    refused 'the Dockerfile copies .env, which may hold credentials' release ./shop
    obey 'may have it unencrypted'
    release ./shop
    stored Dockerfile .env .gitattributes
}

withheld_until_a_correction_in_the_owners_checkout() {
    dockerfile shop
    printf -- '-----BEGIN %s KEY-----\n%s\n' PRIVATE sample >shop/sample.key
    echo 'COPY sample.key /' >>shop/Dockerfile
    commit shop
    refused 'at the top of your checkout of the application' add "file://$PWD/shop"
    said '>>.gitattributes'
    (cd shop && cp ../last . && obey 'may have it unencrypted' && rm last)
    commit shop
    add "file://$PWD/shop"
    stored Dockerfile .gitattributes sample.key
}

withheld_values_of_the_env_file_that_symfony_needs() {
    dockerfile shop
    put shop/config/bundles.php
    printf '%s\n' APP_SECRET=hunter '# OLD_SECRET=hunter' 'MAILER_DSN=null://null' >shop/.env
    commit shop
    add shop
    [ "$(git -C cluster show "$(trees):.env")" = $'APP_SECRET=\nMAILER_DSN=null://null' ]
}

withheld_passwords_of_declared_commands() {
    dockerfile shop
    printf '%s\n' 'web: serve --password hunter1 --port $PORT' "worker: API_TOKEN='hunter 2\$' work" \
        'release: migrate postgres://a:hunter3@db.example.net/a' >shop/Procfile
    echo '{ "cron": [{ "command": "curl -u me:hunter4 example.net", "schedule": "@daily" }] }' >shop/app.json
    commit shop
    add shop
    stored Dockerfile
    secret shop_web_password hunter1
    secret shop_worker_password 'hunter 2$'
    gets migrate 'postgres://a:\$\{shop_migrate_password\}@'
    sed -i 's/serve/& --quiet/' shop/Procfile
    echo 'clock: mysql -phunter5' >>shop/Procfile
    commit shop
    windlass app sync shop ./shop --yes
    gets web '--quiet--password\$\{shop_web_password'
    secret shop_clock_password hunter5
    windlass app set shop --migrate 'up --db-password=hunter6'
    secret shop_migrate_password_2 hunter6
    refused 'with a backslash' windlass app set shop --migrate 'up --password hunter\7'
}

withheld_passwords_of_a_compose_file() {
    dockerfile shop
    put shop/compose.yaml <<'END'
x-app: &app
  build: .
  entrypoint: >
    wait --url
    amqp://a:hunter1@mq --
services:
  web: { <<: *app, ports: ["3000:3000"] }
  cache:
    image: redis:7
    command:
      - --requirepass
      - hunter 2
    healthcheck: { test: "redis-cli -a 'hunter 2' ping" }   # often
END
    commit shop
    add shop
    compose '# often' "-a '\${shop_cache_password}' ping"
    secret shop_cache_password 'hunter 2'
    secret shop_app_password hunter1
    echo '  mail: { image: "a:1", command: [relay, --token=hunter3] }' >>shop/compose.yaml
    commit shop
    windlass app sync shop ./shop --yes
    secret shop_mail_password hunter3
}

# django LINE...: a project with these settings, as Windows saves them.
django() {
    image 'COPY . .'
    echo 'os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop.settings")' | tee shop/manage.py | put shop/shop/wsgi.py
    printf '%s\r\n' 'from pathlib import Path' 'BASE_DIR = Path(__file__).parent.parent' "$@" | put shop/shop/settings.py
    commit shop
}
# setting EXPRESSION [VARIABLE=VALUE]...: its value in Django's settings.
setting() { (cd shop && env -i "${@:2}" /usr/bin/python3 -Bc "from shop.settings import *; print($1)"); }
with_https() {
    echo 'acme: { authorities: [{ name: local, directory: "https://localhost/directory" }] }' >>cluster/cluster.yaml
    echo 'vars: { haproxy: { acme_server: "10.0.0.1:8402" } }' >>cluster/nodes/vps1.yaml
    commit cluster
}
new_database="DATABASES = {'default': {
    'ENGINE': 'django.db.backends.sqlite3',
    'NAME': BASE_DIR / 'db.sqlite3'}}"

unsafe_new_django_project() {
    django "SECRET_KEY = 'django-insecure-a\$b)c&|3k9'" 'DEBUG = True  # for now' 'ALLOWED_HOSTS = []' "$new_database"
    refused 'shop/settings.py:4: with DEBUG on' add shop
    said 'shop/settings.py:3: the key is in the code'
    said 'shop/settings.py:8: the SQLite database is among the code'
    unsaid insecure
    correct
    [ "$(setting 'DEBUG, SECRET_KEY, DATABASES["default"]["NAME"]')" = "False django-insecure-a\$b)c&|3k9 $(pwd -P)/shop/db.sqlite3" ]
    [ "$(setting 'SECRET_KEY, *DATABASES["default"].values()' SECRET_KEY=a SQLITE_PATH=/data/a)" = 'a django.db.backends.sqlite3 /data/a' ]
    commit shop
    add shop
    unsaid 'warning: shop/settings.py'
    compose 'SQLITE_PATH: /data/db.sqlite3' data:/data 'SECRET_KEY: "${shop_secret_key_64}"' shop.example.org,localhost 'manage.py migrate'
    lacks DEBUG
    echo 'DEBUG = True' >>shop/shop/settings.py
    refused 'shop/settings.py:10: with DEBUG on' release ./shop
    with_https
    windlass app set shop --password
    release ./shop
}

unsafe_only_settings_that_are_in_force() {
    django 'DEBUG = True' 'SECRET_KEY = "known"' "$new_database"
    with_https
    refused SQLite add shop --password --database postgres
    unsaid DEBUG
    printf '%s\n' 'from .settings import *' 'DEBUG = False' 'SECRET_KEY = os.environ["SECRET_KEY"]' \
        'DATABASES["default"] = dj_database_url.config()' >shop/shop/live.py
    commit shop
    add shop -e DJANGO_SETTINGS_MODULE=shop.live --database postgres
    release ./shop
    again
    sed -i /DEBUG/d shop/shop/live.py
    refused 'shop/settings.py:3: with DEBUG on' add shop -e DJANGO_SETTINGS_MODULE=shop.live --database postgres
    unsaid 'the key'
}

unsafe_debug_that_any_text_switches_on() {
    django 'import os' 'DEBUG = os.environ.get("DEBUG", True)'
    refused 'shop/settings.py:4: any text switches DEBUG on' add shop
    correct
    [ "$(setting DEBUG DEBUG=False)" = False ]
    django 'import os' 'DEBUG = bool(os.getenv("DEBUG", default=0))'
    refused 'any text switches DEBUG on' add shop -e DEBUG=0
    add shop
}

unsafe_settings_before_a_quoted_alternative() {
    django 'DEBUG = True' "$new_database" "'''" 'DEBUG = False' "DATABASES = {'default': {'ENGINE': 'django.db.backends.postgresql'}}" "'''"
    refused 'shop/settings.py:3: with DEBUG on' add shop
    said 'shop/settings.py:6: the SQLite database'
}

unsafe_debug_variables() {
    image 'COPY . .' 'ENV APP_DEBUG=true'
    echo DEBUG=True >shop/.env
    commit shop
    echo FLASK_DEBUG=1 >laptop.env
    refused '-e APP_DEBUG=false -e DEBUG=False -e FLASK_DEBUG=0' add shop --env-file laptop.env
    correct
    gets web '"APP_DEBUG":"false","DEBUG":"False","FLASK_DEBUG":"0"'
    again
    rm -rf shop
    shop_with 'init: true'
    add shop
    shop_with 'environment: [DEBUG=1]'
    windlass app sync shop ./shop --yes
    gets web '"DEBUG":"0"'
}

unsafe_flask_and_express() {
    image 'COPY . .'
    sed -i 's/"serve"/"python", "app.py"/' shop/Dockerfile
    echo flask >shop/requirements.txt
    printf '%s\n' 'app = Flask(__name__)' "app.config['SECRET_KEY'] = 'known'" \
        "app.config['SQLALCHEMY_DATABASE_URI'] = 'sqlite:///site.db'" 'app.run(debug=True)' >shop/app.py
    refused 'app.py:4: with debug on' add shop
    correct
    /usr/bin/python3 -c 'import ast; assert isinstance(ast.parse(open("shop/app.py").read()).body[0], ast.Import)'
    add shop
    compose 'SQLITE_URL: "sqlite:////data/site.db"' data:/data 'SECRET_KEY: "${shop_secret_key_64}"'
    again
    rm shop/{app.py,requirements.txt}
    echo '{}' >shop/package.json
    printf '%s\n' "new DatabaseSync(path.join(__dirname, 'notes.db'))" 'app.use(session({' '  secret: "keyboard cat" }))' >shop/server.js
    refused 'server.js:3: the key is in the code' add shop
    correct
    add shop
    compose 'SQLITE_PATH: /data/notes.db' data:/data 'SESSION_SECRET: "${shop_session_secret_64}"'
}

unsafe_sqlite_files_among_the_code() {
    image 'COPY . .'
    refused '-e STORE=sqlite:////data/shop.db' add shop -e SQL_ENGINE=django.db.backends.sqlite3 -e STORE=sqlite:///shop.db
    correct
    compose data:/data
    again
    while IFS='|' read -r manifest file line; do
        put "shop/$manifest" </dev/null
        echo "$line" | put "shop/$file"
        refused "$file:1: the SQLite database" add shop </dev/null
        correct
        add shop </dev/null
        compose data:/data
        again
        rm "shop/$manifest" "shop/$file"
    done <<'END'
go.mod|main.go|db, err := sql.Open("sqlite3", "./shop.db")
requirements.txt|app.py|db = sqlite3.connect('shop.db')
package.json|db.js|const db = new Database('./shop.db')
package.json|prisma/schema.prisma|datasource db { provider = "sqlite" url = "file:./dev.db" }
Gemfile|app.rb|DB = SQLite3::Database.new("shop.db")
END
}

unsafe_variable_that_is_joined_to_its_option() {
    image 'COPY . .'
    for option in --env= -e; do
        refused 'unless STORE names a file in a volume' add shop "${option}STORE=sqlite:///shop.db"
        correct
        compose data:/data sqlite:////data/shop.db
        again
    done
}

unsafe_sqlite_file_that_several_lines_open() {
    image 'COPY . .'
    echo flask >shop/requirements.txt
    printf '%s\n' "a = sqlite3.connect('shop.db')" 'b = sqlite3.connect("shop.db")' "other = 'old.db'" >shop/app.py
    echo "c = sqlite3.connect('shop.db')" >shop/orders.py
    refused 'app.py:2: the SQLite database' add shop
    correct
    [ "$(cat shop/*.py | grep -c SQLITE_PATH)" = 3 ]
    grep -qx "other = 'old.db'" shop/app.py
    add shop
    compose 'SQLITE_PATH: /data/shop.db' data:/data
}

unsafe_sqlite_files_beside_another_path() {
    image 'COPY . .'
    echo flask >shop/requirements.txt
    printf '%s\n' 'import sqlite3' "copy = 'backups/shop.db'" "a = sqlite3.connect('shop.db')" \
        "USERS = 'users.db'" 'b = sqlite3.connect(USERS)' "c = sqlite3.connect('stats/visits.db')" >shop/app.py
    refused 'app.py:3: the SQLite database' add shop
    said 'app.py:4: the SQLite database'
    correct
    add shop
    compose 'SQLITE_PATH_SHOP_DB: /data/shop.db' 'SQLITE_PATH_USERS_DB: /data/users.db' data:/data :/app/stats
}

unsafe_django_project_in_any_folder() {
    for folder in my-shop services/web.v2; do
        rm -rf shop
        django 'DEBUG = True' "$new_database"
        mkdir -p "shop/$folder"
        mv shop/{manage.py,shop} "shop/$folder"
        echo gunicorn >shop/requirements.txt
        commit shop
        refused "$folder/shop/settings.py:3: with DEBUG on" add shop
        said "$folder/shop/settings.py:6: the SQLite database"
        correct
        commit shop
        add shop
        compose data:/data "$folder/manage.py migrate" FORWARDED_ALLOW_IPS
        again
    done
}

unsafe_flask_with_its_debugger() {
    image 'COPY . .'
    sed -i 's/"serve"/"flask","run","--debug"/' shop/Dockerfile
    refused 'Dockerfile:5: with --debug' add shop
    correct
    add shop
    sed -i 's/--no-debug/--debugger/' shop/Dockerfile
    refused 'Dockerfile:5: with --debug' release ./shop
    again
    echo 'web: flask --debug run' >shop/Procfile
    refused 'Procfile:1: with --debug' add shop
    correct
    add shop
}

unsafe_queue_without_a_volume() {
    shop_with 'init: true' '  redis: { image: "redis:7" }' '  cache: { image: "valkey/valkey:8", command: [valkey-server, --save, ""] }'
    add shop
    lacks volumes
    shop_with 'init: true' '  redis: { image: "redis:7" }' '  cache: { image: "valkey/valkey:8", command: [valkey-server, --save, ""] }' \
        '  mail: { image: "acme/shop:1", command: celery worker }'
    windlass app sync shop ./shop --yes
    gets redis '"redis-server","--appendonly","yes".*shop_redis-data'
    lacks cache-data
    git -C cluster reset -q --keep HEAD~2
    sed -i 's/"redis:7"/&, command: redis-server --port 6380, volumes: [\/data]/' shop/compose.yaml
    commit shop
    add shop
    said 'redis gets the volume redis-data'
    gets redis '"6380","--appendonly","yes".*shop_redis-data'
    again
    add shop --no-guess
    obey 'loses its data whenever it restarts'
    gets redis '"--appendonly","yes".*shop_redis-data'
}
