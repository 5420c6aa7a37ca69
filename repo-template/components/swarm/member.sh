#!/bin/sh
# member.sh restart|bootstrap|invite|join|forget|remove|erase_preview: the steps that change this machine's part in the swarm.
set -eu
data=/var/lib/docker/swarm
# The swarm's id and join token, for the day when $data is damaged.
spare=/var/lib/windlass-swarm
address='' listen='' peers='' overlay_pool=''
# shellcheck disable=SC1091 # written by the component, and gone before `remove`
[ "$1" = remove ] || . /etc/windlass/swarm/cluster

fail() { echo "$*" >&2; exit 1; }
swarm() { timeout 30 docker info --format "{{with .Swarm}}$1{{end}}"; }
has_data() { [ -e "$data/docker-state.json" ] || [ -d "$data/raft" ]; }
stop_docker() { systemctl stop docker.socket docker.service; }

# retry SECONDS COMMAND...
retry() {
    deadline=$(($(date +%s) + $1))
    shift
    until "$@"; do
        [ "$(date +%s)" -lt "$deadline" ] || return 1
        sleep 1
    done
}

start_docker() {
    # This reloads the units once. Enabling the SysV script too would reload them twice more.
    SYSTEMCTL_SKIP_SYSV=1 systemctl enable --quiet docker.service
    systemctl reset-failed docker.service docker.socket 2>/dev/null || true
    systemctl restart docker.service
}

# From version 29, a new Docker takes containerd's image store, in which `stacks` cannot search a container for unsaved data.
# It stays with overlay2 if that folder is not empty. `containerd-snapshotter: false` in daemon.json would also switch the
# nodes that have images in the other store, and hide those.
prefer_overlay2() {
    ! grep -qsE '"(containerd-snapshotter|storage-driver)"' /etc/docker/daemon.json || return 0
    ! has_data && [ "$(dockerd --version | sed -E 's/[^0-9]*([0-9]+).*/\1/')" -ge 29 ] || return 0
    # Where overlay2 cannot work, Docker would not start.
    case $(stat -f -c %T /var/lib/docker 2>/dev/null || stat -f -c %T /var/lib) in ext2/ext3 | xfs | btrfs) ;; *) return 0 ;; esac
    # A roll installs Docker without starting it, but a provider's image may have.
    if [ -z "$(ls -A /var/lib/docker/containers /var/lib/docker/engine-id 2>/dev/null)" ] ||
        [ "$(timeout 60 docker info --format '{{.Driver}} {{.Images}} {{.Containers}}')" = 'overlayfs 0 0' ]; then
        mkdir -p /var/lib/docker/overlay2/l
    fi
}

# Restarts Docker, and fails if it cannot load its swarm. Without a leader it can.
loads_swarm() {
    start_docker || return
    run=$(systemctl show --property=InvocationID --value docker)
    report=$(swarm '{{.LocalNodeState}} {{.Error}}') || return
    case $report in error* | *"can't initialize raft node"*) echo "$report" >&2 && return 1 ;; esac
    [ "$run" = "$(systemctl show --property=InvocationID --value docker)" ]
}

# Stops Docker and moves the swarm's folder to $aside.
set_aside() {
    stop_docker
    aside=$data.$(date -u +%Y%m%dT%H%M%SZ)
    if has_data; then
        mv -T "$data" "$aside"
        echo "the former swarm data is kept in $aside"
    fi
}

# put_back WHY: undoes set_aside and fails. An empty node could be taken for one that never had a swarm.
put_back() {
    stop_docker
    if [ -d "$aside" ]; then rm -rf "$data" && mv -T "$aside" "$data"; fi
    start_docker || true
    fail "$1"
}

# No swarm would ever remove the containers of a former one. Their volumes stay.
start_empty() {
    start_docker &&
        docker ps --all --quiet --filter label=com.docker.swarm.task | xargs -r docker rm --force >/dev/null
}

keep_spare() (
    umask 077
    mkdir -p "$spare"
    docker swarm join-token --quiet manager >"$spare/token.new" || exit
    swarm '{{.Cluster.ID}}' >"$spare/id.new" || exit
    sync "$spare/token.new" "$spare/id.new"
    mv "$spare/token.new" "$spare/token"
    mv "$spare/id.new" "$spare/id"
)

init() {
    docker swarm init "$@" --advertise-addr "$address" --listen-addr "$listen:2377" --data-path-addr "$address" \
        --default-addr-pool "$overlay_pool" --task-history-limit 3 >/dev/null
}

