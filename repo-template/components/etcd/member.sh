#!/bin/sh
# The steps in a member's life. A new member is a learner until it has caught up, so a join that
# fails cannot cost the cluster its majority.
set -eu
config=/etc/windlass/etcd
data=/var/lib/windlass-etcd
first=/run/windlass-etcd.first

fail() { echo "$*" >&2; exit 1; }
setting() { sed -n "s/^$1=//p" $config/settings; }
peer_url() { echo "https://$1:2380"; }
own_id() { windlass-etcdctl endpoint status | awk -F ', ' '{ print $2 }' | grep .; }

# Prints the IDs of the members whose line in `member list` contains $1.
ids_with() {
    members=$(windlass-etcdctl member list) || return
    echo "$members" | grep -F -- "$1" | cut -d , -f 1
}

# etcd refuses changes during an election, and for five seconds after a member has connected.
patiently() { # PROBLEM COMMAND…: sets output
    problem=$1 deadline=$(($(date +%s) + 60))
    shift
    until output=$("$@" 2>&1); do
        if [ "$(date +%s)" -ge $deadline ]; then
            journalctl --no-pager -q -u windlass-etcd -n 8 -o cat >&2
            fail "$problem ($(echo "$output" | tail -n 1))"
        fi
        sleep 0.5
    done
}

# Its unit's file may be missing.
stop() { systemctl stop windlass-etcd 2>/dev/null || ! systemctl is-active --quiet windlass-etcd; }

start() { # SETTING…: for this start only
    if systemctl is-enabled --quiet etcd 2>/dev/null; then systemctl disable --quiet --no-reload etcd; fi
    # This also reloads the units.
    systemctl enable --quiet windlass-etcd
    trap 'rm -f $first' EXIT
    printf '%s\n' "$@" >$first
    systemctl restart windlass-etcd || fail "$(journalctl --no-pager -q -u windlass-etcd -n 8 -o cat)"
    rm $first
}

report() { echo "$*" | tee -a "${WINDLASS_PROGRESS:-/dev/null}" || true; }

# What a failed join or bootstrap has left must not replace the kept copy.
mark_unfinished() { install -d -m 700 -o etcd -g etcd $data && touch $data/unfinished; }
is_worth_keeping() { [ -d $data/member ] && { [ ! -e $data/unfinished ] || [ ! -d $data.left ]; }; }

preview() {
    if is_worth_keeping; then
        echo "a copy is kept in $data.left, in place of any earlier one"
    else
        echo "no copy is kept, because it has no data from a completed join"
    fi
}

# One copy is kept.
put_data_aside() {
    stop
    rm -f /etc/systemd/system/multi-user.target.wants/windlass-etcd.service
    if is_worth_keeping; then
        rm -rf $data.left
        mv $data $data.left
        report "etcd keeps its former data in $data.left"
    else
        rm -rf $data
    fi
    rm -f $config/issued $config/current.pem $config/previous.pem
}

save() { # NAME VALUE
    echo "$2" >"$data/$1.new"
    sync "$data/$1.new"
    mv "$data/$1.new" "$data/$1"
    sync $data
}

announce_address() {
    member=$(own_id) && windlass-etcdctl member update "$member" --peer-urls="$(peer_url "$(setting ADDRESS)")"
}

# An ordinary start must not wait for a majority: after an outage the members are started in turn.
follow_address() {
    [ "$(cat $data/address 2>/dev/null)" != "$(setting ADDRESS)" ] || return 0
    rm -f $data/address
    patiently "etcd cannot announce its address" announce_address
    save address "$(setting ADDRESS)"
}

remove_members() { # TEXT of their lines
    ids=$(ids_with "$1") || return
    for member in $ids; do windlass-etcdctl member remove "$member" || return; done
}

# There can be only one learner, and any other is left over from a failed join.
add_learner() {
    url=$(peer_url "$WINDLASS_ADDRESS")
    remove_members ", $url, " && remove_members ', , true' && remove_members ':2379, true' &&
        windlass-etcdctl member add "$WINDLASS_MEMBER" --learner --peer-urls="$url"
}

