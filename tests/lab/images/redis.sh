#!/bin/bash
# Builds the root file system of an image with Debian 12's Redis, for `docker import`, and prints the path of the tar.
# Like the official image, it has the user redis, who owns /data.
set -euo pipefail
# shellcheck source=tests/lab/images/recipe.sh
. "$(dirname "$(readlink -f "$0")")/recipe.sh"

begin redis
unpack redis-server
take /usr/bin/redis-server /usr/bin/redis-cli
add_user redis 999 /data
# glibc loads it when a thread ends, so no program links it.
take "$(cd "$unpacked" && echo lib/*/libgcc_s.so.1)"
printf '%s\n' 'protected-mode no' 'dir /data' >"$root/etc/redis.conf"
finish
