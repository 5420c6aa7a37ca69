#!/bin/bash
# make demo: builds what the story needs, in parallel, and plays it. KEEP=1 leaves everything
# running.
set -euo pipefail
cd "$(dirname "$0")/../.."
echo "Building the program, and beside it the base image of the machines (the first time: some minutes)"
tests/lab/base/build.sh core &
base=$!
# Wait for both, so that neither continues behind an error message of the other.
built=0
tests/demo/build.sh || built=$?
wait "$base"
[ "$built" = 0 ] || exit "$built"
exec "${CARGO_TARGET_DIR:-target}/demo/demo"
