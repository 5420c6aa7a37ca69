#!/bin/sh
# remove.sh NODE: removes this node's services, and on the last node those of the whole swarm.
set -eu
iptables -w -F WINDLASS-DRAIN 2>/dev/null || true
ip6tables -w -F WINDLASS-DRAIN 2>/dev/null || true
systemctl stop 'windlass-trial-*'
rm -rf /var/lib/windlass-stacks/standby /var/lib/windlass-stacks/spares /run/windlass-trials
# A node that has left the swarm runs no service.
systemctl is-active --quiet docker && docker node ls >/dev/null 2>&1 || exit 0

docker service ls --quiet --filter "label=windlass.node=$1" | xargs -r docker service rm
docker config rm "windlass-node-$1" 2>/dev/null || true
others=$(docker config ls --quiet --filter label=windlass.record=node)
[ -z "$others" ] || exit 0
docker service ls --quiet --filter label=windlass.stack | xargs -r docker service rm
docker secret ls --quiet --filter label=windlass.stack | xargs -r docker secret rm
