#!/bin/bash
# make dist: builds, signs and tries the release files, and leaves them in target/dist.
#   SIGNING_KEY=FILE   an OpenPGP secret key without a passphrase; by default one is created and kept in target
#   ARCH=amd64         only for this processor
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
work=$target/dist.partial
key=${SIGNING_KEY:-$target/signing-key.asc}
read -ra architectures <<<"${ARCH:-amd64 arm64}"

say() { echo "dist: $*" >&2; }
gpg() { command gpg --batch --quiet --pinentry-mode loopback --passphrase '' "$@"; }

load_key() {
    if [ -z "${SIGNING_KEY:-}" ] && [ ! -s "$key" ]; then
        gpg --quick-generate-key 'Windlass releases' ed25519 sign never
        (umask 077 && gpg --armor --export-secret-keys >"$key")
    fi
    # Now, not after the long build.
    if ! gpg --import "$key" || ! gpg --sign </dev/null >/dev/null; then
        say "cannot sign with $key: SIGNING_KEY must name a file with a secret key that has no passphrase"
        exit 1
    fi
}

write_apt_repository() (
    mkdir -p "$work/apt/pool"
    cd "$work/apt"
    ln ../*.deb pool
    for arch in "${architectures[@]}"; do
        mkdir -p "dists/stable/main/binary-$arch"
        apt-ftparchive --arch "$arch" packages pool >"dists/stable/main/binary-$arch/Packages"
    done
    fields=(Origin=Windlass Suite=stable Codename=stable Components=main "Architectures=${architectures[*]}")
    release=$(apt-ftparchive "${fields[@]/#/--option=APT::FTPArchive::Release::}" release dists/stable)
    gpg --digest-algo SHA512 --clearsign <<<"$release" >dists/stable/InRelease
    gpg --export >windlass.gpg
)

GNUPGHOME=$(mktemp -d)
export GNUPGHOME
trap 'gpgconf --kill gpg-agent; rm -rf "$GNUPGHOME"' EXIT
rm -rf "$work"
mkdir -p "$work"
load_key
packaging/compile.sh "${architectures[@]}"
packaging/pack.sh "$work" "${architectures[@]}"
gpg --armor --detach-sign "$work/SHA256SUMS"
write_apt_repository
tests/package/dist.sh "$work" "${architectures[@]}"

rm -rf "$target/dist"
mv "$work" "$target/dist"
chown --recursive --reference . "$target/dist"
say "ready in $target/dist:"
cat "$target/dist/SHA256SUMS"
if [ -z "${SIGNING_KEY:-}" ]; then
    say "signed with $key. If you publish these files, move that key to a safe place: apt accepts updates only from it"
fi
