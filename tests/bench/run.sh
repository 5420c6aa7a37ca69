#!/bin/bash
# Sets up what is missing, builds, and measures: `make bench`. Takes over half an hour.
# `tests/bench/run.sh --help` lists the variables that make it shorter.
set -euo pipefail
cd "$(dirname "$0")/../.."

if [ "${ONLY:-}" = backups ]; then
    for script in tests/bench/backup-*; do "$script"; done
    exit
fi

target=${CARGO_TARGET_DIR:-target}
cache=${WINDLASS_LAB_CACHE:-/var/cache/windlass-lab}
recipe=tests/bench/requirements.txt

# If all of them are 0, no machine is booted.
if [ "${BENCH_ROUNDS:-1}${BENCH_PUSH_ROUNDS:-1}${BENCH_PREVIEW_ROUNDS:-1}${BENCH_VIEW_ROUNDS:-1}${BENCH_TAG_ROUNDS:-1}${BENCH_IDLE_MINUTES:-1}" != 000000 ]; then
    tests/lab/preflight.sh "make bench"
fi
scripts/setup.sh bench
venv=$cache/bench-venv-$(sha256sum "$recipe" | cut -c1-12)
if [ ! -e "$venv/complete" ]; then
    echo "bench: installing $(paste -sd' ' "$recipe") into $venv (once)"
    rm -rf "$venv"
    mkdir -p "$cache"
    /usr/bin/python3 -m venv "$venv"
    "$venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$recipe"
    touch "$venv/complete"
fi

if [ "$(id -u)" = 0 ]; then
    tests/lab/base/build.sh core >/dev/null
    if [ "${BENCH_TAG_ROUNDS:-1}" != 0 ]; then tests/lab/base/build.sh stack >/dev/null; fi
fi
scripts/cargo.sh build --release --package windlass --package windlass-tests --bin windlass --bin bench
exec "$target/release/bench" run --venv "$venv" --windlass "$target/release/windlass" \
    --logs "$target/bench-logs" --json "$target/bench.json" "$@"
