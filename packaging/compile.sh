#!/bin/bash
# Compiles the last commit for release, to target/builder/ARCH/windlass and windlass.symbols.
#   compile.sh amd64|arm64...
set -euo pipefail
cd "$(dirname "$0")/.."
build=$(realpath -m "${CARGO_TARGET_DIR:-target}/builder")
declare -A triplets=([amd64]=x86_64-linux-gnu [arm64]=aarch64-linux-gnu)

for arch in "$@"; do
    [ -n "${triplets[$arch]:-}" ] || { echo "there are releases for amd64 and arm64, not for $arch" >&2; exit 2; }
    target=${triplets[$arch]/-/-unknown-}
    if [ ! -d "$(scripts/cargo.sh --sysroot)/lib/rustlib/$target/lib" ]; then
        echo "Rust lacks its library for $arch: run \`rustup target add $target\`" >&2
        exit 1
    fi
done
if [ -n "$(git status --porcelain --untracked-files=no)" ]; then
    git status --short --untracked-files=no >&2
    echo "commit your changes first: a release is built from the commit, and named after it" >&2
    exit 1
fi
packaging/builder.sh true

# Git writes only the files that differ, so cargo compiles only what changed.
mkdir -p "$build/source"
GIT_INDEX_FILE=$build/index git --work-tree="$build/source" read-tree -u --reset HEAD
scripts/cargo.sh vendor --quiet --locked --respect-source-config --versioned-dirs "$build/vendor" >/dev/null

for arch in "$@"; do
    triplet=${triplets[$arch]}
    target=${triplet/-/-unknown-}
    packaging/builder.sh env PKG_CONFIG_ALLOW_CROSS=1 "PKG_CONFIG_LIBDIR=/usr/lib/$triplet/pkgconfig" \
        cargo build --profile dist --frozen --manifest-path source/Cargo.toml --package windlass --target "$target" --target-dir target \
        --config 'source.crates-io.replace-with="vendor"' --config 'source.vendor.directory="/build/vendor"' \
        --config "target.$target.linker=\"$triplet-gcc\""
    mkdir -p "$build/$arch"
    packaging/builder.sh "$triplet-objcopy" --only-keep-debug "target/$target/dist/windlass" "$arch/windlass.symbols"
    packaging/builder.sh "$triplet-strip" -o "$arch/windlass" "target/$target/dist/windlass"
done
