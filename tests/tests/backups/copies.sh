# shellcheck shell=bash
# `windlass backup restore --as`, as in restore.md and staging.md. rebuild.sh and commands.sh have the helpers.

# advised TASK [TABLE]: runs that command from the output of the last `restore_as`.
advised() {
    local -a words
    read -ra words <<<"$(grep -o "run backups $1 .*" ../restored | sed "s/TABLE$/${2-}/")"
    windlass "${words[@]}" --yes
}

restore_as() {
    windlass backup restore "$@" --yes
    cp "${said:?}" ../restored
}

containers_of_shop() { for node in vps1 vps2; do on $node 'docker ps -q --filter label=windlass.stack=shop' | sort; done; }

add_staging() {
    mkdir stacks/staging
    echo 'password: staging_db' >databases/staging.yaml
    sed '/^  agent:/d; /^  report:/d; s/9001:/9002:/; s/x-database: shop/x-database: staging/; s/shop_pg/staging_pg/
        s|//shop:|//staging:|; s/shop_db/staging_db/; s|db/shop|db/staging|' stacks/shop/compose.yaml >stacks/staging/compose.yaml
    commit 'Add a staging copy'
    windlass roll --yes
}

a_table_of_galera_returns() {
    local before
    before=$(between_writes)
    sql vps1 'CREATE TABLE shop.later (id INT PRIMARY KEY) SELECT 5 AS id; DROP TABLE shop.migrations'
    fails windlass backup restore shop --as shop
    says 'another name'
    restore_as shop "$before" --as shop_old
    windlass clean
    says shop_old 'only copy of the rows of migrations'
    advised copy-table migrations
    windlass run databases sql shop -- -Ne 'SELECT version, later.id FROM migrations, later, shop_old.visits'
    says $'1\t5'
    fails windlass run backups drop-copy shop --yes
    says 'is not a copy'
    advised drop-copy
    same "$(sql vps1 "SHOW DATABASES LIKE '%old'")" ''
}

a_table_of_a_container_returns() {
    psql vps2 'DROP TABLE orders'
    restore_as postgres/shop_pg --as old
    advised copy-table orders
}

a_file_returns() {
    on vps1 "rm ${pages:?}/a"
    restore_as volume/shop_pages latest --as old
    on vps1 "$(grep -o 'cp -aiT .*' ../restored | sed s/FILE/a/g)"
    windlass clean
    says volume/shop_pages/old postgres/shop_pg/old
    advised drop-copy
    windlass clean postgres/shop_pg/old --yes
    same "$(psql vps2 "SELECT datname FROM pg_database WHERE datname = 'old'")" ''
    same "$(on vps1 "find $pages/.. -name '.windlass-copy*'")" ''
}

staging_is_filled() {
    local in_staging="windlass-stacks exec staging pg sh -c 'PGPASSWORD=\$POSTGRES_PASSWORD psql -qAt -U shop postgres'"
    fails windlass backup restore stack/shop latest --as staging
    says 'Stopped while the data is replaced: staging.' --yes
    same "$(sql vps1 'SELECT name FROM staging.visits')" ''
    restore_as stack/shop latest --as staging
    says 'The stack staging is healthy.'
    windlass run databases sql staging -- -Ne 'SELECT name, (SELECT COUNT(*) FROM migrations) FROM visits'
    says $'a\t'"$(($(migrations) + 1))"
    same "$(on vps2 "$in_staging" <<<'TABLE orders')" a
    same "$(on vps1 'cat /var/lib/docker/volumes/staging_pages/_data/a') $(on vps2 'cat /srv/shared/staging/uploads/a')" 'a a'
}

in_postgresql() { windlass run databases sql "$1" -- -qAt -v ON_ERROR_STOP=1 -c "$2"; }

a_table_of_postgresql_returns() {
    local before
    "$PROGRAM" component add postgresql >/dev/null
    roles vps1 'edge, swarm, gluster, galera, registry, postgresql'
    for name in notes trial; do echo "{ engine: postgresql, password: ${name}_db }" >databases/$name.yaml; done
    commit 'Add PostgreSQL'
    windlass roll --yes
    in_postgresql notes "CREATE TABLE orders (id serial PRIMARY KEY, item text); INSERT INTO orders (item) VALUES ('tea'), ('coffee')"
    windlass run backup-store pull 'postgresql/*'
    before=$(between_writes)
    in_postgresql notes 'DROP TABLE orders; CREATE TABLE later AS SELECT 5 AS id'
    restore_as postgresql/notes "$before" --as notes_old
    advised copy-table orders
    in_postgresql notes 'INSERT INTO orders DEFAULT VALUES; SELECT count(*), max(later.id) FROM orders, later'
    says '3|5'
    advised drop-copy
    restore_as notes "$before" --as trial
    in_postgresql trial 'ALTER TABLE orders ADD n int; SELECT count(*), max(item) FROM orders'
    says '2|tea'
}

# WINDLASS_CASES=other_names runs it without the restores in place.
restore_under_other_names() {
    local containers step failed=''
    add_staging
    windlass backup now
    containers=$(containers_of_shop)
    for step in staging_is_filled a_table_of_galera_returns a_table_of_a_container_returns a_file_returns; do
        # In the background, because a condition would turn `set -e` off for the whole step.
        $step &
        wait $! || failed+=" $step"
    done
    has_orders vps2 a
    same "$(containers_of_shop)" "$containers"
    a_table_of_postgresql_returns
    same "$failed" ''
}
