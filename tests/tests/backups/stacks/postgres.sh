# shellcheck shell=bash
# The steps with wiki.yaml.

images() {
    docker import -c 'USER postgres' -c 'CMD ["/start"]' image.tar unknown:1
    docker commit -c 'ENV PGDATA=/var/lib/postgresql/18/docker' "$(docker create unknown:1)" postgres:18
    # As Bitnami's: a user without a name, no configuration in the data folder, and no password for the superuser.
    docker run --name=bitnami --network=none --user=root --interactive unknown:1 sh -ec 'cat >/start
        sed -i /postgres/d /etc/passwd; chmod g+w /etc/passwd; mkdir -p /bitnami/postgresql; chown 1001 /bitnami/postgresql' <<'START'
#!/bin/sh -e
export PGDATA=/bitnami/postgresql/data
if [ ! -e $PGDATA ]; then
    echo postgres:x:1001:0::/:/bin/sh >>/etc/passwd
    initdb --no-sync -D /tmp/new
    echo "CREATE USER $POSTGRESQL_USERNAME PASSWORD '$POSTGRESQL_PASSWORD'; ALTER DATABASE postgres OWNER TO $POSTGRESQL_USERNAME" |
        postgres --single -D /tmp/new postgres
    echo root:x:0:0::/:/bin/sh >/etc/passwd
    rm /tmp/new/postgresql.conf /tmp/new/pg_hba.conf
    cp -a /tmp/new $PGDATA
fi
echo 'local all all scram-sha-256' >/tmp/pg_hba.conf
echo 'fsync = off' >/tmp/postgresql.conf
exec postgres -k /tmp --config-file=/tmp/postgresql.conf --hba_file=/tmp/pg_hba.conf
START
    docker commit -c 'USER 1001' -c 'CMD ["/start"]' bitnami bitnami/postgresql:15
    push_images unknown:1 postgres:18 bitnami/postgresql:15
}

sql() { inside "$1" sh -c "$2 psql -qAt -v ON_ERROR_STOP=1 postgres" <<<"$3"; }
db() { sql db "PGUSER=wiki PGPASSWORD=\$POSTGRES_PASSWORD" "$1"; }
search() { sql search "PGPASSWORD=${2:-changed}" "$1"; }
stats() { sql stats 'PGHOST=/tmp PGUSER=app PGPASSWORD=counting' "$1"; }

write_files() {
    inside web sh -c "for folder in pages uploads state; do echo $1 >/\$folder/file; done"
    inside search sh -c "echo $1 >/var/lib/postgresql/file"
}

fill() {
    eventually stats "CREATE TABLE words AS SELECT 'good' AS word"
    eventually search "CREATE TABLE words AS SELECT 'good' AS word" searching
    eventually db 'CREATE ROLE reader; CREATE DATABASE "Other one" OWNER reader;
        CREATE TABLE debit (id serial); CREATE TABLE credit (id serial); GRANT SELECT ON debit TO reader;
        CREATE TABLE large AS SELECT id, md5(id::text) FROM generate_series(1, 50000) id'
    db 'WITH d AS (INSERT INTO debit DEFAULT VALUES) INSERT INTO credit DEFAULT VALUES \watch 0.02' &>/dev/null &
    eventually prints t db 'SELECT count(*) > 0 FROM debit'
    write_files good
}

migrate() {
    # From here on, nothing in its environment can log in.
    search "ALTER USER postgres PASSWORD 'changed'" searching
    during_dump db /usr/lib/postgresql/15/bin/pg_dump db "SET lock_timeout = '10s'; ALTER TABLE large ALTER id TYPE bigint"
}

damage() {
    write_files bad
    db 'DROP TABLE debit; DROP DATABASE "Other one"; DROP ROLE reader; INSERT INTO credit VALUES (-1); CREATE DATABASE newer'
    search "UPDATE words SET word = 'bad'"
    stats "UPDATE words SET word = 'bad'"
}

files_are_restored() {
    for folder in pages uploads state; do eventually prints good inside web cat "/$folder/file"; done
    prints bad cat /srv/shared/wiki/.windlass-replaced-*uploads/file
}

data_folder_is_left_alone() {
    eventually prints good inside search cat /var/lib/postgresql/file
    eventually prints bad search 'TABLE words'
}

resume_during_restore() {
    PYTHONPATH=/usr/local/lib/windlass python3 -B 2>resumed.log <<'PYTHON' || true
from windlass_backups import datasets, swarm
from windlass_backups.servers import servers
with servers._as_superuser(datasets.find("postgres/wiki_search")) as server:
    swarm.resume(lambda _: True)
    server.sql("DROP TABLE words", "postgres")
PYTHON
    grep 'search was started meanwhile' resumed.log
}

databases_are_restored() {
    eventually prints 't|t|t' db "SELECT count(*) > 0, count(*) = (SELECT count(*) FROM credit),
        has_table_privilege('reader', 'debit', 'SELECT') FROM debit"
    prints '50000|bigint' db 'SELECT count(*), pg_typeof(max(id)) FROM large'
    prints -1 db "\\c $(db "SELECT datname FROM pg_database WHERE datname ~ 'replaced'")
        SELECT min(id) FROM credit"
    resume_during_restore
    eventually prints good search 'TABLE words'
    eventually prints good stats 'TABLE words'
    eventually windlass-stacks status wiki
}
