#!/bin/sh
# member.sh bootstrap|invite|join|forget ADDRESS, or drain|restart|reload|remove|erase_preview: the steps that change the pool or this brick.
set -eu
# Otherwise each `gluster` starts Python to detect geo-replication, which takes most of its time.
export PYTHON=/bin/false
brick=/srv/brick/shared
config=/var/lib/glusterd
# While it exists, state.sh reports no member, so an interrupted join is repeated.
joining=$config/windlass-joining
options_before=/var/lib/windlass-gluster.options
patience=420

volume() { gluster --mode=script volume "$@"; }
bricks() { sed -n 's/^brick-[0-9]*=\([^:]*\):.*/\1/p' "$config/vols/shared/info" 2>/dev/null || true; }
has_brick() { bricks | grep -qxF "$1"; }
count() { bricks | wc -l; }
brick_runs() { pgrep -f "^[^ ]*glusterfsd .*--brick-name $brick " >/dev/null; }

# retry SECONDS COMMAND...: glusterd refuses a command while any node runs another. Prints the last failure.
retry() {
    deadline=$(($(date +%s) + $1))
    shift
    until output=$("$@" 2>&1); do
        if [ "$(date +%s)" -ge "$deadline" ]; then echo "$output" >&2 && return 1; fi
        sleep 2
    done
}

restart_glusterd() {
    systemctl enable --quiet glusterd
    systemctl reset-failed glusterd 2>/dev/null || true
    systemctl restart glusterd
}

start_client() {
    systemctl enable --quiet windlass-shared windlass-gluster-repair
    systemctl start windlass-shared
    systemctl restart windlass-gluster-repair
}

# glusterd silently leaves a peer out of a change until it has finished its handshake with that peer.
peers_are_ready() {
    ready=$(gluster peer status | grep -c 'Peer in Cluster (Connected)') || true
    [ "$(count)" -gt 0 ] && [ "$ready" -ge "$(bricks | grep -cvxF "$1")" ]
}

set_options() {
    # The volume would keep an option that was taken out of the file, also after a rollback.
    touch "$options_before"
    while read -r name _; do
        if grep -q "^$name " /etc/windlass/gluster/options || ! grep -q "^$name=" "$config/vols/shared/info"; then continue; fi
        retry 60 volume reset shared "$name" </dev/null
    done <"$options_before"
    cp /etc/windlass/gluster/options "$options_before"
    while read -r name value; do
        # A volume of one brick has no options for replication.
        case $name in cluster.*) [ "$(count)" -gt 1 ] || continue ;; esac
        grep -qxF "$name=$value" "$config/vols/shared/info" || retry 60 volume set shared "$name" "$value" </dev/null
    done </etc/windlass/gluster/options
}

# Without this, healing compares every name in a changed folder. GlusterFS enables it by default only for a volume
# that is created with several bricks, and refuses it while anything waits for healing.
try_granular_healing() {
    if [ "$(count)" -le 1 ] || grep -q '^cluster.granular-entry-heal=' "$config/vols/shared/info"; then return; fi
    retry 6 volume heal shared granular-entry-heal enable || true
}

# Stops everything, and makes this machine a stranger to the pool.
leave_pool() {
    for unit in windlass-gluster-repair windlass-shared glusterd; do
        [ "$(systemctl is-enabled "$unit" 2>&1)" = disabled ] || systemctl disable --quiet "$unit" 2>/dev/null || true
        if [ "$(systemctl is-active "$unit")" != inactive ]; then systemctl stop "$unit"; fi
    done
    if [ -n "$(find "$config/vols" "$config/peers" -mindepth 1 2>/dev/null)" ]; then
        rm -rf "$config.left"
        cp -a "$config" "$config.left"
        rm -rf "$config/glusterd.info" "$config"/vols/* "$config"/peers/*
    fi
}

is_healed() {
    windlass-gluster healed && return
    volume heal shared >/dev/null 2>&1
    return 1
}

# A client finds a restarted brick only after some seconds, and until then needs the others for its quorum.
clients_are_back() {
    [ "$(volume status shared clients | sed -n 's/^Clients connected *: *//p' | sort -u | wc -l)" = 1 ]
}

# The entries that wait for healing, each with its brick. Fails while a brick is offline, because they cannot be healed then.
unhealed() {
    listed=$(volume heal shared info) || return
    ! printf '%s\n' "$listed" | grep '^Status:' | grep -qv ': Connected' || return
    printf '%s\n' "$listed" | awk '$1 == "Brick" { name = $2 } /^[\/<]/ { print name, $0 }' | sort -u
}

# Without the files that are listed for a moment while they are written.
backlog() {
    first=$(unhealed) && sleep 2 && second=$(unhealed) || return
    printf '%s\n' "$first" "$second" | sort | uniq -d
}

# has_progress BEFORE AFTER: an entry has left the backlog, or a large file is being copied.
has_progress() {
    case $2 in *'Possibly undergoing heal'*) return ;; esac
    printf '%s\n' "$1" "$2" "$2" | sort | uniq -u | grep -q .
}

# while_healing COMMAND...: retries it until healing has made no progress for $patience seconds.
while_healing() {
    ! retry 10 "$@" 2>/dev/null || return 0
    before=$(backlog) || true
    until retry "$patience" "$@"; do
        after=$(backlog) && has_progress "$before" "$after" || return
        before=$after
    done
}

