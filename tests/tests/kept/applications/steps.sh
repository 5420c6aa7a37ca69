#!/bin/sh
# steps.sh FUNCTION [ARGUMENT]: on the machine that is recorded, or restored.
set -eu

# registry PORT: the archive has the images of port 5000 only.
registry() {
    folder=/root/registry-$1
    echo "{ version: 0.1, storage: { filesystem: { rootdirectory: $folder } }, http: { addr: '127.0.0.1:$1' } }" >"$folder.yml"
    systemd-run --quiet docker-registry serve "$folder.yml"
    curl --silent --fail --retry 20 --retry-delay 1 --retry-connrefused "http://127.0.0.1:$1/v2/"
}

push_postgres() {
    registry 5001
    docker import /root/postgres.tar "127.0.0.1:5001/postgres:$1"
    docker push "127.0.0.1:5001/postgres:$1"
}

prepare() {
    registry 5000
    tar c -C / etc/debian_version | docker import - 127.0.0.1:5000/empty:1
    docker push 127.0.0.1:5000/empty:1
    mkdir /srv/letters
    prepare_swarm
}

prepare_swarm() {
    # A manager does not start once its certificate has expired, by default after 90 days. The root's lasts 20 years.
    docker swarm ca --rotate --quiet --cert-expiry 175000h
}

write() {
    echo "$1" | tee /srv/letters/first >/var/lib/docker/volumes/notes_pages/_data/index.html
}

ledger() { windlass-postgresql psql -d ledger -qAt -v ON_ERROR_STOP=1 -c 'SET ROLE ledger' -c "$1"; }

# enter PLACE: adds a row that is in the base backup, in an archived log, or only live.
enter() {
    if [ "$1" = live ]; then
        # A restore includes what was committed before its second, which the store's logs must cover.
        date -u +%FT%TZ >/root/before-live
        systemctl start windlass-task-backup-store.pull-logs
    fi
    ledger "CREATE TABLE IF NOT EXISTS entries (id serial PRIMARY KEY, place text); INSERT INTO entries (place) VALUES ('$1')"
}

has_entries() {
    ledger "SELECT string_agg(place, ',' ORDER BY id) FROM entries" | tee /dev/stderr | grep -x "$1"
}

built_container() { docker inspect --format "$1" "$(docker ps --quiet --latest --filter status=running --filter label=windlass.stack=built)"; }

# Another build would have another ID.
runs_built_image() { built_container '{{.Image}}' | diff - /root/built.id; }

runs_recorded_image() {
    curl --silent --fail --max-time 5 http://127.0.0.1:8091/ | grep -x built
    runs_built_image
}

stop_swarm() {
    built_container '{{.Image}}' >/root/built.id
    docker save --output /root/built.tar "$(built_container '{{.Config.Image}}')"
    systemctl stop docker.socket docker
    openssl x509 -noout -checkend $((19 * 365 * 24 * 3600)) -in /var/lib/docker/swarm/certificates/swarm-node.crt
}

shut_down() {
    stop_swarm
    systemctl stop mariadb windlass-patroni windlass-etcd
    # Debian's programs would add 35 MB to the archive. programs.py packs them again.
    find /srv/backups/postgresql -name programs.tar.gz -exec truncate --size 0 {} +
    (cd / && python3 /root/frames.py expand)
    # The store recognises the machine by this file and its time. A new ctime gets it packed.
    chmod u+r /etc/machine-id
}

prepare_postgresql() {
    [ ! -e /root/frames.json ] || (cd / && python3 /root/frames.py restore)
    PYTHONPATH=/usr/local/lib/windlass python3 -B /root/programs.py
    # The recording is older than `keep`, so a timer could delete the logs that the store has yet to pull.
    [ ! -d /var/backups/windlass-postgresql ] || find /var/backups/windlass-postgresql -path '*/archive/*' -type f -exec touch {} +
}

boot() {
    systemctl restart systemd-journald
    useradd --system --user-group --home-dir / --shell /bin/sh --password '*' windlass-backup
    useradd --system --user-group --home-dir / windlass-db-health
    registry 5000
    systemctl start windlass-firewall windlass-wireguard
    # Of MariaDB's data only grastate.dat was archived, so the same cluster starts without its tables.
    galera_new_cluster
    boot_swarm
}

boot_swarm() {
    systemctl start sockets.target multi-user.target timers.target
    [ ! -e /root/built.tar ] || docker load --input /root/built.tar
}

fire_timer() {
    systemctl is-active windlass-job-notes_report.timer
    systemctl is-active windlass-task-backups.logs.timer
    systemctl start windlass-task-backups.logs
    read -r _ status _ </var/lib/windlass/tasks/backups.logs/last
    [ "$status" = 0 ]
}

"$@"
