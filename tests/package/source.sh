#!/bin/bash
# Builds the newest commit as those do who take no package, by `cargo install --git` and from the
# archives of `cargo package`, and requires that these programs hold what the given one holds.
#   source.sh PROGRAM FOLDER   works in FOLDER, outside of the checkout
set -euo pipefail
program=$(realpath "$1") work=$(realpath "$2")
cd "$(dirname "$0")/../.."
CARGO_TARGET_DIR=$(realpath -m "${CARGO_TARGET_DIR:-target}")/package-trials
export CARGO_TARGET_DIR
chown "${SUDO_USER:-$(id -un)}" "$work"

# contents PROGRAM NAME
contents() {
    "$1" init "$work/$2/starter" >/dev/null
    # The rest of the example has new keys each time.
    XDG_CONFIG_HOME=$work/config "$1" init "$work/$2-example" --example stack </dev/null >/dev/null
    mv "$work/$2-example"/{components,stacks} "$work/$2"
    "$1" --quiet schema --out "$work/$2/schemas"
    "$1" --quiet man --out "$work/$2/man"
    "$1" help guide >"$work/$2/guide"
    "$1" --quiet --repo "$work/$2/starter" render --out "$work/$2/rendered" >/dev/null 2>&1
}
contents "$program" packed

echo "package: trying cargo install --git"
# Cargo would take what it built from an earlier commit as current.
rm -rf "$CARGO_TARGET_DIR"/debug/build/windlass{,-*}
scripts/cargo.sh install --quiet --locked --debug --git "file://$PWD" --rev "$(git rev-parse HEAD)" --root "$work" windlass
contents "$work/bin/windlass" installed
diff --recursive "$work/packed" "$work/installed"

echo "package: trying the archives of cargo package"
scripts/cargo.sh package --quiet --locked --no-verify --workspace --exclude windlass-tests
version=$("$program" --version | cut -d ' ' -f 2)
unpack() { tar --extract --touch --file "$CARGO_TARGET_DIR/package/$1-$version.crate" --directory "$work"; }
unpack windlass
# No registry has the other crates.
patches=()
for manifest in worker/*/Cargo.toml; do
    crate=windlass-$(basename "$(dirname "$manifest")")
    unpack "$crate"
    patches+=(--config "patch.crates-io.$crate.path='$work/$crate-$version'")
done
# An archive lacks the workspace's profiles, and under others many dependencies would be compiled again.
sed -n '/^\[profile\./,$p' Cargo.toml >"$work/profiles.toml"
chown --recursive --reference "$work" "$work"
scripts/cargo.sh build --quiet --config "$work/profiles.toml" --manifest-path "$work/windlass-$version/Cargo.toml" "${patches[@]}"
contents "$CARGO_TARGET_DIR/debug/windlass" unpacked
diff --recursive "$work/packed" "$work/unpacked"
