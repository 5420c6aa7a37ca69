# shellcheck shell=bash
# From an empty folder to the site on one node, and on three.

# set_variables COMPONENT MAP
set_variables() {
    grep -q '^components:' cluster.yaml || echo 'components:' >>cluster.yaml
    sed -i "/^components:/a\\  $1: { vars: $2 }" cluster.yaml
}

defined() {
    git config --global user.name You
    git config --global user.email you@example.org
    windlass init --domain example.org --node "root@$(public vps1)" --no-https --accept-host-key
    windlass component add backups
    windlass secret make
    git add --all
    git commit --quiet --message 'Add backups'
    windlass node add "root@$(public store)" --role backup-store --accept-host-key
    windlass app add django:1 --name notes --host notes.example.org --port 8000 --health /health --database postgres-cluster \
        --migrate 'python manage.py migrate' --generate SECRET_KEY -e 'ALLOWED_HOSTS=*' -e PLAIN_HTTP=1 -e STARTUP_SECONDS=0 \
        -e PGSSLMODE=disable

    set_variables swarm "{ settings: { registry-mirrors: ['https://$HUB:5000'] } }"
    # Otherwise a run on a Sunday morning would meet the weekly upgrade.
    set_variables upgrades "{ at: '' }"
    sed -i 's/min_healthy_time: 10s/min_healthy_time: 1s\n  reconnect_deadline: 90s/' cluster.yaml
    git commit --quiet --all --message 'Adapt to the lab'
    upgrade_worker
    on store 'cat >>/etc/windlass/worker.yaml && systemctl restart windlass' \
        <<<'notify: { per_hour: 1000, targets: [{ webhook: { url: "http://127.0.0.1:8399/" } }] }'
}

first_push() {
    eventually 120 curl -fsS --cacert "$OWNER/hub.pem" "https://$HUB:5000/v2/"
    deploy 'Build everything'
    settled
}

grow() {
    local node
    start_writers vps1
    for node in vps2 vps3; do
        [ -e "nodes/$node.yaml" ] || windlass node add "root@$(public $node)" --same-roles --accept-host-key
    done
    contains vps3 members
    deploy 'Grow to three nodes'
    settled
    stop_writers
    no_write_lost
}
