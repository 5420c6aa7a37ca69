#!/bin/sh
# Makes the one certificate of Icinga's local API. It is the server's, the client's and their CA.
set -eu
/usr/lib/icinga2/prepare-dirs /usr/lib/icinga2/icinga2
# A data directory of its own leaves the certificates and objects of an earlier Icinga as they are.
runuser -u nagios -- sh -eu <<'SCRIPT'
umask 077
mkdir -p /var/lib/icinga2/windlass/certs /var/lib/icinga2/windlass/api/log /var/lib/icinga2/windlass/reports
cd /var/lib/icinga2/windlass/certs
[ ! -s ca.crt ] || exit 0
openssl req -x509 -newkey rsa:2048 -nodes -days 36500 -subj /CN=windlass -keyout windlass.key -out windlass.crt 2>/dev/null
sync windlass.key windlass.crt
cp windlass.crt ca.crt
SCRIPT
