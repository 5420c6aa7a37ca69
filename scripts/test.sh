#!/bin/bash
# Runs tests with cargo-nextest, or with cargo where that is missing. It installs nothing: suites.sh does.
#   test.sh --list FILE   the tests of FILE, a line `BINARY NAME` for each
#   test.sh [FILTER...]   the tests whose names contain one of these; ignored tests only as root
set -euo pipefail
cd "$(dirname "$0")/.."

# Tests start named and haproxy, which Debian keeps out of an ordinary user's PATH.
PATH=$PATH:/usr/sbin:/sbin

list='' cargo=(scripts/cargo.sh) ignored_too=1
if [ "${1:-}" = --list ]; then list=$2 && shift 2; fi
if [ "$(id -u)" = 0 ]; then
    cargo+=(--as-root)
elif [ -z "$list" ]; then
    ignored_too=
    echo "not root: the lab's tests will be reported as ignored"
fi

cores=$(nproc) report=
if scripts/cargo.sh nextest --version >/dev/null 2>&1; then
    # nextest writes it there whatever CARGO_TARGET_DIR says.
    report=target/nextest/default/junit.xml
    run=(nextest run --workspace --no-fail-fast --test-threads $((cores * 2 + 1)))
    if [ -n "$ignored_too" ]; then run+=(--run-ignored all); fi
    if [ -n "$list" ]; then
        while read -r binary name; do run+=(--filterset "binary_id(=$binary) & test(=$name)"); done <"$list"
    fi
else
    echo "cargo-nextest is not installed: \`cargo test\` is slower and ends no test that hangs" \
        "(better: cargo install --locked cargo-nextest)"
    run=(test --workspace --no-fail-fast --)
    if [ -n "$ignored_too" ]; then run+=(--include-ignored --test-threads="$cores"); fi
    if [ -n "$list" ]; then
        run+=(--exact)
        while read -r _ name; do run+=("$name"); done <"$list"
    fi
fi

status=0
"${cargo[@]}" "${run[@]}" "$@" || status=$?
if [ -s "$report" ]; then
    echo "The slowest tests, in seconds:"
    sed -n 's/.*<testcase name="\([^"]*\)" classname="\([^"]*\)".* time="\([0-9.]*\)".*/\3 \2 \1/p' "$report" |
        sort -rn | sed -n 1,10p
fi
exit "$status"
