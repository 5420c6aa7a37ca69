# shellcheck shell=bash disable=SC2034 # the other files use the variables
# The ways into a whole-stack lab. Needs LAB, its number, and STACK, this folder.
WORKER=control
# shellcheck source=tests/lab/owner.sh
. "$STACK/../owner.sh"

CA=$OWNER/ca.pem
VPSS=(vps1 vps2 vps3)
NODES=(gateway homelab "${VPSS[@]}" control)
declare -A LAN=([gateway]=192.168.50.10 [homelab]=192.168.50.20 [control]=192.168.50.30)
REGISTRY=${LAN[homelab]}:5000
# On the internet: a client, and a machine with a resolver, a certificate authority, downloads and images.
STRANGER=203.0.113.7
WORLD=203.0.113.8

export WINDLASS_CA_FILE=$CA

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

# run_scheduled COMPONENT TASK: a node refuses the task while its timer runs it. No other failure is retried.
run_scheduled() {
    local printed status
    keep_trying 300 3 is_admitted "$@" || true
    echo "$printed"
    return "$status"
}
is_admitted() {
    printed=$(windlass run "$@" 2>&1) && status=0 || status=$?
    [[ $printed != *'the task is already running'* ]]
}

icinga_alerts() { on homelab 'journalctl -q -o cat -t icinga-alert'; }

# set_release NUMBER: of the shop, which makes the next push build an image.
set_release() { sed -i "s/RELEASE: \"[0-9]*\"/RELEASE: \"$1\"/" stacks/shop/compose.yaml; }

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
