#!/bin/bash
# Compiles what the demo plays and no more: CONTRIBUTING.md, "The demo's build".
#   build.sh [OPTION OF CARGO...]
set -euo pipefail
cd "$(dirname "$0")/../.."
# Stacks are a kind of definition with a schema.
features=(--features windlass/json-schema)
if [ "${QUEUE:-}" = amqp ]; then features+=(--features windlass/rabbitmq); fi
export LIBSSH2_SYS_USE_PKG_CONFIG=1
exec scripts/cargo.sh build --profile demo -p windlass -p windlass-tests --bin windlass --bin demo \
    --config 'build.rustflags = ["-Cno-prepopulate-passes", "-Cforce-unwind-tables=no"]' \
    --no-default-features "${features[@]}" "$@"
