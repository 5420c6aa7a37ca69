#!/bin/bash
# prepare.sh LAB PROGRAM: turns six booted machines into three VPSs and a home lab, writes the example for them, and
# installs the worker.
set -euo pipefail
LAB=$1
STACK=$(dirname "$(readlink -f "$0")")
# With this machine's own settings for downloads, which functions.sh replaces.
python=$("$STACK/../images/python.sh")
wordpress=$("$STACK/../images/wordpress.sh")
# shellcheck source=tests/lab/stack/functions.sh
. "$STACK/functions.sh"
host=10.81.$LAB.2

on_router() { nsenter --net="$DIR/router" sh -ec "$1"; }

# plug NAMESPACE LINK
plug() {
    nsenter --net="$DIR/$1" ip link add "$2" up type veth peer name "$1-$2" netns "windlass-lab-$LAB"
    outside ip link set "$1-$2" up
}

# The LAN shares the lab's bridge, because a machine is plugged in there at every boot. No VPS has a route to it.
wire() {
    touch "$DIR"/{router,desk,host}
    unshare --net="$DIR/router" ip link set lo up
    unshare --net="$DIR/desk" ip link set lo up
    # For the way back to the test's own servers.
    mount --bind /proc/self/ns/net "$DIR/host"
    plug router wan
    plug router lan
    plug desk lan
    outside sh -ec "
        ip link set router-lan master br-lab; ip link set desk-lan master br-lab
        ip address add 198.51.100.1/24 dev router-wan
        ip address add $STRANGER/32 dev lo; ip address add $WORLD/32 dev lo
        ip route replace 10.81.$LAB.0/24 dev br-lab src $STRANGER
        sysctl -q net.ipv4.ip_forward=1"
    on_router "
        ip address add 192.168.50.1/24 dev lan; ip address add 198.51.100.10/24 dev wan
        sysctl -q net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.lan.send_redirects=0
        ip route add default via 198.51.100.1; ip route add 10.84.0.0/16 via ${LAN[gateway]}; ip route add $host dev lan
        iptables -t nat -A POSTROUTING -o wan -j MASQUERADE
        iptables -A FORWARD -i wan -m conntrack ! --ctstate ESTABLISHED,RELATED -j DROP"
    nsenter --net="$DIR/desk" sh -ec 'ip address add 192.168.50.2/24 dev lan; ip route add default via 192.168.50.1'
}

