#!/bin/bash
# Tries the release files on Debian 12: signatures, the apt repository, and each program, under qemu-user if need be.
#   dist.sh FOLDER ARCH...
set -euo pipefail
cd "$(dirname "$0")/../.."
trial=$(realpath "${CARGO_TARGET_DIR:-target}/builder")/trial
rm -rf "$trial"
mkdir -p "$trial/lists/partial"
cp -R "$1" "$trial/dist"
shift

fail() { echo "dist: $*" >&2; exit 1; }
debian() { packaging/builder.sh env --chdir trial "$@"; }
windlass() { packaging/builder.sh --on "$arch" "trial/$arch/windlass" "$@"; }
apt() {
    debian apt-get -qq -o Dir::Etc::SourceList=/build/trial/windlass.list -o Dir::Etc::SourceParts=- \
        -o Dir::State::Lists=/build/trial/lists -o Dir::Cache=/tmp -o APT::Sandbox::User=root "$@"
}

debian gpgv --quiet --keyring dist/apt/windlass.gpg dist/SHA256SUMS.asc dist/SHA256SUMS
(cd "$trial/dist" && sha256sum --quiet --check SHA256SUMS)
echo 'deb [signed-by=/build/trial/dist/apt/windlass.gpg] copy:/build/trial/dist/apt stable main' >"$trial/windlass.list"
apt update --error-on=any

for arch in "$@"; do
    echo "dist: trying the files for $arch"
    mkdir "$trial/$arch"
    tar --extract --file "$trial"/dist/*-linux-"$arch".tar.gz --directory "$trial/$arch" --strip-components 1
    apt download "windlass:$arch"
    dpkg-deb --extract "$trial"/*_"$arch".deb "$trial/$arch/deb"
    cmp "$trial/$arch/windlass" "$trial/$arch/deb/usr/bin/windlass"
    if debian readelf --dynamic "$arch/windlass" | grep NEEDED | grep -vE '\[(lib(c|m|gcc_s|ssl|crypto|z)\.so|ld-linux)'; then
        fail "the package does not depend on this library: add it in worker/Cargo.toml, and here"
    fi
    windlass init "trial/$arch/cluster" >/dev/null
    windlass --quiet --repo "trial/$arch/cluster" check
    windlass --quiet --repo "trial/$arch/cluster" render --out "trial/$arch/rendered"
    diff --recursive "$trial/$1/rendered" "$trial/$arch/rendered"
done

sed -i 's/^Suite: stable/&\nDescription: altered/' "$trial/dist/apt/dists/stable/InRelease"
rm "$trial"/lists/*InRelease
if apt update --error-on=any 2>/dev/null; then fail "apt accepts a repository that was altered after signing"; fi
rm -rf "$trial"
