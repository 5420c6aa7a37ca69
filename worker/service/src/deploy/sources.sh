#!/bin/sh
# Keeps applications' sources on a node, for the component that builds them.
#   list TREE           prints TREE if the node has it, and otherwise the blobs that it has
#   receive TREE KIB    takes the tree's listing and its other blobs from a tar.gz on standard input
set -eu
umask 077
mkdir -p /var/lib/windlass-sources/blobs /var/lib/windlass-sources/trees
cd /var/lib/windlass-sources
if [ "$1" = list ]; then
    if [ -f "trees/$2" ]; then echo "$2"; else ls -U blobs; fi
    exit
fi
if [ "$(df -k --output=avail . | tail -n 1)" -lt $(($3 + 524288)) ]; then
    echo 'less than 512 MiB of its disk would stay free' >&2
    exit 1
fi
rm -rf incoming.*
incoming=$(mktemp -d incoming.XXXXXX)
trap 'rm -rf "$incoming"' EXIT
mkdir "$incoming/blobs"
tar -xzm --no-same-owner -C "$incoming"
find "$incoming/blobs" -type f -exec mv -t blobs {} +
mv "$incoming/trees/$2" trees/
