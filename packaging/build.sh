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

quick_start() {
    say "running the README's quick start with $1"
    WINDLASS_BIN=$1 scripts/suites.sh test --suite quick-start
}

# A commit after a release sorts after it, and before the next one.
version() {
    local released
    released=$("$1" --version | cut -d ' ' -f 2)
    if [ "$(git describe --tags --exact-match 2>/dev/null)" = "v$released" ]; then
        echo "$released-1"
    else
        echo "$released+git$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=%cd.%h)-1"
    fi
}

# pack PROGRAM VERSION FILE [OPTION...]
pack() {
    install -m 0755 "$1" "$work/stage/release/windlass"
    CARGO_TARGET_DIR=$work/stage cargo deb --quiet --locked --package windlass --no-build --compress-system \
        --deb-version "$2" --output "$3" "${@:4}" >/dev/null
}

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

# The program would embed these, or `cargo package` refuse them at the very end.
untracked=$(git ls-files --others --exclude-standard docs packaging repo-template worker)
if [ -n "$untracked" ] || ! git diff --quiet HEAD; then
    git status --short >&2
    say "commit your changes first: the package is named after the commit, and compared with it"
    exit 1
fi
program=${PROGRAM:-$target/release/windlass}
# With its symbols, which are kept beside the package. cargo-deb strips the packed program.
if [ -z "${PROGRAM:-}" ]; then CARGO_PROFILE_RELEASE_STRIP=debuginfo cargo build --release --locked --package windlass; fi
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH

rm -rf "$work"
mkdir -p "$work/out" "$work/source" "$work/stage/release/completions"
chown --recursive --reference . "$work"
"$program" --quiet man --out "$work/stage/release/man"
gzip --best --no-name "$work/stage/release/man"/*
for shell in bash zsh fish; do "$program" completions "$shell" >"$work/stage/release/completions/$shell"; done
name=windlass_$(version "$program")_$(dpkg --print-architecture)
say "packing $name.deb"
pack "$program" "$(version "$program")" "$work/out/$name.deb"
objcopy --only-keep-debug "$program" "$work/out/$name.symbols"

# cargo-cyclonedx writes beside every manifest.
git ls-files -z | tar --null --files-from=- --create | tar --extract --directory "$work/source"
CARGO_TARGET_DIR=$work/source cargo cyclonedx --quiet --manifest-path "$work/source/worker/Cargo.toml" --format json --spec-version 1.5
sed "s|file://$work/source|file:///windlass|g" "$work/source/worker/windlass.cdx.json" >"$work/out/$name.cdx.json"
(cd "$work/out" && sha256sum "$name".* >SHA256SUMS)
# With it, cargo would compile the C libraries again for the tests, and all that depends on them.
unset SOURCE_DATE_EPOCH

old=$(lean earlier_program)
pack "$old" 0.1.0-1 "$work/earlier.deb" --fast
tests/package/run.sh "$work/out/$name.deb" "$work/earlier.deb"

# Outside of the checkout, so that nothing of it is within reach.
outside=$(mktemp -d)
trap 'rm -rf "$outside"' EXIT
dpkg-deb --extract "$work/out/$name.deb" "$outside/deb"
quick_start "$outside/deb/usr/bin/windlass"
lean tests/package/source.sh "$program" "$outside"
quick_start "$outside/bin/windlass"

rm -rf "$out"
mv "$work/out" "$out"
chown --recursive --reference . "$out"
rm -rf "$work"
say "ready in $out:"
cat "$out/SHA256SUMS"
