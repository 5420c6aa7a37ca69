# shellcheck shell=bash
# The steps with blog.yaml.

images() {
    docker import -c 'ENTRYPOINT ["docker-entrypoint.sh"]' -c 'CMD ["mariadbd"]' image.tar mariadb:10.11
    push_images mariadb:10.11
}

sql() { inside "$1" mariadb --host=127.0.0.1 --default-character-set=utf8mb4 --comments -NB "${@:3}" <<<"$2"; }
db() { sql db "$1" -uroot "-pit's secret" blog; }
app() { sql "$1" "$2" -uapp -papp my_app; }
sqlite() { python3 -c 'import sqlite3, sys; print(*sqlite3.connect("/etc/blog/app.db").execute(sys.argv[1]).fetchone())' "$1"; }

fill() {
    eventually db 'DO 1'
    db "$(cat awkward.sql)"
    for service in limited locked; do
        eventually app $service 'CREATE TABLE debit (id serial); CREATE TABLE credit (id serial); CREATE VIEW ids AS SELECT id FROM debit'
        app $service 'DELIMITER //
            LOOP START TRANSACTION; INSERT debit VALUES (); DO SLEEP(0.02); INSERT credit VALUES (); COMMIT; END LOOP' &>/dev/null &
        eventually prints 1 app $service 'SELECT COUNT(*) > 0 FROM debit'
    done
    container locked >locked.id
    # It ends without closing the database, so the row is only in the log.
    python3 -c 'import os, sqlite3
app = sqlite3.connect("/etc/blog/app.db")
app.executescript("PRAGMA journal_mode = WAL; CREATE TABLE numbers AS SELECT 7")
os._exit(0)'
    chown 1000:1000 /etc/blog/app.db*
}

migrate() {
    during_dump db /usr/bin/mariadb-dump db 'SET lock_wait_timeout = 15; ALTER TABLE files ADD name text'
    # Swarm has not taken the pauses for a failure.
    prints "$(cat locked.id)" container locked
}

damage() {
    db "UPDATE posts SET title = 'bad'; DROP TABLE files; DROP EVENT nightly; DROP USER reader; DROP ROLE readers"
    for service in limited locked; do app $service 'DROP TABLE debit'; done
    rm /etc/blog/*
}

files_are_restored() {
    prints '/etc/blog/app.db 1000' stat --format='%n %u' /etc/blog/*
    prints 7 sqlite 'SELECT * FROM numbers'
}

databases_are_restored() {
    eventually prints good db "SELECT title FROM \`a b\`.titles LIMIT 1"
    prints 1 db 'SELECT content = REPEAT(0xff00275c, 2400000) FROM files WHERE name IS NULL'
    prints 3 db "INSERT INTO posts VALUES (); SELECT COUNT(*) FROM \`odd \`\`log\` WHERE line = 'Grüße'"
    prints 2 db 'SELECT COUNT(*) FROM prices FOR SYSTEM_TIME ALL'
    prints Europe/Berlin db 'SELECT time_zone FROM information_schema.events'
    prints 16777216 db 'SELECT @@global.max_allowed_packet'
    prints 3 sql db 'SET ROLE readers; SELECT COUNT(*) FROM blog.posts' -ureader -preading
    prints bad db "SELECT DISTINCT title FROM $(db "SHOW DATABASES LIKE 'windlass_replaced_%blog'").posts"
    for service in limited locked; do
        eventually prints 1 app $service 'SELECT COUNT(*) > 0 AND COUNT(*) = (SELECT COUNT(*) FROM credit) FROM ids'
    done
    eventually windlass-stacks status blog
}

break_dumps() {
    inside db rm /usr/bin/mariadb-dump
    if windlass-backups dump-postgres; then false; fi
    # Stands for a database that an application embeds.
    touch /etc/blog/MANIFEST-000004
}

drop_words() { db 'DROP TABLE words'; }

words_are_restored() { eventually prints 2 db 'SELECT COUNT(*) FROM words'; }
