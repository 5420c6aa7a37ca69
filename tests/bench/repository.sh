#!/bin/bash
# repository.sh WINDLASS DIR NODES SITES STACKS: grows the starter, commits it, and then changes one site's port.
# All nodes but the home lab are edges, and each site runs on three of them. With stacks, vps1 to vps3 also get
# the clustered services. The addresses lead nowhere: this is for `check`, `render` and `diff`.
set -euo pipefail
windlass=$1 dir=$2 edges=$(($3 - 1)) sites=$4 stacks=$5

"$windlass" init "$dir" </dev/null
cd "$dir"
git init --quiet --initial-branch=main
for ((n = 4; n <= edges; n++)); do
    ssh-keygen -q -t ed25519 -N '' -C '' -f key
    cat >"nodes/vps$n.yaml" <<EOF
roles: [edge]
addresses: { public: 192.0.2.$((100 + n)), public6: "2001:db8:99::$n" }
ssh: { network: public, host_keys: [$(cat key.pub)] }
EOF
    rm key key.pub
    sed -i "/^order:/s/]/, vps$n]/" cluster.yaml
done
for ((n = 0; n < sites; n++)); do
    echo "hosts: [site-$n.example.org]
on: { nodes: [vps$((n % edges + 1)), vps$(((n + 1) % edges + 1)), vps$(((n + 2) % edges + 1))] }
port: $((10000 + n))
health: { path: /health }" >"sites/site-$n.yaml"
done

if ((stacks > 0)); then
    for component in stacks registry gluster databases db-proxy backups backup-store fail2ban icinga2; do
        [ -d "components/$component" ] || "$windlass" component add "$component"
    done
    sed -i -e 's|^networks:|internal: mesh\n&\n  mesh: 10.8.0.0/24|' \
        -e "s|^components:|&\n  consul: { vars: { url: 'https://example.net/consul.zip', sha256: $(printf 'a%.0s' {1..64}) } }|" cluster.yaml
    n=0
    for node in vps1 vps2 vps3 homelab; do
        n=$((n + 1)) roles='swarm, galera, consul, gluster, fail2ban, monitored'
        if [ $node = homelab ]; then roles='registry, backup-store, monitor'; fi
        sed -i -e "s/^roles: \[/&tinc, $roles, /" -e "s/^addresses:\$/&\n  mesh: 10.8.0.$n/" \
            -e "s/^addresses: {/& mesh: 10.8.0.$n,/" "nodes/$node.yaml"
    done
fi
for ((n = 0; n < stacks; n++)); do
    mkdir -p "stacks/app-$n"
    cat >"stacks/app-$n/compose.yaml" <<EOF
services:
  web: { image: "10.8.0.4:5000/app:1", ports: ["$((20000 + n)):8000"], environment: { CACHE: cache } }
  jobs: { image: "10.8.0.4:5000/app:1", command: [work] }
  cache: { image: "redis:7.2" }
EOF
    printf 'hosts: [app-%s.example.org]\non: { stack: app-%s }\nhealth: { path: / }\n' $n $n >"sites/app-$n.yaml"
done

git add --all
git -c user.name=bench -c user.email=bench@example.org -c commit.gpgsign=false commit --quiet --message 'Start the cluster'
sed -i 's/^port: .*/port: 30000/' sites/site-0.yaml
