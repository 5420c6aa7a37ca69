#!/bin/bash
# packages.sh ROOT PACKAGE...: lets a machine of the lab, whose files are at ROOT, install these packages with apt.
# They come from the host's mirror, once for each image.
set -euo pipefail
root=$1
shift
suite=$(sed -n 's/^VERSION_CODENAME=//p' "$root/usr/lib/os-release")
status=$root/var/lib/dpkg/status
cache=/var/cache/windlass-lab/packages/$({ echo "$@" && cat "$status"; } | sha256sum | cut -c 1-16)
mkdir -p "$cache" "$root/srv/packages"
exec 9<"$cache"
flock 9
[ -s "$cache/dists/$suite/Release" ] || "$(dirname "$0")/mirror.sh" fetch "$cache" "$suite" "$status" install "$@"
cp -r "$cache/." "$root/srv/packages"
rm -f "$root"/etc/apt/sources.list.d/*
echo "deb [trusted=yes] file:/srv/packages $suite main" >"$root/etc/apt/sources.list"
