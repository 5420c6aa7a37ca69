# shellcheck shell=bash disable=SC2016
# The cases of app.sh that run a command as `app add` or a first release prints it, and check what it promises.

# obey WORDS [SED_SCRIPT]: runs the first command that follows these words in `last`. The script fills in its placeholders.
obey() {
    local text command
    text=$(tr -s '\n ' ' ' <last)
    [[ $text == *"$1"*'`'* ]] || { echo "no command follows: $1" >&2 && return 1; }
    command=$(cut -d '`' -f 2 <<<"${text#*"$1"}" | sed "${2:-}; s/^git /git -C cluster /")
    echo "running $command"
    eval "$command"
}
# has_value SERVICE VARIABLE TEXT: with that variable's secret decrypted.
has_value() {
    local name
    name=$(service "$1" | grep -oP "\"$2\":\"[^\"]*\\$\\{\\K\\w+")
    secret "$name" "$3"
}
# diagnosed ARGUMENT...: `last` gets what a node says of a first release, as app_diagnosis.py prints it.
diagnosed() { service web >/dev/null && python3 -B "${root:?}/worker/tests/definitions/app_diagnosis.py" out/vps1 "$@" >last; }

advice_about_keys() {
    printf 'SIGNING_KEY=tangerine\nADMIN_PASSWORD=changeme\n' | put shop/.env
    put shop/compose.yaml <<'END'
services:
  web:
    image: acme/shop:1
    ports: ["80:80"]
    environment: ["SHOP_SIGNING_KEY=${SIGNING_KEY}", "ADMIN_PASSWORD=${ADMIN_PASSWORD}", DJANGO_SUPERUSER_PASSWORD=]
  runner: { image: "acme/runner:1", environment: [SECRET_KEY=lemonade] }
END
    commit shop
    add shop
    SIGNING_KEY=hunter1 obey 'SIGNING_KEY was generated'
    has_value web SHOP_SIGNING_KEY hunter1
    SECRET_KEY=hunter2 obey 'SECRET_KEY was generated'
    has_value runner SECRET_KEY hunter2
    DJANGO_SUPERUSER_PASSWORD=hunter3 obey 'nobody may be able to log in'
    has_value web DJANGO_SUPERUSER_PASSWORD hunter3
    VISUAL='cp -T /dev/stdin shown <' with_key obey 'To log in'
    has_value web ADMIN_PASSWORD "$(cat shown)"
    app remove
    add shop
    SIGNING_KEY=hunter4 obey 'SIGNING_KEY gets the secret'
    has_value web SHOP_SIGNING_KEY hunter4
}

advice_about_a_weak_key() {
    echo 'services: { web: { image: "a:1", ports: ["80:80"], environment: [SECRET_KEY=password1] } }' | put shop/compose.yaml
    add shop
    SECRET_KEY=hunter obey 'is easy to guess'
    has_value web SECRET_KEY hunter
}

advice_about_health_redis_and_a_driver() {
    image 'COPY . .'
    echo '{ "dependencies": { "pg": "8", "bullmq": "5" } }' >shop/package.json
    echo 'listen()' >shop/server.js
    commit shop
    add shop
    obey 'No page at /' 's|PATH|/up|'
    has sites/shop.yaml '{ path: /up }'
    obey 'uses Redis'
    gets web '"REDIS_URL":"redis://redis:6379'
    gets redis redis:7
    obey 'has a database driver'
    gets web '"DATABASE_URL":"postgres[^"]*@db/shop"'
    gets db postgres:17
}

advice_about_tables() {
    image 'COPY . .'
    echo 'CREATE TABLE a ();' | put shop/migrations/1.sql
    commit shop
    add shop
    obey 'neither a database nor a volume' 's|$| --volume data:/app/data|'
    gets web '"target":"/app/data"'
    git -C cluster reset -q --keep HEAD~
    obey 'neither a database nor a volume' 's|$| --database postgres|'
    obey 'nothing was found that runs' 's/COMMAND/up/'
    gets migrate '"command":\["up"\].*@db/shop'
}

advice_about_a_migration_that_the_image_may_lack() {
    printf 'FROM python:3.13\nCOPY main.py .\nEXPOSE 80\nCMD ["serve"]\n' | put shop/Dockerfile
    touch shop/{alembic.ini,main.py}
    commit shop
    add shop --database postgres
    obey 'may be unable to run their migration'
    gets migrate '"alembic","upgrade","head"'
}

advice_about_sqlite() {
    image 'COPY . .'
    echo '{ "dependencies": { "sqlite3": "5" } }' >shop/package.json
    commit shop
    add shop
    obey 'not where the container has it' 's|NAME:PATH|data:/app/state|'
    gets web '"target":"/app/state"'
    again
    again
    echo "new Database('./notes.db')" >shop/db.js
    commit shop
    add shop --database none
    obey 'among the code' 's|FOLDER|/app/data|'
    gets web '"target":"/app/data"'
}

advice_about_variables() {
    image 'COPY . .' "ENV HASH_SALT ''"
    echo 'connect(process.env.STORE)' >shop/server.js
    put shop/compose.yaml <<'END'
services:
  web: { build: ., environment: [SMTP_DEBUG=true, SMTP_HOST=mailpit] }
  rows: { image: "postgres:17", environment: ["POSTGRES_PASSWORD=${PASSWORD}"], volumes: ["rows:/var/lib/postgresql/data"] }
volumes: { rows: }
END
    add shop
    HASH_SALT=hunter obey 'empty value for HASH_SALT' 's/VALUE/mail.shop.net/'
    gets web '"SMTP_DEBUG":"false".*"SMTP_HOST":"mail.shop.net"'
    has_value web HASH_SALT hunter
    obey 'Nothing tells web how to reach rows' 's/NAME=VALUE/STORE=rows/'
    gets web '"STORE":"rows"'
}

advice_to_add_it_again() {
    add acme/shop:1 --port 80 --database postgres-cluster
    obey 'To correct a row' 's/$/ --port 81/'
    compose 9001:81
    git -C cluster reset -q --keep HEAD~
    obey 'To add the application again'
    add acme/shop:1 --port 80 --database postgres
    compose postgres:17
    [ ! -e cluster/databases ]
}

advice_of_a_first_release() {
    add acme/shop:1 --port 3000 -e QUEUE=redis://cache:6379/2
    diagnosed 'Error: API_KEY is not set'
    API_KEY=hunter obey 'asks for the variable API_KEY'
    has_value web API_KEY hunter
    diagnosed 'Error: getaddrinfo ENOTFOUND cache'
    obey 'asks for the host cache'
    gets web '"QUEUE":"redis://redis:6379/2"'
    gets redis redis:7
    diagnosed 'SQLSTATE[HY000] [2002] getaddrinfo for mysql failed'
    obey 'asks for the host mysql'
    gets web '"DATABASE_URL":"mysql:[^"]*@db/shop"'
    app env DB_HOST=localhost
    diagnosed 'Error: connect ECONNREFUSED 127.0.0.1:3306'
    obey 'on localhost'
    gets web '"DB_HOST":"db"'
    diagnosed --no-tables
    obey 'has no tables' 's/COMMAND/up/'
    gets migrate '"command":\["up"\]'
    diagnosed --database-in /var/shop
    obey 'has written a database'
    gets web '"target":"/var/shop"'
}
