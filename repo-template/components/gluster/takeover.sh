#!/bin/sh
# What on this machine is in the way of the volume.
set -eu
has_files() { [ -n "$(ls -A "$1" 2>/dev/null)" ]; }

if has_files /var/lib/glusterd/vols || has_files /var/lib/glusterd/peers; then
    echo "blocks: GlusterFS has volumes or peers here already; copy their files away, delete the volumes and detach the peers"
fi
if mountpoint -q /srv/shared || has_files /srv/shared; then
    echo "blocks: /srv/shared is in use, and the volume would hide it; move it away, and copy its files back afterwards"
fi
if has_files /srv/brick/shared; then
    echo "/srv/brick/shared has files: they become the volume if this node bootstraps it, and are moved aside if it joins"
fi
