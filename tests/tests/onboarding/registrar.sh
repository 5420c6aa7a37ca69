#!/bin/bash
# registrar.sh PROGRAM, in an empty network. BIND answers recursive queries as a resolver does, with
# the zone's own records, and all others as the registry of `org`.
set -euo pipefail
program=$1
ip link set lo up
"$program" init cluster >/dev/null
sed -i -E 's/,? *network6: *[a-z0-9]+//' cluster/cluster.yaml
head="\$TTL 60
@ SOA registry.org. hostmaster.org. 1 60 60 60 60"
records='example.org. NS vps1.example.org.
example.org. NS vps2.example.org.
example.org. NS vps3.example.org.
vps1.example.org. A 192.0.2.11
vps2.example.org. A 198.51.100.12
vps3.example.org. A 203.0.113.13'
printf '%s\n' "$head" "$records" >child
cat >named.conf <<END
controls { };
options { directory "$PWD"; pid-file none; session-keyfile none; recursion no; notify no; dnssec-validation no; };
view resolver {
    match-recursive-only yes;
    zone org { type primary; file "parent"; };
    zone example.org { type primary; file "child"; };
};
view registry { zone org { type primary; file "parent"; }; };
END

# expect EDIT STATUS TEXT: EDIT is a script of sed for the registry's zone.
expect() {
    local status=0
    printf '%s\n' "$head" '@ NS registry' 'registry A 127.0.0.1' "$records" | sed "$1" >parent
    : >log
    named -g -n 1 -c named.conf 2>log &
    timeout 60 sh -c 'until grep -q " running$" log; do sleep 0.1; done'
    "$program" -C cluster doctor --dns --resolver 127.0.0.1 | tee printed || status=$?
    kill $! && wait
    [ "$status" = "$2" ]
    [[ $(tr -s '\n ' ' ' <printed) == *"$3"* ]]
}

expect '' 0 'DNS is correct'
expect '/vps2/d' 1 'add example.org NS vps2.example.org add vps2.example.org A 198.51.100.12'
expect '/NS vps3/a example.org. NS retired.test.' 1 'VALUE delete example.org NS retired.test'
expect 's/192.0.2.11/192.0.2.99/' 1 'delete vps1.example.org A 192.0.2.99'
expect '/NS vps3/a vps1.example.org. AAAA 2001:db8::1' 1 'VALUE delete vps1.example.org AAAA 2001:db8::1'
expect '/example/d' 1 'add example.org NS vps1.example.org'
expect 's/127.0.0.1/127.0.0.2/' 1 'its parent zone do not answer'
expect 'd' 0 "The registrar's records were not checked"
