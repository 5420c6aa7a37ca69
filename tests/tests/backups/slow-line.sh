#!/bin/bash
# Runs on the store, whose timer pulls every 10 seconds. Its argument is a step of the test.
set -euo pipefail
mail=/srv/backups/folder/vps1_mail
record=/var/lib/windlass/tasks/backup-store.pull

# shellcheck source=tests/lab/wait.sh
. /run/wait.sh
eventually() { keep_trying 90 0.5 "$@" || { echo "never: $*; the task: $(cat $record/last)" >&2; exit 1; }; }
snapshots() { echo /srv/backups/galera/vps1/2*; }
differ_from() { [ "$(snapshots)" != "$1" ]; }
galera_is_pulled() { for _ in $(seq "$1"); do eventually differ_from "$(snapshots)"; done; }
has_arrived() { compgen -G "$mail/2*/files/huge"; }

case $1 in
begin)
    # Each connection carries 8 MiB, and then crawls.
    cat >/usr/local/bin/ssh.new <<'END'
#!/bin/bash
set -o pipefail
/usr/bin/ssh "$@" | python3 -c '
import os, sys, time
left = 8 << 20
while data := os.read(0, 65536 if left > 0 else 100):
    left -= sys.stdout.buffer.write(data)
    sys.stdout.flush()
    time.sleep(0 if left > 0 else 1)'
END
    chmod +x /usr/local/bin/ssh.new
    mv /usr/local/bin/ssh{.new,}
    ;;
scheduled)
    eventually test -s $mail/.partial/huge
    galera_is_pulled 3
    grep ' 0 folder/vps1_mail: continues in the background' $record/last
    ;;
manual)
    # As `windlass run` does, this keeps the timer's runs out.
    flock $record/lock windlass-backups pull >/run/manual 2>&1 &
    eventually grep 'waiting for folder' /run/manual
    galera_is_pulled 2
    if has_arrived; then exit 1; fi
    # The file has 12 MiB, so the next connection completes it only by resuming.
    systemctl stop 'windlass-backups-pull-*'
    eventually has_arrived
    wait $! || { cat /run/manual >&2; exit 1; }
    rm /usr/local/bin/ssh
    ;;
esac
