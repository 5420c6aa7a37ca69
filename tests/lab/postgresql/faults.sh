# shellcheck shell=bash
# Faults of three nodes under write load. A direct writer on each node bypasses the proxy, and so would find a second primary.

mesh() { sed -n s/^ADDRESS=//p "$(root_of "$1")/etc/windlass/etcd/settings"; }

# start_node_writers NAME TABLE DSN: they return after a power cut, and log to /var/tmp/NAME.
start_node_writers() {
    local node
    for node in $(members); do
        install -m 755 "$SCRIPTS/node-writer.py" "$(root_of "$node")/usr/local/bin/node-writer"
        on "$node" "systemctl stop $1 2>/dev/null; rm -f /var/tmp/$1"
        own_service "$node" "$1" "setpriv --reuid postgres --reset-env node-writer /var/tmp/$1 $2 '$3'"
    done
    for node in $(members); do eventually 60 grep -qE ' (201|standby)' "$(root_of "$node")/var/tmp/$1"; done
}

stop_node_writers() {
    local node
    for node in $(members); do on "$node" "systemctl --quiet disable --no-reload $1; systemctl stop $1"; done
}

# Reads the acknowledged writes in the order in which they were sent.
# shellcheck disable=SC2016 # awk
ONE_PRIMARY='
    { timeline = "t" $5 }
    !(timeline in node) { node[timeline] = $2; first_answer[timeline] = $1 }
    node[timeline] != $2 { print node[timeline], "has the same timeline:", $0 }
    { for (other in node) if (other > timeline && first_answer[other] < $4 + 0) print node[other], "had taken over:", $0 }'

never_two_primaries() {
    local acknowledged stored found
    acknowledged=$(grep -h ' 201 ' "$DIR"/nodes/vps*/root/var/tmp/direct-writer | sort -k 4)
    found=$(awk "$ONE_PRIMARY" <<<"$acknowledged")
    [ -z "$found" ] || fail "two primaries took writes: $found"
    stored=$(sql postgres 'TABLE direct_writes' | sort)
    found=$(comm -23 <(cut -d ' ' -f 4 <<<"$acknowledged" | sort) <(echo "$stored"))
    [ -z "$found" ] || fail "acknowledged direct writes are missing: $found"
    progress "$(wc -l <<<"$acknowledged") direct writes are stored; primaries in turn: $(cut -d ' ' -f 2 <<<"$acknowledged" | uniq | xargs)"
}

is_connected() { tail -n 1 "$(root_of "$1")/var/tmp/direct-writer" | grep -E ' (201|standby)'; }

# under_load COMMAND...
under_load() {
    local node
    settled
    sql postgres 'SET client_min_messages = warning; CREATE TABLE IF NOT EXISTS direct_writes (text text)'
    start_node_writers direct-writer direct_writes dbname=postgres
    start_writers
    "$@"
    settled
    for node in $(members); do eventually 30 is_connected "$node"; done
    stop_writers
    stop_node_writers direct-writer
    no_write_lost
    never_two_primaries
    sql postgres 'DROP TABLE direct_writes'
}

pause_on() { WRITES=/dev/stdin pause_since "$2" < <(grep " $1 " "$WRITES"); }

# fail_over FAULT REPAIR: verbs of `lab`.
fail_over() {
    local lost since node pause
    lost=$(primary)
    lab "$1" "$lost"
    since=$EPOCHREALTIME
    for node in $(members | grep -vx "$lost"); do eventually 90 pause_on "$node" "$since" || break; done
    # Before the verdict: a frozen node would hang the diagnosis.
    lab "$2" "$lost"
    for node in $(members | grep -vx "$lost"); do
        pause=$(pause_on "$node" "$since")
        progress "without $lost, $node takes writes after $pause s"
        awk "BEGIN { exit ($pause > 30) }" || fail 'the limit is 30 s'
    done
}

primary_killed() { under_load fail_over kill start; }
primary_frozen() { under_load fail_over freeze thaw; }
primary_partitioned() { under_load fail_over cut join; }

# The primary returns last.
cut_all_power() {
    local last node since
    last=$(primary)
    for node in $(members); do lab kill "$node"; done
    since=$EPOCHREALTIME
    for node in $(members | grep -vx "$last") "$last"; do lab start "$node"; done
    writes_resume "$since" 300
}

power_cut() { under_load cut_all_power; }

# refused TEXT SCRIPT: it fails on vps2, for this reason.
refused() { contains "$1" on vps2 "! $2"; }

# Each refusal has a counterpart that succeeds, so a dead service does not pass.
strangers_refused() {
    local address port url tls=/etc/windlass/etcd
    local curl="curl -fsS --max-time 10 --http1.1 --tls-max 1.2 --cacert $tls/ca.crt"
    address=$(mesh vps1)
    on vps2 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=windlass-member \
        -keyout /run/other.key -out /run/other.crt 2>/dev/null'
    for url in "$address":{2379/version,2380/version,8008/patroni}; do
        contains '{' on vps2 "$curl --cert $tls/node.crt --key $tls/node.key https://$url"
        refused '(35)' "$curl https://$url"
        refused '(35)' "$curl --cert /run/other.crt --key /run/other.key https://$url"
        refused 'curl:' "$curl http://$url"
    done
    refused 'no password supplied' "psql -w -h $address -U notes -c ''"
    refused 'password authentication failed' "PGPASSWORD=wrong psql -h $address -U notes -c ''"
    refused 'valid client certificate' "psql -w -h $address -U postgres -c ''"
    refused 'valid client certificate' "psql -w -h $address -U postgres replication=true -c ''"

    connects "$(public vps1)" 22
    for port in 2379 2380 5432 8008 8009; do
        if connects "$(public vps1)" "$port"; then fail "port $port is open outside the mesh"; fi
        # The same without the firewall's help.
        if on vps1 "ss -Hltn sport = $port" | grep -vE " ($address|127.0.0.1|198.19.33.1)[:%]"; then fail "port $port listens outside the mesh"; fi
    done
}

# Port 8009 has no login, so only nodes may reach it, and it must send nothing.
only_nodes_find_primary() {
    local address node container tried=0
    local connect='python3 -c "import socket, sys; print(socket.create_connection(sys.argv[1:], 4).recv(1))"'
    address=$(mesh "$(primary)")
    for node in $(members); do
        contains "b''" on "$node" "$connect $address 8009"
        for container in $(on "$node" 'docker ps --quiet --filter label=windlass.stack=notes'); do
            contains 'in create_connection' on "$node" "! docker exec $container $connect $address 8009"
            tried=$((tried + 1))
        done
    done
    ((tried > 0)) || fail 'no container runs'
}

connects() { timeout 1 bash -c ": </dev/tcp/$1/$2" 2>/dev/null; }

# Reads smaps and smaps_rollup. The lab's machines share their programs' pages, so PSS would count a third of these.
# Instead, each mapped part of a file counts once, as in the process that has most of it in memory.
# shellcheck disable=SC2016 # awk
MEGABYTES='
    /^[0-9a-f]+-/ { part = $6 ~ /^\/(usr|var)\// ? $6 " " $3 : "" }
    /^Rss:/ { resident = $2 }
    /^Anonymous:/ && part && resident - $2 > parts[part] { parts[part] = resident - $2 }
    /^Pss_(Anon|Shmem):/ { data += $2 }
    END { for (part in parts) files += parts[part]; printf "%d %d\n", data * 1024 / 1e6, files * 1024 / 1e6 }'

memory_within_budget() {
    local node data files
    start_writers
    for node in $(members); do
        read -r data files < <(on "$node" "grep -lsE 'windlass-(etcd|patroni|postgresql-guard).service' /proc/[0-9]*/cgroup |
            sed 's/cgroup/smaps/p; s/\$/_rollup/' | xargs cat 2>/dev/null" | awk "$MEGABYTES")
        progress "$node: etcd, Patroni, its guard and PostgreSQL use $data MB, and $files MB for programs and libraries"
        ((data > 20 && data + files <= 200)) || fail 'the limit is 200 MB'
    done
    stop_writers
}
