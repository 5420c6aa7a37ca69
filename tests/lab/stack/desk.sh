#!/bin/bash
# desk.sh LAB SCRIPT [ARGUMENT...]: runs a script as the owner would, in the checkout and in the home LAN.
set -euo pipefail
STACK=$(dirname "$(readlink -f "$0")")
export LAB=$1 STACK
cd -P "/run/windlass-lab/$LAB/cluster"
exec nsenter --net="/run/windlass-lab/$LAB/desk" bash -euo pipefail -c ". \"\$STACK/functions.sh\"
$2" desk "${@:3}"
