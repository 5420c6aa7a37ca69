#!/bin/bash
# Tries a package on bare machines of each supported release of Debian.
#   run.sh PACKAGE EARLIER_PACKAGE
set -euo pipefail
packages=("$(realpath "$1")" "$(realpath "$2")")
cd "$(dirname "$0")/../.."
lab=${CARGO_TARGET_DIR:-target}/debug/lab

if [ -z "${WINDLASS_LAB:-}" ]; then
    # The same build as for the suites, one of which `make package` runs next.
    scripts/cargo.sh build --quiet --workspace --tests
    for release in ${WINDLASS_LAB_DEBIAN:-12 13}; do
        echo "package: trying it on Debian $release"
        export WINDLASS_LAB_DEBIAN=$release
        tests/lab/base/build.sh bare >/dev/null
        "$lab" run --base bare -- tests/package/run.sh "${packages[@]}"
    done
    exit
fi

give() { "$lab" ssh homelab "install -D -m $1 /dev/stdin $3" <"$2"; }
give 0644 "${packages[0]}" /srv/windlass.deb
give 0644 "${packages[1]}" /srv/earlier.deb
give 0600 "/run/windlass-lab/$WINDLASS_LAB/key" /root/.ssh/id_ed25519
give 0755 tests/package/trial.sh /srv/trial.sh
"$lab" ssh homelab "/srv/trial.sh 10.81.$WINDLASS_LAB" </dev/null
