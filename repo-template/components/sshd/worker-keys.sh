#!/bin/sh
# worker-keys.sh USER: copies the workers' keys out of the user's authorized_keys, which some providers rewrite at every boot.
# From then on `windlass worker install` maintains the copy. No release has it, so that a rollback admits no former worker.
set -eu
kept=/etc/ssh/authorized_keys.d/$1+workers
[ ! -e "$kept" ] || exit 0
keys=$(grep -sE '^[^#]+ windlass-worker@[^ ]+$' "$(getent passwd -- "$1" | cut -d : -f 6)/.ssh/authorized_keys") || exit 0
umask 022
mkdir -p "${kept%/*}"
printf '%s\n' "$keys" >"$kept+new"
sync "$kept+new"
mv "$kept+new" "$kept"
