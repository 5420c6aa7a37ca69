# shellcheck shell=bash
# From empty machines to running applications: the owner's one push.

progress() { printf '%4d s  %s\n' "$SECONDS" "$*"; }

has_formed() {
    contains 3 on "$1" "mariadb -NBe \"SHOW STATUS LIKE 'wsrep_cluster_size'\"" &&
        contains 3 on "$1" 'docker node ls | grep -c Ready' &&
        contains 3 on "$1" 'consul members | grep -c alive' &&
        contains '' on "$1" 'mountpoint /srv/shared && systemctl is-active windlass-db-proxy'
}

deploy_platform() {
    local vps
    contains rolled-out push 'Build everything'
    progress 'all nodes run the release'
    for vps in "${VPSS[@]}"; do eventually 1800 has_formed "$vps"; done
    progress 'Consul, Swarm, Galera and GlusterFS are up'
}

deploy_applications() {
    local vps
    for vps in "${VPSS[@]}"; do eventually 900 contains " on $vps" fetch "$vps" shop /; done
    for vps in "${VPSS[@]}"; do eventually 300 on "$vps" 'curl -fsS -m 20 http://127.0.0.1:9002/'; done
    progress 'the applications run'
    eventually 300 fetch vps1 blog /
    install_wordpress
    eventually 300 works
    eventually 600 healthy
    progress 'everything works'
}

deploy() (
    trap 'on control "journalctl -u windlass -o cat -n 80" >&2' EXIT
    deploy_platform
    deploy_applications
    trap - EXIT
)
