#!/bin/bash
# repository.sh WINDLASS DIR NODES SITES STACKS: writes a repository, commits it, and then changes one site's port.
# Without stacks it grows the starter: all nodes but the home lab are edges, and each site runs on three of them.
# With stacks it is the example `stack`, which has its own nodes, three sites and the first two stacks.
# The addresses lead nowhere: this is for `check`, `render` and `diff`.
set -euo pipefail
windlass=$1 dir=$2 edges=$(($3 - 1)) sites=$4 stacks=$5 changed=site-0

if ((stacks > 0)); then
    "$windlass" init "$dir" --example stack </dev/null
    edges=0 sites=0 changed=wiki
else
    "$windlass" init "$dir" </dev/null
fi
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

for ((n = 2; n < stacks; n++)); do
    mkdir -p "stacks/app-$n"
    cat >"stacks/app-$n/compose.yaml" <<EOF
services:
  web: { image: "192.168.50.20:5000/app:1", ports: ["$((20000 + n)):8000"], environment: { CACHE: cache } }
  jobs: { image: "192.168.50.20:5000/app:1", command: [work] }
  cache: { image: "redis:7.2" }
EOF
    printf 'hosts: [app-%s.example.org]\non: { stack: app-%s }\nhealth: { path: / }\n' $n $n >"sites/app-$n.yaml"
done

git add --all
git -c user.name=bench -c user.email=bench@example.org -c commit.gpgsign=false commit --quiet --allow-empty --message 'Start the cluster'
sed -i 's/^port: .*/port: 30000/' "sites/$changed.yaml"
