#!/bin/sh
# Has Docker read daemon.json again. The signal has no answer, but a reload that succeeds is an event.
set -eu
since=$(date +%s.%N)
systemctl reload docker
for _ in $(seq 20); do
    events=$(docker events --since "$since" --until "$(date +%s.%N)" --filter type=daemon --filter event=reload)
    [ -z "$events" ] || exit 0
    sleep 1
done
echo "Docker did not accept the new daemon.json" >&2
exit 1
