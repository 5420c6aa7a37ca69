#!/bin/bash
# Gives a bare base ($1) a repository of its own in /srv/debs, because the lab reaches no mirror: what
# the package depends on, and what its trial installs. A hook of mmdebstrap.
set -euo pipefail
pool=$1/srv/debs
mkdir -p "$pool/partial"
APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get install --yes --download-only \
    -o "Dir::Cache::archives=$pool" -o APT::Sandbox::User=root \
    age bubblewrap ca-certificates git curl haproxy bind9-utils
cd "$pool"
rm -r partial lock
dpkg-name ./*.deb >/dev/null
dpkg-scanpackages . >Packages
# From here on packages keep their man pages.
rm "$1/etc/dpkg/dpkg.cfg.d/99mmdebstrap"
