#!/bin/bash
# Builds the root file system that stands in for python:3.13-slim, for `docker import`, and prints the path of the tar.
# It has Debian 12's Python 3.11, and its pip finds the wheels of the example `shop` without a network.
set -euo pipefail
# shellcheck source=tests/lab/images/recipe.sh
. "$(dirname "$(readlink -f "$0")")/recipe.sh"

requirements=../../../worker/catalog/examples/stack/stacks/shop/app/requirements.txt
begin python "$requirements"
unpack python3,python3-pip
rm -rf "$unpacked"/usr/lib/python3.11/{config-*,sitecustomize.py,lib2to3,pydoc_data,test,EXTERNALLY-MANAGED} \
    "$unpacked"/usr/lib/python3.11/lib-dynload/{_curses,_dbm,_sqlite3,_test,nis.}*
take /usr/bin/python3 /usr/lib/python3.11 /usr/lib/python3/dist-packages/pip
# glibc loads it when a thread ends, so no program links it.
take "$(cd "$unpacked" && echo lib/*/libgcc_s.so.1)"
# The wheel of psycopg links these.
for library in libdl.so.2 libpthread.so.0 libresolv.so.2; do take "$(cd "$unpacked" && echo lib/*/$library)"; done
ln -s python3 "$root/usr/bin/python"
printf '#!/bin/sh\nexec python3 -m pip "$@"\n' | install /dev/stdin "$root/usr/bin/pip"

/usr/bin/python3 -m venv "$work/pip"
"$work/pip/bin/pip" download --quiet --disable-pip-version-check --only-binary :all: --python-version 3.11 \
    --dest "$root/wheels" --requirement "$here/$requirements" >&2
printf '%s\n' '[global]' 'no-index = true' 'find-links = /wheels' >"$root/etc/pip.conf"

add_user www-data 33 /var/www
# As in the real image, the user has no home.
rmdir "$root/var/www"
chroot "$root" /usr/bin/python3 -m compileall -q --invalidation-mode unchecked-hash /usr/lib/python3.11 >&2
finish
