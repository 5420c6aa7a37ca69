#!/bin/bash
# debian.sh PACKAGE,...: builds the root file system of Debian 13 with these packages, and prints the path of the tar.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
cache=${WINDLASS_LAB_CACHE:-/var/cache/windlass-lab}
# shellcheck source=tests/lab/base/apt.sh
. "$here/../base/apt.sh"

image=$cache/debian-$(sha256sum <<<"$1" | cut -c1-12).tar
mkdir -p "$cache"
exec 9>"$image.lock"
flock 9
if [ ! -f "$image" ]; then
    mapfile -t options < <(apt_options)
    # The mirror's address is the host's business, and the lab cannot reach it.
    # shellcheck disable=SC2016 # $1 is the hook's
    mmdebstrap --variant=minbase --mode=root --format=tar --skip=output/dev "${options[@]}" --include="$1" \
        --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/'{doc,locale,man}'/*' \
        --customize-hook='cd "$1"/etc/apt && rm -rf sources.list sources.list.d/* apt.conf.d/99mmdebstrap auth.conf*' \
        trixie "$image.partial" - < <(debian_sources trixie) >&2
    mv "$image.partial" "$image"
fi
echo "$image"
