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
    # A manager does not start once its certificate has expired, by default after 90 days. The root's lasts 20 years.
    docker swarm ca --rotate --quiet --cert-expiry 175000h
}

write() {
    echo "$1" | tee /srv/letters/first >/var/lib/docker/volumes/notes_pages/_data/index.html
}

shut_down() {
    systemctl stop docker.socket docker mariadb
    openssl x509 -noout -checkend $((19 * 365 * 24 * 3600)) -in /var/lib/docker/swarm/certificates/swarm-node.crt
    # The store recognises the machine by this file and its time. A new ctime gets it packed.
    chmod u+r /etc/machine-id
}

boot() {
    systemctl restart systemd-journald
    useradd --system --user-group --home-dir / --shell /bin/sh --password '*' windlass-backup
    registry 5000
    systemctl start windlass-firewall windlass-wireguard
    # Of MariaDB's data only grastate.dat was archived, so the same cluster starts without its tables.
    galera_new_cluster
    systemctl start multi-user.target timers.target
}

fire_timer() {
    systemctl is-active windlass-job-notes_report.timer
    systemctl is-active windlass-task-backups.logs.timer
    systemctl start windlass-task-backups.logs
    read -r _ status _ </var/lib/windlass/tasks/backups.logs/last
    [ "$status" = 0 ]
}

"$@"
