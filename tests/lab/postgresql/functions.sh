# shellcheck shell=bash disable=SC2034 # the other files use the variables
# What the steps of this folder share. Needs LAB, the lab's number, and SCRIPTS, this folder.
WORKER=store
# shellcheck source=tests/lab/owner.sh
. "$SCRIPTS/../owner.sh"

# The stand-in for Docker Hub.
HUB=10.81.$LAB.1
# A line for each request: UNIXTIME NODE STATUS TEXT. The time is that of the answer, and 201 acknowledges the write.
WRITES=$OWNER/writes.$$

public() { jq -er --arg name "$1" '.[] | select(.name == $name).ip' "$DIR/lab.json"; }
trust_hub() { cp "$OWNER/hub.pem" "$(root_of "$1")/etc/ssl/certs"; }
# The test runner shows output only after a failure.
progress() { printf '%4d s  %s\n' "$SECONDS" "$*" | tee -a "$OWNER/progress.log"; }

# prepare_desk PROGRAM LAB-PROGRAM
prepare_desk() {
    mkdir -p "$OWNER"/{bin,cluster}
    ln -sf "$(readlink -f "$1")" "$OWNER/bin/windlass"
    ln -sf "$(readlink -f "$2")" "$OWNER/bin/lab"
    touch "$DIR/host"
    mount --bind /proc/self/ns/net "$DIR/host"
}

# lab VERB NODE
lab() {
    nsenter --net="$DIR/host" "$OWNER/bin/lab" --lab "$LAB" "$@" 3>&- || return
    if [ "$1" = reinstall ]; then trust_hub "$2"; fi
}

# play FILE FUNCTION [ARGUMENT...]
play() (
    progress "$2"
    # shellcheck source=/dev/null
    . "$SCRIPTS/$1.sh"
    "${@:2}"
)

# deploy SUBJECT: everything in the checkout must go live.
deploy() {
    windlass secret make >/dev/null && git add --all && git commit --quiet --allow-empty --message "$1" &&
        git push --quiet -o no-wait && timeout 1200 windlass status --wait
}

# Installs or upgrades. Most of a debug build is symbols.
upgrade_worker() {
    strip -o "$OWNER/worker" "$OWNER/bin/windlass"
    windlass worker install store --yes --no-acme --program "$OWNER/worker"
}

members() { grep -l '^roles:.*postgresql' nodes/*.yaml | xargs basename -s .yaml; }

primary() {
    local node
    for node in $(members); do
        if [ "$(on "$node" 'timeout 5 windlass-postgresql role' 2>/dev/null </dev/null)" = primary ]; then echo "$node" && return; fi
    done
    fail 'there is no primary'
}

# sql DATABASE STATEMENT: as the superuser.
sql() { on "$(primary)" "windlass-postgresql psql -qAtX -v ON_ERROR_STOP=1 -d '$1'" <<<"$2"; }

# visit NODE PATH [OPTION...]
visit() { curl -sS --fail-with-body --max-time 20 -H 'Host: notes.example.org' "${@:3}" "http://$(public "$1")$2"; }

is_settled() {
    local node standbys=$(($(members | wc -l) - 1))
    contains "$standbys|$((standbys > 0))" sql postgres \
        "SELECT count(*), count(*) FILTER (WHERE sync_state = 'sync') FROM pg_stat_replication WHERE state = 'streaming'" || return
    for node in $(members); do visit "$node" /health || return; done
}

settled() { eventually 400 is_settled; }

# start_writers [NODE]: by default one for each member's edge. They end with this shell at the latest.
start_writers() {
    local node edges=()
    for node in ${1:-$(members)}; do edges+=("$node=$(public "$node")"); done
    "$SCRIPTS/writers.py" "${edges[@]}" >"$WRITES" 3>&- &
    writers=$!
    for node in ${1:-$(members)}; do eventually 60 grep -q " $node 201 " "$WRITES"; done
}

stop_writers() {
    kill "$writers"
    wait "$writers"
}

# writes_resume SINCE LIMIT: a write that began after this time is acknowledged within LIMIT seconds of it.
writes_resume() {
    local pause
    eventually "$(($2 + 60))" pause_since "$1"
    pause=$(pause_since "$1")
    progress "writes are back after $pause s"
    awk "BEGIN { exit $pause > $2 }" || fail "the limit is $2 s"
}

# A write's text begins with the time at which it was sent.
pause_since() { awk -v since="$1" '$3 == 201 && $4 + 0 > since { printf "%.1f\n", $1 - since; exit }' "$WRITES" | grep .; }

no_write_lost() {
    local acknowledged stored lost
    acknowledged=$(awk '$3 == 201 { print $4 }' "$WRITES" | sort | grep .) &&
        stored=$(sql notes 'SELECT text FROM notes_note' | sort) || return
    lost=$(comm -23 <(echo "$acknowledged") <(echo "$stored"))
    [ -z "$lost" ] || fail "acknowledged writes are missing: $lost" || return
    progress "all $(wc -l <<<"$acknowledged") acknowledged writes are stored; $(awk '$3 != 201' "$WRITES" | wc -l) requests failed"
}

no_write_failed() { if grep -v ' 201 ' "$WRITES" >&2; then fail 'these requests failed'; fi; }

diagnose() {
    local node
    cat /proc/loadavg
    alerts || true
    windlass status || true
    on store 'journalctl -u windlass -o cat -n 40' || true
    for node in $(members); do
        on "$node" 'journalctl -n 200 -u windlass-patroni -u windlass-postgresql-guard -u windlass-db-proxy; timeout 10 docker ps --all' || true
    done
}
