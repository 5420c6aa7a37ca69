# shellcheck shell=bash disable=SC2034 # the other files use the variables
# The ways into a whole-stack lab. Needs LAB, its number, and STACK, this folder.
shopt -s inherit_errexit

DIR=/run/windlass-lab/$LAB
# The owner's home folder. It is on the disk, and goes with the lab.
OWNER=/var/lib/windlass-lab/$LAB/owner
CA=$OWNER/ca.pem
VPSS=(vps1 vps2 vps3)
NODES=(gateway homelab "${VPSS[@]}" control)
declare -A LAN=([gateway]=192.168.50.10 [homelab]=192.168.50.20 [control]=192.168.50.30)
REGISTRY=${LAN[homelab]}:5000
# On the internet: a client, and a machine with a resolver, a certificate authority, downloads and images.
STRANGER=203.0.113.7
WORLD=203.0.113.8

export HOME=$OWNER PATH=$OWNER/bin:$PATH WINDLASS_IDENTITY=$DIR/key WINDLASS_CA_FILE=$CA no_proxy='*'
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
    local end=$((SECONDS + $1)) printed
    until printed=$("${@:2}" 2>&1); do
        ((SECONDS < end)) || fail "${*:2}: still fails after $1 s: $printed" || return
        sleep 3
    done
}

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
            if grep -qs '^NSpid:.*\s1$' "/proc/$pid/status"; then echo "$pid" && return; fi
        done <"$file"
    done
    fail "$1 is not running"
}

# on NODE SCRIPT: at its console, so also while it is cut off.
on() {
    local init
    init=$(init_of "$1") || return
    env -i HOME=/root LC_ALL=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
        nsenter --target "$init" --mount --uts --ipc --net --pid --root --wd -- sh -c "$2"
}

# line up|down: the home's internet line. Packets are lost silently.
line() {
    local way verb=-I
    if [ "$1" = up ]; then verb=-D; fi
    for way in -i -o; do outside iptables "$verb" FORWARD "$way" router-wan -j DROP; done
}

# fetch EDGE SITE PATH [OPTION...]
fetch() {
    outside curl --silent --show-error --fail-with-body --max-time 20 --cacert "$CA" \
        --resolve "$2.example.org:443:$(public "$1")" "${@:4}" "https://$2.example.org$3"
}

api() { on control "curl -fsS --max-time 20 'http://127.0.0.1:8320$1'"; }
worker_idle() { api /api/v1/clusters/example | jq -e '.live == null' >/dev/null; }
healthy() { contains '"state":"ok"' api /api/v1/summary; }
alerts() { cat "$(root_of control)/var/log/alerts"; }
icinga_alerts() { on homelab 'journalctl -q -o cat -t icinga-alert'; }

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

# set_release NUMBER: of the shop, which makes the next push build an image.
set_release() { sed -i "s/RELEASE: \"[0-9]*\"/RELEASE: \"$1\"/" stacks/shop/compose.yaml; }

# For trying a change in a kept lab.
sync_components() {
    local origin
    for origin in components/*/.origin; do cp -r "$STACK/../../../repo-template/${origin%/*}" components; done
}

# shellcheck source=tests/lab/stack/machines.sh
. "$STACK/machines.sh"
# shellcheck source=tests/lab/stack/works.sh
. "$STACK/works.sh"
# shellcheck source=tests/lab/stack/blog.sh
. "$STACK/blog.sh"
# shellcheck source=tests/lab/stack/deploy.sh
. "$STACK/deploy.sh"
# shellcheck source=tests/lab/stack/healing.sh
. "$STACK/healing.sh"
