#!/bin/sh
# repair-plan.sh FROM NAME=ADDRESS…: prints the steps of the task `repair`, which repair.sh carries out. It changes nothing.
set -eu
from=$1
shift
members=$*

fail() { echo "error: $*" >&2; exit 1; }
address_of() { for member in $members; do [ "${member%=*}" != "$1" ] || echo "${member#*=}"; done; }
step() { printf '{ "value": "%s", "nodes": ["%s"], "on_failure": "Correct that, and run the same command again."%s }\n' "$2" "$1" "${3:-}"; }

# With such keys, the primary keeps its lock, so no member that lacks commits is promoted. Only a primary has port 8009 open.
names_running_primary() { # ADDRESS
    leader=$(windlass-etcdctl --endpoints="https://$1:2379" get /windlass/postgresql/leader --print-value-only 2>/dev/null) || return
    primary=$(address_of "$leader")
    [ -n "$primary" ] && timeout 3 bash -c ": </dev/tcp/$primary/8009" 2>/dev/null
}

for candidate in $members; do
    if [ -z "$from" ] && names_running_primary "${candidate#*=}"; then from=${candidate%=*}; fi
done
[ -n "$from" ] || fail "PostgreSQL has no primary. Add from=NODE, the node with its newest data in \`windlass run postgresql status\`"
source=$(address_of "$from")
[ -n "$source" ] || fail "$from is not a member of etcd"
[ "$(sh compare.sh "$source" "$source")" = same ] || fail "etcd on $from is down or has no majority: see \`windlass status\`"

# A member that is down may be left over from an interrupted repair. It goes first, because that costs no vote.
staying='' replaced=''
for candidate in $members; do
    name=${candidate%=*}
    case $(sh compare.sh "$source" "${candidate#*=}") in
    same) staying="$staying $name" ;;
    diverged) replaced="$replaced $name" ;;
    unreachable) replaced="$name $replaced" ;;
    *) fail "$name and $from are in separate clusters: see \`windlass status\`" ;;
    esac
done
[ "$(sh compare.sh "$source" "$source")" = same ] || fail "etcd on $from has stopped responding"
if [ -z "$replaced" ]; then
    echo "{ \"groups\": [{ \"run\": [$(step "$from" agree)] }] }"
    exit
fi

# These also show that every node is reachable, before anything changes.
preview() {
    for name in $staying; do step "$name" "preview-staying"; done
    for name in $replaced; do step "$name" "preview-replaced $from"; done
}

# A new member is filled by the leader, which may be any member. So all that differ leave before the first returns.
changes() {
    for name in $staying; do step "$name" forget-log; done
    for name in $replaced; do step "$from" "forget $name $(address_of "$name")"; done
    for name in $replaced; do
        step "$name" rejoin ", \"peer\": $(step "$from" "invite $name $(address_of "$name")")"
        step "$name" "verify $source"
    done
}

echo "{ \"groups\": [{ \"prepare\": [$(preview | paste -sd,)], \"run\": [$(changes | paste -sd,)] }] }"
