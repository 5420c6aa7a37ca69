#!/bin/bash
# Builds the root file system of a WordPress image, for `docker import`, and prints the path of the tar.
# It has Debian 12's wordpress, Apache and PHP, with the official image's paths and variables; its command is /start (wordpress-start.sh).
#   wordpress.sh [--path]   --path only prints where it is, or would be
# The name has the digest of this recipe, and only a complete tar gets it.
set -euo pipefail

here=$(dirname "$(readlink -f "$0")")
cache=${WINDLASS_LAB_CACHE:-/var/cache/windlass-lab}
# shellcheck source=tests/lab/base/apt.sh
. "$here/../base/apt.sh"

digest=$(cat "$here"/wordpress{.sh,-start.sh,-prepare.sh} "$here/../base/apt.sh" | sha256sum | cut -c1-12)
image=$cache/wordpress-$digest.tar
if [ "${1:-}" = --path ] || [ -f "$image" ]; then echo "$image"; exit 0; fi

if [ "$(id -u)" != 0 ]; then echo "building the WordPress image needs root" >&2; exit 1; fi
if ! command -v mmdebstrap >/dev/null; then
    echo "mmdebstrap is missing: run \`make setup\` first" >&2; exit 1
fi
if [ -z "${WINDLASS_LAB_PRIVATE:-}" ]; then
    exec env WINDLASS_LAB_PRIVATE=1 unshare --mount --propagation private "$0"
fi

work=$cache/wordpress.work
mkdir -p "$work"
exec 9>"$cache/wordpress.lock"
flock 9
if [ -f "$image" ]; then echo "$image"; exit 0; fi
mount -t tmpfs -o mode=755 windlass-lab-wordpress "$work"

echo "building $image (once; about a minute)" >&2
mapfile -t options < <(apt_options)
# The packages are only unpacked: Perl, apt and the database client are not needed to run them.
mmdebstrap --variant=extract --mode=root "${options[@]}" \
    --include=busybox,tar,apache2-bin,libapache2-mod-php8.2,php8.2-mysql,php8.2-xml,wordpress,wordpress-theme-twentytwentythree \
    bookworm "$work/unpacked" - < <(debian_sources bookworm) >&2
sh "$here/wordpress-prepare.sh" "$work/unpacked" "$work/root"
install -m 755 "$here/wordpress-start.sh" "$work/root/start"
tar --create --numeric-owner --file "$cache/wordpress.unfinished" --directory "$work/root" .
mv "$cache/wordpress.unfinished" "$image"
echo "$image"
