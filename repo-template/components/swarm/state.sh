#!/bin/sh
# What this machine is in its swarm.
set -eu
data=/var/lib/docker/swarm
silent() { echo "$*" >&2; exit 1; }
unit() { systemctl show --property="$1" --value docker; }

# The certificate has the swarm's id, also while Docker is stopped or has no leader.
out() {
    [ -e "$data/docker-state.json" ] || { echo none; exit; }
    id=$(openssl x509 -noout -subject -nameopt multiline -in "$data/certificates/swarm-node.crt" 2>/dev/null |
        sed -n 's/^ *organizationName *= *//p')
    [ -n "$id" ] || id=$(cat /var/lib/windlass-swarm/id 2>/dev/null) || id=unknown
    echo "out id=$id${1:+ $1}"
    exit
}

# An answer has no room for a reason, but `windlass status` shows this list, in which Windlass knows no machine.
damaged() { out members=unreadable:damaged-swarm-data; }

# `out` has Docker restarted, which would only delay a manager that is still looking for the others.
out_unless_starting() {
    started=$(date -d "$(unit ActiveEnterTimestamp)" +%s)
    [ $(($(date +%s) - started)) -ge 60 ] || silent "$*"
    out
}

# Some damage ends dockerd at each start, so the unit never leaves `activating`.
starting() {
    [ "$(unit NRestarts)" -ge 3 ] || silent "docker is starting"
    journalctl --unit=docker --boot --since=-1min --output=cat --no-pager |
        grep -qE '^panic: |(Error|failed to) (start|creat)[a-z]* cluster component' || out
    damaged
}

# Only managers count: after --force-new-cluster the former ones are still listed, and may be a swarm of their own.
managers() {
    ids=$(timeout 8 docker node ls --quiet --filter role=manager) || return
    # shellcheck disable=SC2086 # a word each
    timeout 5 docker node inspect --format '{{with .ManagerStatus}}{{.Addr}} {{.Reachability}} {{$.Status.State}} {{$.ID}}{{end}}' $ids
}

# The usual answer in one request; the client's three commands take many times the processor time.
ready_manager() {
    {
        # Otherwise it loads every CA of the system.
        SSL_CERT_FILE=/dev/null openssl x509 -noout -subject -nameopt multiline -in "$data/certificates/swarm-node.crt" &&
            curl -qfsm 2 --noproxy '*' --unix-socket /run/docker.sock -G --data-urlencode 'filters={"role":["manager"]}' http://docker/nodes |
            grep -oE '"ID":"[a-z0-9]+","Version":[{]|"Status":[{]"State":"[a-z]+"|"ManagerStatus":[{][^}]*'
    } 2>/dev/null | awk -F '"| = ' '
        /^ *organizationName/ { swarm = $2 }
        /^ *commonName/ { self = $2 }
        $2 == "ID" { id = $4; state = "" }
        $2 == "Status" { state = $6 }
        $2 == "ManagerStatus" && match($0, /[^"]*:2377"/) {
            addresses = addresses "\n" substr($0, RSTART, RLENGTH - 6)
            if (id == self && state == "ready" && /"Reachability":"reachable"/) is_in = 1
        }
        END { if (!is_in) exit 1; print swarm addresses }'
}

case $(unit ActiveState) in
active) ;;
inactive | failed) out ;;
activating) starting ;;
*) silent "docker is stopping" ;;
esac

if found=$(ready_manager); then
    echo "$found" | { read -r swarm && echo "in id=$swarm members=$(sort -u | paste -sd,)"; }
    exit
fi

format='{{with .Swarm}}{{.LocalNodeState}}|{{.ControlAvailable}}|{{.NodeID}}|{{with .Cluster}}{{.ID}}{{end}}|{{.Error}}{{end}}'
info=$(timeout 15 docker info --format "$format") || silent "docker does not respond"
IFS='|' read -r state is_manager self swarm error <<END
$info
END
case "$state $is_manager $error" in
inactive*) echo none ;;
locked*) silent "the swarm is locked: run docker swarm unlock" ;;
*'address already in use'* | *'cannot assign requested address'* | *'no space left'*) out ;;
error* | *"can't initialize raft node"*) damaged ;;
'active true ')
    list=$(managers) || out_unless_starting "the swarm has no leader yet"
    echo "$list" | grep -q " reachable ready $self\$" || silent "this manager is not ready yet"
    echo "in id=$swarm members=$(echo "$list" | sed -n 's/:2377 .*//p' | sort -u | paste -sd,)"
    ;;
*) out_unless_starting "the swarm is $state${error:+: $error}" ;;
esac
