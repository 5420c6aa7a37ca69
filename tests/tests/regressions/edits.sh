#!/bin/sh
# The functions and variables with which cases edit the repository. $LAB is the lab's number.
export NET="10.81.$LAB" NET6="fd81:$LAB:" ZONE=zones/example.org.yaml
export HAPROXY=components/haproxy/haproxy.cfg.tera NAMED=components/bind-secondary/named.conf.tera
export SSHD=components/sshd/50-windlass.conf.tera
export KEY='ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPxe0TE9sf+0ZEKn8nb7GuqMrKEUutLebAZrj5YqAHdd'
export ADMIN="{ name: admin1, sudo: true, ssh_keys: [$KEY] }" GUEST="{ name: guest, ssh_keys: [$KEY] }"

swap() { # swap FILE OLD NEW
    grep -qF -- "$2" "$1" || { echo "$1 lacks $2" >&2 && exit 1; }
    OLD=$2 NEW=$3 perl -pi -e 's/\Q$ENV{OLD}/$ENV{NEW}/' "$1"
}

policy() { sed -i -e "/^  $1:/d" -e "/^policy:/a\\  $1: $2" cluster.yaml; }

var() { # var COMPONENT NAME VALUE, for the cluster
    grep -q "^  $1:" cluster.yaml || printf '  %s:\n    vars: # %s\n' "$1" "$1" >>cluster.yaml
    sed -i -e "/^      $2:/d" -e "/vars: # $1\$/a\\      $2: $3" cluster.yaml
}

on_vps1() { echo "vars: { $1: { $2 } }" >>nodes/vps1.yaml; }
record() { echo "  - { name: '$1', type: $2, value: '$3' }" >>"$ZONE"; }
www() { echo "$1" >>sites/www.yaml; }
backend() { www "vars: { haproxy: { backend: '$1' } }"; }
frontend() { sed -i "/acl acme path_beg/i\\    $1" "$HAPROXY"; }
site() { sed "s/www/$1/; s/8081/$2/" sites/www.yaml >"sites/$1.yaml"; }
close_www() { sed -i /^maintenance:/d sites/www.yaml && www 'closed: true' && www 'maintenance: { text: Back at noon }'; }
stop_www() { sed -i -e '/^units:/d' -e 's/if r.port]/if r.port and r.name != "www"]/' components/hello/component.yaml; }
drop_edge() { swap nodes/vps2.yaml 'edge, ' '' && policy quorum '{}'; }

hide_start_pages() {
    sed -i -e '/^health:/d' -e '/^port:/a health: { path: /health }' sites/*.yaml
    frontend 'http-request deny deny_status 404 if { path / } { ssl_fc }'
}

service() { # service NAME COMMAND: a component on vps1
    mkdir -p "components/$1"
    cat >"components/$1/component.yaml" <<COMPONENT
name: $1
on: { nodes: [vps1] }
after: [firewall]
units: [$1]
files:
  - path: /etc/systemd/system/$1.service
    content: "[Service]\nExecStart=$2\nSuccessExitStatus=143\n[Install]\nWantedBy=multi-user.target\n"
apply: [{ restart: $1 }]
remove: [{ stop: $1 }]
COMPONENT
}

watched() { echo "watch: [{ label: it runs, command: systemctl is-active $1 }]" >>"components/$1/component.yaml"; }
listener() { service "$1" "socat TCP6-LISTEN:$2,fork,reuseaddr,ipv6only=0 EXEC:hostname"; }

start() {
    rm -r components/consul* components/galera components/tinc components/wireguard
    rm -r components/*/tests
    swap components/hello/component.yaml 'in sites' 'in [r for r in routes if r.port]'
    # The plan would refuse to close the unmanaged listener's port.
    sed -i '/^takeover:/,/^$/d' components/firewall/component.yaml
    swap cluster.yaml 'networks: {' "networks: { public6: '$NET6:/64', lan: $NET.0/24,"
    swap cluster.yaml 'network: public' 'network: public, network6: public6'
    for node in vps1:11 vps2:12 homelab:50; do
        host=${node#*:}
        swap "nodes/${node%:*}.yaml" 'addresses: {' "addresses: { public6: '$NET6:$host', lan: $NET.$((host + 10)),"
    done
    policy on_regression refuse
    policy min_healthy_time 0s
    policy healthy_deadline 8s
    policy reconnect_deadline 30s
    policy limits '{ dns_records: 100%, backends: 100%, files: 100% }'
    echo components: >>cluster.yaml
    var base users "[$ADMIN, $GUEST]"
    var sshd allow_users '[root, admin*, guest, oncall]'
    record ns1 AAAA "$NET6:11"
    record @ MX '10 mail.example.net.'
    record note TXT first
    site shop 8082
    listener mail 2526
    mkdir -p forwards
    echo '{ listen: 2525, on: { nodes: [vps2] }, to: { node: vps1, network: public, port: 2526 } }' >forwards/mail.yaml
}
