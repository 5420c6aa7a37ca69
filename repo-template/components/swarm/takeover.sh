#!/bin/sh
# What this machine's own Docker would lose.
set -eu
settings=/etc/docker/daemon.json

if dpkg-query -W -f '${db:Status-Status}' docker-ce 2>/dev/null | grep -qx installed; then
    echo "blocks: docker-ce is installed, and the component uses Debian's docker.io; remove the package, which keeps images and volumes"
fi
if [ -e /var/lib/docker/swarm/docker-state.json ]; then
    echo "blocks: Docker is in a swarm already; move its services to Git, then run: docker swarm leave --force"
fi
if grep -qsE '"(data-root|graph)"' "$settings"; then
    echo "blocks: $settings moves Docker's data; mount that directory at /var/lib/docker, and remove the key"
elif grep -qs '"' "$settings"; then
    echo "ends daemon.json: $settings is replaced; copy what you need to components.swarm.vars.settings in cluster.yaml"
fi
# The client would start a stopped Docker through its socket.
if systemctl is-active --quiet docker; then
    names=$(docker ps --format '{{.Names}}')
    if [ -n "$names" ]; then
        echo "ends containers: Docker restarts, and only containers with a restart policy return: $(echo "$names" | sort | paste -sd ' ')"
    fi
fi
