#!/bin/bash
# Packs what compile.sh built: a Debian package, a tarball, symbols and a bill of materials, with checksums.
#   pack.sh FOLDER ARCH...
#   pack.sh --deb PROGRAM ARCH VERSION FILE   afterwards: only a package, around another program
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/.."
build=$(realpath "${CARGO_TARGET_DIR:-target}/builder")
declare -A targets=([amd64]=x86_64-unknown-linux-gnu [arm64]=aarch64-unknown-linux-gnu)
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH

# As the user who owns the checkout, also under sudo.
cargo() { CARGO_TARGET_DIR=$build/stage scripts/cargo.sh "$@"; }
windlass() { packaging/builder.sh --on "$arch" "$arch/windlass" "$@"; }

# A commit after a release sorts after it, and before the next one.
version() {
    local released
    released=$(windlass --version | cut -d ' ' -f 2)
    if [ "$(git describe --tags --exact-match 2>/dev/null)" = "v$released" ]; then
        echo "$released"
    else
        echo "$released+git$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=%cd.%h)"
    fi
}

# deb PROGRAM ARCH VERSION FILE
deb() {
    install -m 0755 "$1" "$build/stage/${targets[$2]}/release/windlass"
    cargo deb --quiet --locked --package windlass --target "${targets[$2]}" --no-build --no-strip --compress-system \
        --deb-version "$3" --output "$build/stage/windlass.deb" >/dev/null
    mv "$build/stage/windlass.deb" "$4"
}

if [ "$1" = --deb ]; then deb "${@:2}"; exit; fi
out=$1
shift
rm -rf "$build/stage"
mkdir -p "$out" "$build/stage/source"
# cargo-cyclonedx writes beside every manifest.
git archive HEAD | tar --extract --directory "$build/stage/source"

for arch in "$@"; do
    version=$(version)
    package=windlass_$version-1_$arch tarball=windlass-$version-linux-$arch stage=stage/${targets[$arch]}/release
    echo "packing $package" >&2
    mkdir -p "$build/$stage/completions" "$build/stage/$tarball"
    windlass --quiet man --out "$stage/man"
    gzip --best --no-name "$build/$stage/man"/*
    for shell in bash zsh fish; do windlass completions "$shell" >"$build/$stage/completions/$shell"; done
    deb "$build/$arch/windlass" "$arch" "$version-1" "$out/$package.deb"

    cp -R "$build/$stage"/{windlass,man,completions} LICENSE README.md "$build/stage/$tarball"
    tar --create --gzip --file "$out/$tarball.tar.gz" --directory "$build/stage" --sort=name \
        --owner=0 --group=0 --mode=u+w,go-w,a+rX --mtime="@$SOURCE_DATE_EPOCH" "$tarball"
    install -m 0644 "$build/$arch/windlass.symbols" "$out/$package.symbols"

    cargo cyclonedx --quiet --manifest-path "$build/stage/source/worker/Cargo.toml" --target "${targets[$arch]}" --format json --spec-version 1.5
    sed "s|file://$build/stage/source|file:///windlass|g" "$build/stage/source/worker/windlass.cdx.json" >"$out/$package.cdx.json"
done
(cd "$out" && sha256sum windlass* >SHA256SUMS)
