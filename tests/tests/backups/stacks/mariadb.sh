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
    container index >index.id
    head -c 50M /dev/zero >/var/lib/docker/volumes/blog_index/_data/m-large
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

nothing_is_paused() { prints '' docker ps --quiet --filter status=paused; }

the_index_is_of_one_moment() {
    local files ahead
    files=$(find /srv/backups/volume/blog_index -name files | sort | tail -n 1)
    ahead=$((10#$(cat "$files/z-log") - 10#$(cat "$files/a-table")))
    [ $ahead = 0 ] || [ $ahead = 1 ]
    nothing_is_paused
    prints "$(cat index.id)" container index
}

no_kill_leaves_a_container_paused() {
    local victim
    for victim in caller unit; do
        PYTHONPATH=/usr/local/lib/windlass python3 -Bc 'import signal, sys
from windlass_backups.servers import frozen
with frozen.paused(sys.argv[1]):
    signal.pause()' "$(cat index.id)" &
        keep_trying 100 0.05 prints "$(cat index.id)" docker ps --quiet --filter status=paused
        [ $victim = caller ] || systemctl kill --signal=KILL "$(systemctl list-units --plain --no-legend 'run-*' | awk '/Pause containers/ { print $1 }')"
        [ $victim = unit ] || kill -KILL $!
        # Sooner than the pause would end by itself.
        keep_trying 6 0.2 nothing_is_paused
        kill -KILL $! 2>/dev/null || true
    done
}

start_a_run() { windlass-stacks run blog web true sleep 9999; }

no_run_is_left() { prints '' docker ps --quiet --filter label=windlass.run.stack; }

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
    install /dev/stdin /usr/local/bin/docker <<WRAPPER
#!/bin/sh
case "\$*" in *pause\ $(container index)*) echo 'it cannot be paused' >&2; exit 1 ;; esac
exec /usr/bin/docker "\$@"
WRAPPER
}

drop_words() { rm /usr/local/bin/docker && db 'DROP TABLE words'; }

words_are_restored() { eventually prints 2 db 'SELECT COUNT(*) FROM words'; }
