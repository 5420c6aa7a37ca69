#!/bin/bash
# official.sh NAME: builds the root file system that stands in for this official image, and prints the path of the tar.
# It has Debian 13's language, and finds the dependencies of its application in ../frameworks without a network.
# The application's lock file is in /lock.
set -euo pipefail
# shellcheck source=tests/lab/images/recipe.sh
. "$(dirname "$(readlink -f "$0")")/recipe.sh"

# shellcheck disable=SC2034 # the recipes use it
applications=$here/../frameworks
mapfile -t manifests < <(cd "$here" && printf '%s\n' ../frameworks/*/{requirements.txt,package.json,Gemfile,composer.json,go.mod} | grep -v '[*]')
begin official "official/$1.sh" "${manifests[@]}"

# debian PACKAGE,...
debian() {
    tar --extract --file "$("$here/debian.sh" "$1")" --directory "$root"
    mkdir -p "$root/dev" "$root/lock"
    mknod -m 666 "$root/dev/null" c 1 3
    mknod -m 666 "$root/dev/urandom" c 1 9
}
inside() { chroot "$root" env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin sh -ec "cd /lock; $1" >&2; }
# program PATH: a shell script, from standard input.
program() { { echo '#!/bin/sh -e'; cat; } | install -D /dev/stdin "$root$1"; }

# shellcheck source=/dev/null
. "$here/official/$1.sh"
rm -f "$root"/dev/{null,urandom}
finish
