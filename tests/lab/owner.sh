# shellcheck shell=bash
# The ways into a lab with an installed worker. Needs LAB, its number, and WORKER, the worker's node.
shopt -s inherit_errexit
# shellcheck source=tests/lab/wait.sh
. "$(dirname "${BASH_SOURCE[0]}")/wait.sh"

DIR=/run/windlass-lab/$LAB
# The owner's home folder. It is on the disk, and goes with the lab.
OWNER=/var/lib/windlass-lab/$LAB/owner

export HOME=$OWNER PATH=$OWNER/bin:$PATH WINDLASS_IDENTITY=$DIR/key no_proxy='*'
unset XDG_CONFIG_HOME XDG_STATE_HOME XDG_CACHE_HOME

fail() {
    echo "$*" >&2
    return 1
}

# contains TEXT COMMAND...: the command succeeds and prints this text.
contains() {
    local printed
    if printed=$("${@:2}" 2>&1) && [[ $printed == *"$1"* ]]; then return; fi
    fail "${*:2}: expected \"$1\", got: ${printed:0:1500}"
}

# eventually SECONDS COMMAND...: `set -e` does not apply within the command.
eventually() {
    local printed
    keep_trying "$1" 3 keep_printed "${@:2}" || fail "${*:2}: still fails after $1 s: $printed"
}
keep_printed() { printed=$("$@" 2>&1); }

public() { echo "10.81.$LAB.1${1#vps}"; }
root_of() { echo "$DIR/nodes/$1/root"; }
outside() { nsenter --net="/run/netns/windlass-lab-$LAB" "$@"; }

# in_background NAME COMMAND...: on the internet, where it ends with the lab.
in_background() { outside setsid --fork "${@:2}" </dev/null >"$OWNER/$1.log" 2>&1; }

init_of() {
    local file pid
    for file in /sys/fs/cgroup/{,*/}"windlass-lab-$LAB-$1"/payload/init.scope/cgroup.procs; do
        [ -e "$file" ] || continue
        while read -r pid; do
            # In a trap, a bare `return` has the status of the command that failed.
            if grep -qs '^NSpid:.*\s1$' "/proc/$pid/status"; then echo "$pid" && return 0; fi
        done <"$file"
    done
    fail "$1 is not running"
}

# on NODE SCRIPT: at its console, so also while it is cut off.
on() {
    local init
    init=$(init_of "$1") || return
    # shellcheck disable=SC2016 # the inner shell forks, for the reason in tests/src/lab/node.rs
    env -i HOME=/root LC_ALL=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
        nsenter --target "$init" --mount --uts --ipc --net --pid --root --wd --no-fork -- sh -c 'sh -c "$0"; exit $?' "$2"
}

api() { on "$WORKER" "curl -fsS --max-time 20 'http://127.0.0.1:8320$1'"; }
worker_idle() { api /api/v1/clusters/example | jq -e '.live == null' >/dev/null; }
healthy() { contains '"state":"ok"' api /api/v1/summary; }
alerts() { cat "$(root_of "$WORKER")/var/log/alerts"; }

# outcome_of COMMIT: of its first roll.
outcome_of() {
    api '/api/v1/rolls?cluster=example&limit=10' | jq -er --arg commit "$1" 'map(select(.commit == $commit))[-1].outcome'
}

# push SUBJECT: commits everything, pushes, and prints the outcome.
push() {
    local commit
    git add --all && git commit --quiet --allow-empty --message "$1" && git push --quiet -o no-wait >&2 &&
        commit=$(git rev-parse HEAD) && eventually 1500 outcome_of "$commit" && outcome_of "$commit"
}

# own_service NODE NAME COMMAND: a service that the repository does not manage.
own_service() {
    printf '[Service]\nExecStart=%s\nRestart=always\n[Install]\nWantedBy=multi-user.target\n' "$3" \
        >"$(root_of "$1")/etc/systemd/system/$2.service"
    on "$1" "systemctl --quiet enable --now $2"
}

# sync_components [NAME...]: for trying a change in a kept lab.
sync_components() {
    local name templates
    templates=$(dirname "${BASH_SOURCE[0]}")/../../repo-template/components
    [ $# != 0 ] || set -- components/*
    for name in "${@#components/}"; do
        if [ -e "components/$name/.origin" ]; then cp -r "$templates/$name" components; fi
    done
}
