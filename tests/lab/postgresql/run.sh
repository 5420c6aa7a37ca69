#!/bin/bash
# run.sh LAB SCENARIO PROGRAM LAB-PROGRAM: prepares booted machines and an empty folder, and plays a list of scenarios.sh.
set -euo pipefail
LAB=$1
SCRIPTS=$(dirname "$(readlink -f "$0")")
# With this machine's own settings for downloads, which functions.sh replaces.
django=$("$SCRIPTS/../images/django.sh")
postgres=$("$SCRIPTS/../images/postgres.sh")
mariadb=$("$SCRIPTS/../images/mariadb.sh")
"$SCRIPTS/../packages.sh" "/run/windlass-lab/$LAB/nodes/store/root" age bubblewrap git
# shellcheck source=tests/lab/postgresql/functions.sh
. "$SCRIPTS/functions.sh"

prepare_desk "$3" "$4"
cd "$OWNER"

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=Hub -addext "subjectAltName=IP:$HUB" \
    -keyout hub.key -out hub.pem 2>/dev/null
in_background hub "$SCRIPTS/../images/hub.py" "$HUB" 5000 hub.pem hub.key \
    django:1 "$django" '{"Cmd": ["gunicorn"], "User": "app", "WorkingDir": "/app", "Env": ["RELEASE=1", "PYTHONUNBUFFERED=1"]}' \
    postgres:15 "$postgres" '{"Cmd": ["/start"], "User": "postgres", "Volumes": {"/var/lib/postgresql/data": {}}}' \
    mariadb:10 "$mariadb" '{"Entrypoint": ["docker-entrypoint.sh"], "Cmd": ["mariadbd"], "Volumes": {"/var/lib/mysql": {}}}'
for node in "$DIR"/nodes/vps*; do
    trust_hub "${node##*/}"
    # The machines share a few processors, and the checks that arrive by SSH would starve the site.
    printf '[Service]\nNice=7\n' | install -D -m 644 /dev/stdin "$node/root/etc/systemd/system/ssh.service.d/priority.conf"
    on "${node##*/}" 'systemctl daemon-reload && systemctl restart ssh'
done

install -D -m 755 "$SCRIPTS/../stack/alerts.py" "$(root_of store)/usr/local/bin/alerts"
own_service store alerts /usr/local/bin/alerts
# nspawn covers this file, which keeps the checks' sandbox from starting.
printf '[Service]\nExecStartPre=-+nsenter --target 1 --mount umount /proc/kmsg\n' |
    install -D -m 644 /dev/stdin "$(root_of store)/etc/systemd/system/windlass.service.d/lab.conf"

exec "$SCRIPTS/desk.sh" "$LAB" "play scenarios $2"
