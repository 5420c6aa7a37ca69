# shellcheck shell=bash
# Runs in tests/lab/stack/desk.sh: deploys the whole stack, and keeps the machines' journals in the folder $1.
logs=$1

keep_journals() {
    for node in "${NODES[@]}"; do on "$node" 'journalctl --output short-unix' >"$logs/first-push-$node.log"; done
}

trap keep_journals EXIT
deploy
