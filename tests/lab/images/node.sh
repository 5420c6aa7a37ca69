#!/bin/bash
# Builds the root file system of an image with Debian 12's Node.js, without npm, and prints the path of the tar.
set -euo pipefail
# shellcheck source=tests/lab/images/recipe.sh
. "$(dirname "$(readlink -f "$0")")/recipe.sh"

begin node
unpack nodejs
# Debian keeps some of Node's built-in modules as files.
take /usr/bin/node /usr/share/nodejs/{acorn,acorn-walk,cjs-module-lexer,undici}
add_user node 1000 /home/node
chroot "$root" /usr/bin/node -e 'require("http")' >&2
finish
