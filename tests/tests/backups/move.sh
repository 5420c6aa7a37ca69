# shellcheck shell=bash
# A node moves to another provider, with the commands of docs/move-provider.md. rebuild.sh has the helpers.
# This cluster has no worker, so a roll takes the place of each push.

stop_for_the_move() {
    define stacks db-proxy gluster registry
    rm -r zones
    roles vps1 'edge, swarm, gluster, galera, registry'
    roles homelab backup-store
    echo 'vars: { backups: { folders: { registry: /var/lib/docker-registry } } }' >>nodes/vps1.yaml
    define_shop vps1
    open_shop
    order vps1 a
    windlass backup verify
    order vps1 b
    windlass app stop shop
    windlass roll --yes
    windlass backup now
}

move_the_node() {
    vps1=${vps1_new:?}
    eventually on vps1 true
    windlass node replace vps1 --public-address "$vps1" --accept-host-key --yes
    says 'Rebuilt vps1'
    windlass app start shop
    windlass roll --yes
    order vps1 c
    has_orders vps1 'a b c'
    windlass backup verify
    eventually windlass status
}
