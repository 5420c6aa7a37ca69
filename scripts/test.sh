#!/bin/bash
# Runs the tests. As root the lab's tests run too, and its base image is built while cargo compiles;
# without root they are reported as ignored.
#   test.sh [FILTER...]                    one example of each kind, or the tests whose names contain one of these
#   test.sh --all [--part K/N] [FILTER...]  every series whole, or part K of N of it
set -euo pipefail
cd "$(dirname "$0")/.."

profile=default parts=()
while [ $# -gt 0 ]; do
    case $1 in
    --all) profile=all && export WINDLASS_WHOLE_SERIES=1 ;;
    --part) parts=(--partition "slice:$2") && shift ;;
    *) break ;;
    esac
    shift
done
filter=("$@")
lab_too=() as_root=
if [ "$(id -u)" = 0 ]; then as_root=1; else echo "not root: the lab's tests will be reported as ignored"; fi

cores=$(nproc)
nextest=
if scripts/cargo.sh nextest --version >/dev/null 2>&1; then
    nextest=1
    run=(nextest run --workspace --no-fail-fast --profile "$profile" --test-threads $((cores * 2 + 1)) "${parts[@]}")
    compile=(nextest run --workspace --no-run)
    if [ -n "$as_root" ]; then lab_too=(--run-ignored all); fi
    # A person who names a test wants it, whatever series it belongs to.
    if [ ${#filter[@]} -gt 0 ]; then run+=(--ignore-default-filter); fi
else
    echo "cargo-nextest is not installed: \`cargo test\` is slower, knows no parts and ends no test that hangs" \
        "(better: cargo install --locked cargo-nextest)"
    run=(test --workspace --no-fail-fast --)
    compile=(test --workspace --no-run)
    if [ -n "$as_root" ]; then lab_too=(--include-ignored --test-threads="$cores"); fi
fi
run+=("${lab_too[@]}" "${filter[@]}")

slowest() {
    local report=${CARGO_TARGET_DIR:-target}/nextest/$profile/junit.xml
    if [ -z "$nextest" ] || [ ! -s "$report" ]; then return; fi
    echo "The slowest tests, in seconds:"
    sed -n 's/.*<testcase name="\([^"]*\)" classname="\([^"]*\)".* time="\([0-9.]*\)".*/\3 \2 \1/p' "$report" |
        sort -rn | sed -n 1,10p
}

if [ -z "$as_root" ]; then
    status=0
    scripts/cargo.sh "${run[@]}" || status=$?
    slowest
    exit "$status"
fi
log=$(mktemp)
trap 'rm -f "$log"' EXIT
{ tests/lab/base/build.sh core && tests/lab/base/build.sh members; } >"$log" 2>&1 &
base=$!
compiled=0
scripts/cargo.sh "${compile[@]}" || compiled=$?
tail --lines=+1 --follow --pid="$base" "$log"
if ! wait "$base"; then
    echo "the lab's base image could not be built" >&2
    exit 1
fi
if [ "$compiled" != 0 ]; then exit "$compiled"; fi
status=0
scripts/cargo.sh --as-root "${run[@]}" || status=$?
slowest
if [ "$profile" = all ] && [ -z "${WINDLASS_LAB_DEBIAN:-}" ]; then
    echo "The story and the systems again, on Debian 13:"
    export WINDLASS_LAB_DEBIAN=13
    tests/lab/base/build.sh core
    tests/lab/base/build.sh members
    if [ -n "$nextest" ]; then
        again=("${run[@]}" --no-tests pass --filterset
            'binary(systems) or (binary(story) and not test(rabbitmq)) or (binary(members) and not test(::whole_))')
    else
        again=(test --test story --test systems --test members "${run[@]:1}")
    fi
    scripts/cargo.sh --as-root "${again[@]}" || status=$?
fi
exit "$status"
