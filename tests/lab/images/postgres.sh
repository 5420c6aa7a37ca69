#!/bin/bash
# Builds the root file system of an image with Debian 12's PostgreSQL, for `docker import`, and prints the path of the tar.
# Like the official image, it has the user postgres, and its command /start reads PGDATA, POSTGRES_USER and
# POSTGRES_PASSWORD or its _FILE.
set -euo pipefail

here=$(dirname "$(readlink -f "$0")")
cache=${WINDLASS_LAB_CACHE:-/var/cache/windlass-lab}
# shellcheck source=tests/lab/base/apt.sh
. "$here/../base/apt.sh"

image=$cache/postgres-$(sha256sum <"$0" | cut -c1-12).tar
exec 9>"$cache/postgres.lock"
flock 9
if [ -f "$image" ]; then echo "$image"; exit 0; fi

work=$(mktemp -d -p "$cache")
trap 'rm -rf --one-file-system "$work"' EXIT
root=$work/root
mapfile -t options < <(apt_options)
mmdebstrap --variant=extract --mode=root "${options[@]}" --include=busybox-static,postgresql-15 \
    bookworm "$root" - < <(debian_sources bookworm) >&2
rm -rf "$root"/usr/share/{doc,i18n,locale,man,perl*} "$root"/usr/lib/*/{libLLVM*,libz3*,libperl*,perl*,gconv} \
    "$root"/usr/lib/postgresql/15/lib/{bitcode,llvmjit*} "$root"/var/{cache,lib/apt}
for name in sh cat chown echo grep mkdir rm sleep; do ln -sf busybox "$root/bin/$name"; done
mkdir -p "$root/usr/local/bin"
for program in "$root"/usr/lib/postgresql/15/bin/*; do ln -s "${program#"$root"}" "$root/usr/local/bin/"; done
printf 'root:x:0:0::/:/bin/sh\npostgres:x:999:999::/var/lib/postgresql:/bin/sh\n' >"$root/etc/passwd"
printf 'root:x:0:\npostgres:x:999:\n' >"$root/etc/group"
install -d -m 1777 "$root/tmp"
install -d -o 999 -g 999 "$root/var/run/postgresql" "$root"/var/lib/postgresql{,/data}
install /dev/stdin "$root/start" <<'START'
#!/bin/sh -e
export PGDATA="${PGDATA:-/var/lib/postgresql/data}"
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    echo "${POSTGRES_PASSWORD:-$(cat "$POSTGRES_PASSWORD_FILE")}" >/tmp/password
    initdb --no-sync --encoding=UTF8 --auth=scram-sha-256 --username="${POSTGRES_USER:-postgres}" --pwfile=/tmp/password
    echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
    echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
fi
exec postgres
START
tar --create --numeric-owner --file "$work/image.tar" --directory "$root" .
mv "$work/image.tar" "$image"
echo "$image"
