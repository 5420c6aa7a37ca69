#!/bin/bash
# Builds the root file system of an image with the site in django/, for `docker import`, and prints the path of the tar.
# Python and the database drivers are Debian 12's, the rest is from PyPI. django/notes/release.py lists the releases.
set -euo pipefail
# shellcheck source=tests/lab/images/recipe.sh
. "$(dirname "$(readlink -f "$0")")/recipe.sh"

mapfile -t sources < <(cd "$here" && find django -type f ! -name '*.pyc' | LC_ALL=C sort)
begin django "${sources[@]}"
unpack python3,python3-mysqldb,python3-psycopg2
rm -rf "$unpacked"/usr/lib/python3.11/{config-*,sitecustomize.py,lib2to3,pydoc_data,test,distutils} \
    "$unpacked"/usr/lib/python3.11/lib-dynload/_{curses,dbm,test}* "$unpacked"/usr/lib/python3.11/lib-dynload/nis.*
take /usr/bin/python3 /usr/lib/python3.11 /usr/lib/python3/dist-packages
# glibc loads it when a thread ends, so no program links it.
take "$(cd "$unpacked" && echo lib/*/libgcc_s.so.1)"
ln -s python3 "$root/usr/bin/python"

packages=/usr/local/lib/python3.11/dist-packages
/usr/bin/python3 -m venv "$work/pip"
"$work/pip/bin/pip" install --quiet --disable-pip-version-check --no-deps --no-compile --only-binary :all: \
    --python-version 3.11 --target "$root$packages" --requirement "$here/django/requirements.txt" >&2
mv "$root$packages/bin" "$root/usr/local/bin"
sed -i '1s|.*|#!/usr/bin/python3|' "$root"/usr/local/bin/*
# Every test pushes and pulls the image, so every megabyte counts.
rm -r "$root$packages"/django/contrib/{admin,admindocs,gis,postgres}
find "$root$packages/django" -path '*/locale/*' -type f ! -path '*/locale/en/*' ! -path '*/locale/__init__.py' -delete

mkdir "$root/app"
(cd "$here" && tar --create "${sources[@]}") |
    tar --extract --no-same-owner --no-same-permissions --strip-components=1 --directory "$root/app"
add_user app 1000 /home/app
install -d -o 1000 -g 1000 "$root/app/media"
# The user cannot write bytecode, and would compile Django at each start.
chroot "$root" /usr/bin/python3 -m compileall -q --invalidation-mode unchecked-hash /usr/lib/python3.11 /usr/lib/python3 "$packages" >&2
finish