# Only a voter serves reads.
promote() { # ENDPOINT ID
    windlass-etcdctl --endpoints="$1" member promote "$2" || windlass-etcdctl get health
}

minor_version() { sed -n 's/.* 3\.\([0-9]*\)\.[0-9].*/\1/p' | sort -n | head -n 1; }

# After a crash, a forced start drops log entries that are already applied, so a member that replayed the log would get
# other keys. A restart forgets the log up to the last snapshot, and new members then copy the keys instead.
forget_log() { # SETTING…: for the first of its two starts
    start ETCD_SNAPSHOT_COUNT=1 "$@"
    # Its keys may be stale, and elect a PostgreSQL member that lacks commits. This tells the others not to rewind.
    patiently "etcd does not start" windlass-etcdctl put /windlass/postgresql/etcd-override "$(cat /proc/sys/kernel/random/uuid)"
    start
    patiently "etcd does not start" windlass-etcdctl get health
    rm -f $data/forced
}

bootstrap() {
    # etcd's own cluster ID cannot be read while it is stopped, and survives a manual override.
    id=$(cat /proc/sys/kernel/random/uuid)
    if [ -s $data/id ] && [ -d $data/member/wal ]; then
        [ -n "${WINDLASS_GIVEN_UP:-}" ] || { restart; return; }
        # This keeps the keys and removes the other members. These stop as soon as they reach this one.
        save forced yes
        forget_log ETCD_FORCE_NEW_CLUSTER=true
    else
        put_data_aside
        mark_unfinished
        start ETCD_INITIAL_CLUSTER_STATE=new "ETCD_INITIAL_CLUSTER_TOKEN=$id"
        patiently "etcd does not start" windlass-etcdctl get health
    fi
    follow_address
    save id "$id"
    rm -f $data/unfinished
}

invite() {
    # An override that was interrupted after the forced start already counts as done.
    [ ! -e $data/forced ] || forget_log
    patiently "etcd adds a member only while all others are reachable" add_learner
    peers=$(echo "$output" | sed -n 's/^ETCD_INITIAL_CLUSTER="\(.*\)"$/\1/p')
    voters=$(windlass-etcdctl member list | awk -F ', ' '$6 == "false" { print $5 }' | paste -sd,)
    oldest=$(windlass-etcdctl --endpoints="$voters" endpoint status | minor_version)
    echo "$(cat $data/id) $(setting ETCD_ADVERTISE_CLIENT_URLS) $peers ${oldest:-0}"
}

join() {
    read -r id inviter peers oldest
    [ "$(dpkg-query -W -f ' ${Version}\n' etcd-server | minor_version)" -ge "$oldest" ] ||
        fail "all members run etcd 3.$oldest, which an older etcd cannot join. Upgrade Debian on this node: windlass help node-upgrades"
    mark_unfinished
    start "ETCD_INITIAL_CLUSTER=$peers"
    patiently "etcd does not reach the other members" own_id
    member=$output
    save address "$(setting ADDRESS)"
    save id "$id"
    patiently "etcd does not catch up" promote "$inviter" "$member"
    rm $data/unfinished
}

forget() {
    [ "$WINDLASS_ADDRESS" != "$(setting ADDRESS)" ] || fail "$WINDLASS_MEMBER has the address of this node"
    # Saves an election. It fails unless the leaving member is the leader.
    windlass-etcdctl --endpoints="https://$WINDLASS_ADDRESS:2379" --command-timeout=2s move-leader "$(own_id)" >/dev/null 2>&1 || true
    patiently "etcd cannot remove $WINDLASS_MEMBER" remove_members ", $(peer_url "$WINDLASS_ADDRESS"), "
}

restart() {
    if [ "${WINDLASS_STEP:-}" = join ]; then
        put_data_aside
    else
        start
        follow_address
    fi
}

case $1 in
remove)
    put_data_aside
    rm -f $config/node.key $config/node.crt $config/ca.crt
    ;;
bootstrap | invite | join | forget | forget_log | preview | restart) "$1" ;;
esac