# This brick may have the only good copy of a file. One that does not run has nothing to give.
drain() {
    if [ "$(count)" -le 1 ] || ! brick_runs; then return; fi
    while_healing is_healed
    retry 20 clients_are_back || true
    try_granular_healing
}

# The former brick is kept, and healing writes about as much again to the same disk.
require_room_for_copy() {
    [ -d "$brick" ] || return 0
    used=$(du -sxm "$brick" | cut -f 1)
    free=$(($(df --block-size=1M --output=avail "$brick" | tail -n 1)))
    [ "$free" -le $((used + used / 10)) ] || return 0
    echo "the former brick ($used MiB) is kept, and $free MiB are too little for a new one: make room, or move $brick to another disk" >&2
    return 1
}

erase_preview() {
    if [ -n "$(ls -A "$brick" 2>/dev/null)" ]; then
        echo "its files are kept in $brick.DATE; it joins only if the disk has room for them twice"
    else
        echo "it has no files to keep: $brick is empty, or its disk is not mounted"
    fi
}

restart() {
    case ${WINDLASS_STEP:-apply} in
    join)
        require_room_for_copy
        leave_pool
        # Old files must not flow into the volume.
        if [ -d "$brick" ] && ! rmdir "$brick" 2>/dev/null; then
            aside=$brick.$(date -u +%Y%m%dT%H%M%SZ)
            mv -T "$brick" "$aside"
            echo "the former brick is kept in $aside"
        fi
        restart_glusterd
        return
        ;;
    # Again, because a rollback must wait too.
    apply) drain ;;
    esac
    restart_glusterd
    start_client
    set_options
}

reload() {
    systemctl daemon-reload
    set_options
    systemctl try-restart windlass-gluster-repair
}

bootstrap() {
    if ! has_brick "$1" || [ ! -d "$brick/.glusterfs" ]; then leave_pool; fi
    rm -f "$joining"
    restart_glusterd
    mkdir -p "$brick"
    # `force` allows a brick on the root file system.
    has_brick "$1" || retry 30 volume create shared "$1:$brick" force
    set_options
    retry 30 volume start shared force
    start_client
    retry 60 windlass-gluster mounted
}

# With add-brick, GlusterFS marks the new brick as the one to be healed, so it is never a source.
add_brick() {
    has_brick "$1" && return
    [ "$(count)" -gt 0 ] || { echo "the pool has not sent its volume"; return 1; }
    volume add-brick shared replica $(($(count) + 1)) "$1:$brick" force
}

join() {
    touch "$joining"
    sync "$config"
    mkdir -p "$brick"
    # A peer that missed the new brick would write past it. One that is down catches up when it returns.
    retry 90 peers_are_ready "$1" || echo "going on without the peers that are not connected"
    # add-brick marks the volume for healing seconds before the peers learn of the brick. If their self-heal daemons
    # run in between, they discard the mark, and the brick stays empty. set_options turns them on again.
    trap 'set_options; exit 143' TERM
    if [ "$(count)" -gt 1 ]; then retry 60 volume set shared cluster.self-heal-daemon off; fi
    retry 120 add_brick "$1" || { set_options; return 1; }
    set_options
    start_client
    rm "$joining"
    sync "$config"
    # Until the brick is filled, reads come from the others. Other services' steps wait for this one.
    if retry 10 is_healed; then try_granular_healing; else echo "healing goes on in the background"; fi
}

# Whether the brick at $1 is offline, or has nothing that the others lack.
is_dispensable() {
    report=$(volume heal shared info summary) || return
    echo "$report" | awk -v name="$1:$brick" '
        $1 == "Brick" { is_it = $2 == name }
        is_it && /^Total Number of entries/ && $NF + 0 > 0 { print name " still has " $NF " entries to heal"; exit 1 }'
}

remove_brick() { ! has_brick "$1" || volume remove-brick shared replica $(($(count) - 1)) "$1:$brick" force; }
detach() { ! grep -qsxF "hostname1=$1" "$config"/peers/* || gluster --mode=script peer detach "$1" force; }

forget() {
    # Its join may have ended while healing was paused.
    set_options
    # If this fails, healing goes on and Windlass repeats the step.
    if has_brick "$1"; then retry "$patience" is_dispensable "$1"; fi
    # A lock that nobody releases expires after three minutes.
    retry 200 remove_brick "$1"
    retry 60 detach "$1"
}

# After a resync the pool may still list the node's former identity, and would then ignore the probe.
invite() {
    if has_brick "$1"; then forget "$1"; fi
    gluster --mode=script peer probe "$1"
}

remove() {
    leave_pool
    # systemd may have forgotten the unit's file by now, and with it how to unmount.
    umount --lazy --quiet --no-canonicalize /srv/shared 2>/dev/null || true
    if [ -d /srv/shared ]; then chattr -i /srv/shared && rmdir --ignore-fail-on-non-empty /srv/shared; fi
}

case $1 in
bootstrap | invite | join | forget) "$1" "${2:?}" ;;
drain | restart | reload | remove | erase_preview) "$1" ;;
*) exit 2 ;;
esac
