#!/bin/sh
# certificates.sh ADDRESS: derives a CA from the secret, and this node's certificate from the CA.
# All certificates take the secret's dates, so they neither expire nor depend on a node's clock.
#
# A renewed secret reaches one member at a time. To stay in touch with the others, a member also trusts
# the secret that it had before, and presents the new CA signed by that one. A rollback works the same way.
set -eu
umask 077
cd /etc/windlass/etcd
wanted="$1 $(cat authority.pem "$0" | sha256sum)"
if [ -s node.key ] && [ "$(cat issued 2>/dev/null)" = "$wanted" ]; then exit; fi

rm -rf issued work
mkdir work
trap 'rm -rf work' EXIT

publish() { sync "work/$1" && mv "work/$1" "$1"; }

# The name differs for each secret, so that no verifier confuses two of them.
make_ca() { # SECRET OUTPUT
    name=$(openssl pkey -in "$1" -pubout | sha256sum | cut -c 1-16)
    openssl x509 -in "$1" -key "$1" -subj "/CN=Windlass etcd CA $name" -preserve_dates -clrext -out work/named
    openssl x509 -in work/named -key "$1" -preserve_dates -clrext -extfile work/extensions -extensions ca -out "$2"
}

sign() { # CERTIFICATE SECTION CA SECRET
    openssl x509 -in "$1" -CA "$3" -CAkey "$4" -set_serial "0x$(openssl rand -hex 16)" \
        -preserve_dates -clrext -extfile work/extensions -extensions "$2"
}

cat >work/extensions <<END
[ca]
basicConstraints = critical, CA:TRUE
keyUsage = critical, keyCertSign
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
[node]
keyUsage = critical, digitalSignature
extendedKeyUsage = serverAuth, clientAuth
subjectAltName = IP:$1, IP:127.0.0.1
authorityKeyIdentifier = keyid
END

make_ca authority.pem work/ca.crt
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out work/node.key
openssl x509 -in authority.pem -key work/node.key -subj '/CN=windlass-member' -preserve_dates -clrext -out work/request
sign work/request node work/ca.crt authority.pem >work/node.crt

# Only a secret that has just worked is remembered.
if ! cmp -s authority.pem current.pem; then
    [ ! -f current.pem ] || mv current.pem previous.pem
    cp authority.pem work/current.pem
    publish current.pem
fi
if [ -f previous.pem ]; then
    make_ca previous.pem work/previous.crt
    sign work/ca.crt ca work/previous.crt previous.pem >>work/node.crt
    cat work/previous.crt >>work/ca.crt
fi

chgrp etcd work/node.key
chmod 640 work/node.key
chmod 644 work/ca.crt work/node.crt
echo "$wanted" >work/issued
for file in ca.crt node.key node.crt issued; do publish $file; done
