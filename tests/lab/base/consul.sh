#!/bin/bash
# Puts the program of Debian 11's Consul into a base ($1) without installing it, so that a machine of the
# lab can hand it out as the vendor's server would. A hook of mmdebstrap.
set -euo pipefail
mkdir -p "$1/srv/handout"
cd "$1/srv/handout"
APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get download -o APT::Sandbox::User=root consul
dpkg-deb --fsys-tarfile consul_*.deb | tar -xf - --strip-components=3 ./usr/bin/consul
rm consul_*.deb