# The lab waits for a booting machine at its former address, so the router forwards SSH from there for the host alone.
move_home() {
    local lan=${LAN[$1]} former mac
    former=$(jq -r --arg name "$1" '.[] | select(.name == $name).ip' "$DIR/lab.json")
    sed -i -e '/^Address=/d' -e "s|^Gateway=.*|Address=$lan/24\nGateway=192.168.50.1|" \
        "$(root_of "$1")/etc/systemd/network/10-host0.network"
    sed -i "s/^$former /$lan /" "$(root_of "$1")/etc/hosts"
    on "$1" 'ip address flush dev host0 && systemctl restart systemd-networkd'
    mac=$(on_router "
        ip address add $former/32 dev lan
        iptables -t nat -A PREROUTING -s $host -d $former -p tcp --dport 22 -j DNAT --to-destination $lan
        iptables -t nat -A POSTROUTING -s $host -d $lan -j SNAT --to-source 192.168.50.1
        ip -json link show lan" | jq -r '.[0].address')
    ip neighbour replace "$former" lladdr "$mac" dev "wl$LAB"
}

# It knows the delegation as a registrar would publish it, and remembers no failure.
start_resolver() {
    cat >root.db <<END
. 60 SOA root.test. hostmaster.test. 1 60 60 60 60
. 60 NS root.test.
root.test. 60 A $WORLD
root-servers.net. 60 A $WORLD
END
    for vps in "${VPSS[@]}"; do
        printf 'example.org. 60 NS %s\n%s 60 A %s\n' "$vps.example.org." "$vps.example.org." "$(public "$vps")"
    done >>root.db
    cat >named.conf <<END
controls { };
options {
    directory "$OWNER"; pid-file none; session-keyfile none; listen-on { $WORLD; }; listen-on-v6 { none; };
    allow-recursion { any; }; dnssec-validation no; servfail-ttl 0; max-ncache-ttl 1; max-cache-size 8M; notify no;
};
zone "." { type primary; file "root.db"; };
END
    in_background resolver named -g -4 -n 1 -c "$OWNER/named.conf"
}

start_authority() {
    local request=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
    "${request[@]}" -subj /CN=Lab -keyout acme-root.key -out acme-root.pem
    "${request[@]}" -subj /CN=pebble -keyout pebble.key -out pebble.pem -CA acme-root.pem -CAkey acme-root.key \
        -addext "subjectAltName=IP:$WORLD" -addext basicConstraints=CA:FALSE
    cat >pebble.json <<END
{ "pebble": { "listenAddress": "$WORLD:14000", "managementListenAddress": "$WORLD:15000", "httpPort": 80, "tlsPort": 443,
  "certificate": "pebble.pem", "privateKey": "pebble.key", "certificateValidityPeriod": 7776000 } }
END
    in_background pebble env PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 pebble -config pebble.json -dnsserver "$WORLD:53"
    eventually 90 outside curl -fsS --cacert acme-root.pem --output "$CA" "https://$WORLD:15000/roots/0"
}

# The program of the package that the example names.
serve_consul() {
    mkdir downloads
    tar -c -C "$(root_of gateway)" usr/bin/consul | gzip -1 >downloads/consul.tar.gz
    cp "$(root_of gateway)/bin/busybox" .
    in_background downloads ./busybox httpd -f -p "$WORLD:80" -h downloads
}

serve_images() {
    in_background hub "$STACK/../images/hub.py" "$WORLD" 5000 pebble.pem pebble.key python:3.13-slim "$python" '{}' \
        wordpress:6 "$wordpress" '{"Cmd": ["/start"], "Volumes": {"/var/www/html": {}}, "StopSignal": "SIGWINCH"}'
    eventually 120 outside curl -fsS --cacert acme-root.pem "https://$WORLD:5000/v2/"
}

prepare_homelab() {
    "$STACK/../packages.sh" "$(root_of homelab)" git
    own_service homelab mail 'socat TCP-LISTEN:25,fork,reuseaddr "EXEC:echo 220 homelab"'
}

prepare_control() {
    local root
    root=$(root_of control)
    "$STACK/../packages.sh" "$root" age bubblewrap git rabbitmq-server
    install -D -m 755 "$STACK/alerts.py" "$root/usr/local/bin/alerts"
    own_service control alerts /usr/local/bin/alerts
    # nspawn covers this file, which keeps the checks' sandbox from starting.
    mkdir "$root/etc/systemd/system/windlass.service.d"
    printf '[Service]\nExecStartPre=-+nsenter --target 1 --mount umount /proc/kmsg\n' \
        >"$root/etc/systemd/system/windlass.service.d/lab.conf"
    openssl rand -hex 16 >broker-password
    # On loopback alone: the first roll would refuse to close ports that are in use.
    mkdir "$root/etc/rabbitmq" "$root/etc/systemd/system/epmd.socket.d"
    printf '[Socket]\nListenStream=\nListenStream=127.0.0.1:4369\n' >"$root/etc/systemd/system/epmd.socket.d/lab.conf"
    printf '%s\n' NODENAME=rabbit@localhost "SERVER_ADDITIONAL_ERL_ARGS='-kernel inet_dist_use_interface {127,0,0,1}'" \
        >"$root/etc/rabbitmq/rabbitmq-env.conf"
    printf '%s\n' 'listeners.tcp.1 = 127.0.0.1:5672' 'default_vhost = windlass' 'default_user = windlass' \
        "default_pass = $(cat broker-password)" >"$root/etc/rabbitmq/rabbitmq.conf"
    on control 'apt-get -qq update && DEBIAN_FRONTEND=noninteractive apt-get -qq --no-install-recommends \
        -o Dpkg::Options::=--force-unsafe-io,confold install age bubblewrap git rabbitmq-server && systemctl start rabbitmq-server'
}

# edit FILE FROM TO
edit() {
    grep -q "$2" "$1" || fail "$1 has no $2"
    sed -i "s|$2|$3|" "$1"
}

write_repository() {
    git config --global user.name You
    git config --global user.email you@example.org
    nsenter --net="$DIR/desk" windlass init cluster --example stack --domain example.org --accept-host-key \
        --node=root@{"10.81.$LAB".1{1,2,3},"${LAN[gateway]}","${LAN[homelab]}","${LAN[control]}"} \
        --acme-directory "https://$WORLD:14000/dir" --ca-file acme-root.pem
    ln -s "$OWNER/cluster" "$DIR/cluster"
    cd cluster
    edit nodes/homelab.yaml 'ssh_keys: .*' "ssh_keys: [restrict $(cat "$DIR/key.pub")]"
    # What the lab needs: its downloads, its unsigned root zone, no upgrade on Sundays, and time for shared processors.
    edit cluster.yaml 'url: .*' "url: http://$WORLD/consul.tar.gz"
    edit cluster.yaml 'sha256: .*' "sha256: \"$(sha256sum <../downloads/consul.tar.gz | cut -c 1-64)\""
    edit cluster.yaml '^components:' "&\n  swarm: { vars: { settings: { registry-mirrors: ['https://$WORLD:5000'] } } }"
    edit cluster.yaml '^components:' "&\n  home-dns: { vars: { forwarders: [$WORLD], validate: false } }"
    edit cluster.yaml '^components:' '&\n  upgrades: { vars: { at: "" } }'
    edit cluster.yaml 'min_healthy_time: 10s' 'min_healthy_time: 2s\n  reconnect_deadline: 90s'
    git add --all
    git commit --quiet --message 'Adapt to the lab'
}

install_worker() {
    "$STACK/desk.sh" "$LAB" upgrade_worker
    on control 'install -m 640 -g windlass /dev/stdin /etc/windlass/worker/broker-password' <"$OWNER/broker-password"
    on control 'cat >>/etc/windlass/worker.yaml && systemctl restart windlass' <<END
queue: amqp://windlass@127.0.0.1/windlass
broker: { password_file: worker/broker-password }
notify: { per_hour: 1000, targets: [{ webhook: { url: "http://127.0.0.1:8399/" } }] }
END
}

mkdir -p "$OWNER/bin"
ln -s "$(readlink -f "$2")" "$OWNER/bin/windlass"
cd "$OWNER"
wire
for node in "${!LAN[@]}"; do move_home "$node"; done
start_resolver
start_authority
for node in "${NODES[@]}"; do prepare_machine "$node"; done
serve_consul
serve_images
prepare_homelab
prepare_control
write_repository
install_worker
