#!/bin/sh
# Serves a signed root zone at $root that delegates example.org to $server, and validates at $resolver.
# `publish RECORD` then replaces the zone's DS record.
: "${root:?}" "${resolver:?}" "${server:?}"
cd /var/lib/bind || exit
key=$(dnssec-keygen -q -a ECDSAP256SHA256 -f KSK .)
cat - "$key.key" >root.head <<END
\$TTL 4
. SOA root. hostmaster.root. 1 3600 900 1209600 4
. NS root.
root. A $root
example.org. NS vps1.example.org.
vps1.example.org. A $server
END
cat >/usr/local/bin/publish <<'END'
#!/bin/sh -e
cd /var/lib/bind
echo "$1" | cat root.head - >root.db
dnssec-signzone -q -z -N unixtime -e now+8640000 -o . root.db
if systemctl is-active --quiet named; then rndc reload; else systemctl start named; fi
END
chmod +x /usr/local/bin/publish
cat >/etc/bind/named.conf <<END
options { directory "/var/cache/bind"; listen-on { $root; }; listen-on-v6 { none; }; recursion no; dnssec-validation no; notify no; };
zone "." { type primary; file "/var/lib/bind/root.db.signed"; };
END
publish ''

cp "$key.key" /etc/unbound/anchor
cat >/etc/unbound/unbound.conf <<END
remote-control:
    control-enable: yes
    control-interface: /run/unbound.ctl
stub-zone:
    name: "."
    stub-addr: $root
server:
    interface: $resolver
    access-control: 10.81.0.0/16 allow
    trust-anchor-file: /etc/unbound/anchor
END
systemctl start unbound
