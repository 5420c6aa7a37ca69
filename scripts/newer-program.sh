#!/bin/bash
# newer-program.sh PACKAGE SUITE NAME: puts the program of a later Debian release's package beside the machine's own, as NAME.
# It must run with Debian 12's libraries. It comes from the machine's own mirror, and apt verifies it; the
# machine's sources and packages stay as they are. Run by setup.sh, as root. Where it cannot be downloaded,
# the tests that need it fail and name it.
set -euo pipefail
into=/usr/local/lib/windlass-tests
package=$1 suite=$2 name=$3
if [ -x "$into/$name" ]; then exit 0; fi
# shellcheck source=tests/lab/base/apt.sh
. "$(dirname "$(readlink -f "$0")")/../tests/lab/base/apt.sh"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial" "$work/cache/archives/partial"
source_line "$suite" "$debian_suites" http://deb.debian.org/debian >"$work/sources.list"
echo "setup: fetching the $package of Debian $suite: $(cat "$work/sources.list")"
apt=(apt-get -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=-
    -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache" -o Acquire::Languages=none
    -o Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false -o APT::Sandbox::User=root)
cd "$work"
if ! { "${apt[@]}" update && "${apt[@]}" download "$package"; }; then
    echo "setup: it cannot be had now; the tests that need it will fail and say so" >&2
    exit 0
fi
dpkg-deb --extract "$package"_*.deb unpacked
install -D -m 0755 "unpacked/usr/bin/$package" "$into/$name"