# join_at ADDRESS...: with $token. Through the API, because `docker swarm join` shows the token in the process list.
join_at() {
    remotes=$(printf '"%s:2377",' "$@")
    printf '{"AdvertiseAddr":"%s:2377","ListenAddr":"%s:2377","DataPathAddr":"%s","RemoteAddrs":[%s],"JoinToken":"%s"}' \
        "$address" "$listen" "$address" "${remotes%,}" "$token" |
        curl --silent --show-error --fail-with-body --max-time 60 --noproxy '*' --unix-socket /run/docker.sock \
            --header 'Content-Type: application/json' --data-binary @- http://localhost/swarm/join ||
        echo "waiting, because after 20 seconds Docker goes on joining in the background"
    retry 60 has_leader
}

# Lines "ID ADDRESS MANAGER-ADDRESS" of all nodes but this one.
others() {
    self=$(swarm '{{.NodeID}}')
    ids=$(docker node ls --quiet)
    # shellcheck disable=SC2086 # a word each
    docker node inspect --format '{{.ID}} {{.Status.Addr}} {{with .ManagerStatus}}{{.Addr}}{{end}}' $ids | sed "/^$self /d"
}

# A manager can be removed only once it has left raft, which follows its demotion after a moment.
# After --force-new-cluster it has left already, and the demotion fails.
drop_node() {
    docker node demote "$1" >/dev/null || true
    docker node rm --force "$1" >/dev/null
}

# drop_nodes [ADDRESS]: removes the other nodes, or those with this address.
drop_nodes() {
    list=$(others)
    for id in $(echo "$list" | awk -v at="${1:-}" 'at == "" || $2 == at || $3 == at ":2377" { print $1 }'); do
        retry 60 drop_node "$id"
    done
}

has_leader() { timeout 10 docker node ls >/dev/null 2>&1; }

# Joins as a new node in the place of the damaged one, which succeeds only while the others have a quorum.
rejoin() {
    if [ -z "$peers" ] || [ ! -s "$spare/token" ]; then fail "Docker cannot load its swarm, and knows no other manager"; fi
    token=$(cat "$spare/token")
    set_aside
    # shellcheck disable=SC2086 # a word each
    if ! { start_empty && join_at $peers; }; then
        put_back "Docker cannot load its swarm, and could not join the other managers again"
    fi
    drop_nodes "$address"
}

# Whether this is a swarm of one node whose address has changed, as from the loopback to a new mesh.
has_moved() {
    systemctl is-active --quiet docker || return
    # One query, so that a Docker that stops answering is not taken for one with another address.
    found=$(swarm '{{.Nodes}} {{.NodeAddr}}') || return
    case $found in "1 $address") return 1 ;; '1 '?*) ;; *) return 1 ;; esac
}

new_swarm() {
    set_aside
    start_empty || put_back "Docker does not start, even without a swarm"
    init || put_back "Docker does not create a swarm"
}

restart() {
    case ${WINDLASS_STEP:-apply} in
    join)
        set_aside
        start_empty
        ;;
    start) loads_swarm || rejoin ;;
    # Raft keeps a manager's first address, even with --force-new-cluster, so nobody could join the old swarm.
    *) if has_moved; then new_swarm; else start_docker; fi ;;
    esac
    # The token may have been rotated.
    if has_leader; then keep_spare || true; fi
}

bootstrap() {
    if [ ! -e "$data/docker-state.json" ] || ! loads_swarm || [ "$(swarm '{{.ControlAvailable}}')" != true ]; then
        new_swarm
    else
        init --force-new-cluster
        retry 60 has_leader
        # Their tasks move here, and their certificates are refused from now on.
        drop_nodes
    fi
    retry 60 keep_spare
}

case $1 in
restart | bootstrap)
    # First, so that a missing address is not taken for damaged data.
    /usr/local/sbin/windlass-docker-ready "$listen"
    prefer_overlay2
    "$1"
    ;;
invite)
    token=$(docker swarm join-token --quiet manager)
    echo "$token $address"
    ;;
join)
    read -r token manager
    join_at "$manager"
    retry 60 keep_spare
    ;;
forget) drop_nodes "${WINDLASS_ADDRESS:?}" ;;
erase_preview)
    if has_data; then kept="its swarm data is kept as $data.DATE"; else kept="it has no swarm data to keep"; fi
    echo "$kept. Images and named volumes stay; its containers are replaced"
    ;;
remove)
    systemctl disable --quiet docker.socket docker.service
    set_aside
    rm -rf "$spare" /etc/systemd/system/containerd.service.d/10-windlass.conf
    # Docker leaves its bridges, whose routes may hide a network. It makes them again if it is started.
    for bridge in docker0 docker_gwbridge; do ip link delete "$bridge" 2>/dev/null || true; done
    ;;
*) fail "unknown step: $1" ;;
esac
