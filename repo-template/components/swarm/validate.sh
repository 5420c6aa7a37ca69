#!/bin/sh
# Has dockerd read daemon.json without starting.
set -eu
if dockerd --help | grep -q -- --validate; then exec dockerd --validate; fi
# Before version 23 it reads its settings first, and then refuses to run without root.
! setpriv --reuid=65534 --regid=65534 --clear-groups dockerd 2>&1 | grep 'unable to configure'
