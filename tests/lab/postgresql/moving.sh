# shellcheck shell=bash
# Brings existing data in: a stack's own PostgreSQL under write load, and dumps for both engines.

ORDER="SELECT string_agg(w, ',' ORDER BY w) FROM unnest(ARRAY['B', 'a c', 'ab']) w"

# refused TEXT COMMAND...
refused() {
    local printed
    if printed=$("${@:2}" 2>&1) || [[ $printed != *"$1"* ]]; then fail "${*:2}: expected a refusal with \"$1\", got: $printed"; fi
}

# write_wiki USER:PASSWORD DATABASE: the rest of the file is on standard input.
write_wiki() {
    mkdir -p "stacks/$wiki"
    cat >"stacks/$wiki/compose.yaml" <<COMPOSE
x-node: vps1
x-app: &app
  image: django:1
  environment: { ALLOWED_HOSTS: "*", PLAIN_HTTP: "1", STARTUP_SECONDS: "0", SECRET_KEY: "\${${wiki}_db}", DATABASE_URL: "postgres://$1@db/$2" }
services:
  web: { <<: *app, ports: ["9080:8000"], depends_on: { migrate: { condition: service_completed_successfully } } }
COMPOSE
    cat >>"stacks/$wiki/compose.yaml"
}

with_container() {
    write_wiki "former:\${${wiki}_db}" postgres <<COMPOSE
  migrate: { <<: *app, command: python manage.py migrate, depends_on: { db: { condition: service_healthy } } }
  db:
    image: postgres:15
    environment: { POSTGRES_USER: former, POSTGRES_PASSWORD: "\${${wiki}_db}" }
    healthcheck: { test: [CMD, pg_isready], interval: 2s }
    volumes: [data:/var/lib/postgresql/data]
volumes: { data: {} }
COMPOSE
}

with_cluster() {
    write_wiki "$wiki:\${${wiki}_db}" "$wiki" <<COMPOSE
  migrate: { <<: *app, command: python manage.py migrate }
x-database: $wiki
COMPOSE
}

add_note() { on vps1 "curl -fsS --max-time 20 -d text=$1 127.0.0.1:9080/notes" >/dev/null 2>&1; }

# Prints each acknowledged text, while the file exists.
keep_writing() {
    local number=0
    while [ -e "$1" ] && kill -0 $$; do
        if add_note $((++number)); then echo $number; fi
        sleep 0.3
    done
}

in_container() {
    # shellcheck disable=SC2016 # the container expands it
    windlass run stacks exec "$wiki" db -- sh -c 'PGPASSWORD=$POSTGRES_PASSWORD psql -qAt -vON_ERROR_STOP=1 -U former postgres' <<<"$1"
}

move_wiki() { windlass run stacks move-database "$wiki" sort=source --yes; }

move_interrupted() {
    local log=$OWNER/move.log
    windlass run stacks move-database "$wiki" sort=source --yes >"$log" 2>&1 &
    timeout 300 sh -c "until grep -q 'stopping ${wiki}_db' $log; do sleep 0.1; done" || fail "$(cat "$log")"
    kill $!
    if wait $!; then fail 'the move was not interrupted'; fi
}

container_moved() {
    local wiki=wiki writes=$OWNER/wiki-writes writer lost
    # In a kept lab, earlier runs have left their data.
    [ ! -e "databases/$wiki.yaml" ] || wiki+=$$
    printf 'engine: postgresql\npassword: %s_db\n' "$wiki" >"databases/$wiki.yaml"
    with_container
    deploy 'Add a wiki with its own PostgreSQL'
    touch "$writes.on"
    keep_writing "$writes.on" >"$writes" 3>&- &
    writer=$!
    eventually 60 test -s "$writes"
    refused 'is waiting to be moved' move_wiki

    with_cluster
    refused 'lacks the data of db' deploy "Use the cluster's PostgreSQL"
    refused "move-database $wiki sort=source" windlass run stacks move-database "$wiki" --yes
    contains 'ab,a c,B' sql "$wiki" "$ORDER"
    progress 'a missing extension stops nothing'
    in_container 'CREATE EXTENSION dblink'
    refused 'Add dblink' move_wiki
    add_note running
    progress 'a failed copy starts the stack again'
    in_container "DROP EXTENSION dblink; CREATE TABLE picky (n int CHECK (current_user = 'former')); INSERT INTO picky VALUES (1)"
    refused 'violates check constraint' move_wiki
    eventually 60 add_note resumed
    in_container 'DROP TABLE picky'
    progress 'an interrupted move is repeated'
    move_interrupted
    move_wiki
    eventually 60 add_note moved
    contains 'B,a c,ab' sql "$wiki" "$ORDER"
    rm "$writes.on"
    wait "$writer"

    printf '%s\n' running resumed moved >>"$writes"
    lost=$(comm -23 <(sort "$writes") <(sql "$wiki" 'SELECT text FROM notes_note' | sort))
    [ -z "$lost" ] || fail "acknowledged writes are missing: $lost"
    progress "all $(wc -l <"$writes") acknowledged writes are stored"
    on vps1 "test -s /var/lib/docker/volumes/${wiki}_data/_data/PG_VERSION"
    contains 'already in' move_wiki
    with_container
    refused 'would start without' deploy 'Return to the outdated volume'
    rm -r "stacks/$wiki"
    deploy 'Remove the wiki'
}

# loaded DATABASE DUMP
loaded() {
    head -c -100 "$2" | refused incomplete windlass run databases load "$1" replace=true
    windlass run databases load "$1" replace=true <"$2"
    refused 'already has data' windlass run databases load "$1" <"$2"
}

dumps_loaded() {
    windlass component add galera
    sed -i '/^roles:.*galera/!s/^roles: \[/&galera, /' nodes/vps1.yaml
    echo 'password: shop_db' >databases/shop.yaml
    printf 'engine: postgresql\npassword: copy_db\nusers: [{ name: auditor, password: auditor_db }]\n' >databases/copy.yaml
    deploy 'Add databases for two dumps'

    # To a redirected file, pg_dump appends a second table of contents, whose end no restore needs.
    on vps1 'windlass-postgresql exec pg_dump --format=custom notes' | cat >"$OWNER/notes.dump"
    loaded copy "$OWNER/notes.dump"
    contains 0001_initial sql copy 'SET ROLE auditor; SELECT name FROM django_migrations'
    loaded shop "$SCRIPTS/../../components/dumps/from-mysql-9.sql.gz"
    contains 'sum 11' windlass run databases sql shop -- -e "SELECT CONCAT('sum ', a.n + o.n) FROM a, \`odd; name\` o" </dev/null
}
