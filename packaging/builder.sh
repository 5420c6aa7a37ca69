#!/bin/bash
# Runs a command in a Debian 12 root directory with compilers for amd64 and arm64, so that a release needs
# Debian 12's libraries and not this machine's. Debian's Rust is too old, so that of this machine is mounted.
# The command sees target/builder as /build, and no network.
#   builder.sh COMMAND...
#   builder.sh --on ARCH PROGRAM ARGUMENT...   under qemu-user, if ARCH is not this machine's
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tests/lab/base/apt.sh
. tests/lab/base/apt.sh

native=$(dpkg --print-architecture)
case $native in
amd64) foreign=arm64 emulator=qemu-aarch64 ;;
arm64) foreign=amd64 emulator=qemu-x86_64 ;;
*) echo "releases are built on amd64 or arm64, not on $native" >&2; exit 1 ;;
esac
if [ "$(id -u)" != 0 ]; then echo "building a release needs root: use sudo" >&2; exit 1; fi

packages="gcc libc6-dev make pkg-config zlib1g-dev crossbuild-essential-$foreign zlib1g-dev:$foreign qemu-user"
root=/var/cache/windlass-builder/$(echo "$packages" | sha256sum | cut -c1-12)
if [ ! -d "$root" ]; then
    echo "builder: installing Debian 12 in $root (once)" >&2
    rm -rf --one-file-system "$root.partial"
    mkdir -p "$root.partial"
    mapfile -t options < <(apt_options)
    unshare --mount mmdebstrap --variant=apt --mode=root --architectures="$native,$foreign" "${options[@]}" \
        --keyring=/usr/share/keyrings/debian-archive-keyring.gpg --dpkgopt=force-unsafe-io \
        --include="$packages" bookworm "$root.partial" - < <(debian_sources bookworm) >&2
    mkdir "$root.partial"/{build,rust}
    mv "$root.partial" "$root"
fi

if [ "$1" = --on ]; then
    if [ "$2" = "$native" ]; then shift 2; else set -- "$emulator" "${@:3}"; fi
fi
build=${CARGO_TARGET_DIR:-target}/builder
mkdir -p "$build"
exec bwrap --ro-bind "$root" / --ro-bind "$(scripts/cargo.sh --sysroot)" /rust --bind "$build" /build \
    --proc /proc --dev /dev --tmpfs /tmp --chdir /build \
    --unshare-net --unshare-pid --die-with-parent --clearenv --setenv PATH /rust/bin:/usr/bin --setenv HOME /build "$@"
