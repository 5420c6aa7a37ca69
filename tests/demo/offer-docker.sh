#!/bin/bash
# offer-docker.sh ROOT: stands in for Debian's mirror and Docker Hub on the lab machine whose files are at ROOT.
set -euo pipefail
root=$1
"$(dirname "$0")/../lab/packages.sh" "$root" apparmor busybox-static '^docker(-buildx|-cli|[.]io)$' rsync
dpkg-deb --fsys-tarfile "$root"/srv/packages/pool/*/busybox-static_*.deb >"$root/srv/busybox.tar"
install -D -m 644 /dev/stdin "$root/etc/systemd/system/docker.service.d/base-image.conf" <<'UNIT'
[Service]
ExecStartPost=docker import /srv/busybox.tar busybox
UNIT
