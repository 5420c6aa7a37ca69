#!/bin/bash
# make package: builds the Debian package, tries it, and leaves it in target/package with a bill of
# materials and checksums.
#   PROGRAM=FILE   packs this program instead of building it for release
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/.."
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
out=$target/package work=$target/package.partial
# The first release: the package must take over from its program.
earlier=4309652

say() { echo "package: $*" >&2; }
# As the user who owns the checkout, also under sudo.
cargo() { scripts/cargo.sh "$@"; }
# For programs that are built once. The tests keep their profile, or they would be compiled again.
lean() { CARGO_PROFILE_DEV_DEBUG=false CARGO_INCREMENTAL=0 "$@"; }

earlier_program() {
    local source=$target/windlass-$earlier
    if [ ! -x "$source/windlass" ]; then
        say "building the program of commit $earlier, to upgrade from (once)"
        mkdir -p "$source"
        git archive "$earlier" | tar --extract --directory "$source"
        CARGO_TARGET_DIR=$target/package-trials cargo build --locked --manifest-path "$source/Cargo.toml" --package windlass
        install --strip "$target/package-trials/debug/windlass" "$source/windlass"
    fi
    echo "$source/windlass"
}

# `cargo package` would refuse these at the very end.
untracked=$(git ls-files --others --exclude-standard docs packaging repo-template worker)
if [ -n "$untracked" ] || ! git diff --quiet HEAD; then
    git status --short >&2
    say "commit your changes first: the package is named after the commit, and compared with it"
    exit 1
fi
arch=$(dpkg --print-architecture)
program=$target/builder/$arch/windlass
if [ -n "${PROGRAM:-}" ]; then
    install -D --strip "$PROGRAM" "$program"
    objcopy --only-keep-debug "$PROGRAM" "$program.symbols"
else
    packaging/compile.sh "$arch"
fi
rm -rf "$work"
packaging/pack.sh "$work/out" "$arch"

old=$(lean earlier_program)
packaging/pack.sh --deb "$old" "$arch" 0.1.0-1 "$work/earlier.deb"
tests/package/run.sh "$work"/out/*.deb "$work/earlier.deb"

# Outside of the checkout, so that nothing of it is within reach.
outside=$(mktemp -d)
trap 'rm -rf "$outside"' EXIT
lean tests/package/source.sh "$program" "$outside"
say "running the README's quick start with the package's program"
dpkg-deb --extract "$work"/out/*.deb "$outside/deb"
WINDLASS_BIN=$outside/deb/usr/bin/windlass scripts/suites.sh test --suite quick-start

rm -rf "$out"
mv "$work/out" "$out"
chown --recursive --reference . "$out"
rm -rf "$work"
say "ready in $out:"
cat "$out/SHA256SUMS"
