#!/bin/bash
# desk.sh LAB SCRIPT [ARGUMENT...]: runs a script as the owner would, in the checkout and in the lab's network.
set -euo pipefail
SCRIPTS=$(dirname "$(readlink -f "$0")")
export LAB=$1 SCRIPTS
cd "/var/lib/windlass-lab/$LAB/owner/cluster"
exec nsenter --net="/run/netns/windlass-lab-$LAB" bash -euo pipefail -c ". \"\$SCRIPTS/functions.sh\"
$2" desk "${@:3}"
