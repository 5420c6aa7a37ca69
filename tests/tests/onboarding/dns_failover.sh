#!/bin/bash
# dns_failover.sh PROGRAM SCENARIO, in empty network, mount and PID namespaces. Runs the rendered files of three nodes with
# the real BIND and HAProxy, each node in namespaces of its own.
set -euo pipefail
program=$1
provider=$(dirname "$0")/../../lab/dns-provider.sh
resolver=192.0.2.53
export no_proxy='*'
declare -a machines

windlass() { "$program" -C cluster "$@"; }
on() { nsenter --target "${machines[$1]}" --net --mount --wd "${@:2}"; }
link() { ip link set "vps$1" "$2"; }
doctor() { windlass doctor --dns --resolver $resolver | tr -s ' ' || true; }

# within SECONDS PATTERN COMMAND...: waits until the command's output matches.
within() {
    local start=$SECONDS printed
    # shellcheck disable=SC2053
    until printed=$("${@:3}" 2>&1 || true) && [[ $printed == $2 ]]; do
        if ((SECONDS - start >= $1)); then
            tail -n 12 ./*.log
            echo "${*:3}: expected \"$2\", got: $printed"
            exit 1
        fi
        sleep 0.5
    done
    echo "$((SECONDS - start)) s: ${*:3}: $2"
}

# edges SERVER NAME [TYPE]: the numbers of the nodes in the answer.
edges() { dig +short +time=3 +tries=1 "@$1" "${@:2}" | sed -En 's/^(192.0.2.|2001:db8::)//p' | sort | xargs; }

readiness() { dig +short +time=3 +tries=1 "@$1" "_ready.$2" TXT; }

# define ROLES...: the further roles of each node.
define() {
    local number=0 roles key
    "$program" init cluster >/dev/null
    windlass component add dns-failover >/dev/null
    rm cluster/nodes/* cluster/zones/*
    cat >cluster/cluster.yaml <<END
name: example
domain: example.org
networks: { public: 192.0.2.0/24, public6: "2001:db8::/64", mesh: 10.8.0.0/24 }
internal: mesh
order: [vps1, vps2, vps3]
edge: { role: edge, network: public, network6: public6, aliases: failover.example.org }
components: { haproxy: { vars: { acme_server: ["192.0.2.1:8402", "192.0.2.2:8402", "192.0.2.3:8402"] } } }
END
    echo '{ hosts: [example.org, www.example.org], on: { role: web }, port: 8081 }' >cluster/sites/www.yaml
    for roles; do
        number=$((number + 1))
        ssh-keygen -q -t ed25519 -N '' -f "key$number"
        key=$(cut -d ' ' -f 1,2 "key$number.pub")
        printf '%s\n' "roles: [edge, web, dns-failover$roles]" "ssh: { network: public, host_keys: [$key] }" \
            "addresses: { public: 192.0.2.$number, public6: '2001:db8::$number', mesh: 10.8.0.$number }" >"cluster/nodes/vps$number.yaml"
    done
}

boot() {
    local number
    mkdir secrets
    openssl rand -base64 32 >secrets/xfer_key && chmod o= secrets/xfer_key
    windlass render --out "$PWD/out" --with-secrets --secrets "$PWD/secrets"
    ip link set lo up
    ip link add internet up type bridge
    ip link add mesh up type bridge
    ip address add $resolver/24 dev internet
    ip address add 2001:db8::53/64 dev internet nodad
    for number in 1 2 3; do
        unshare --net --mount sleep infinity &
        machines[number]=$!
        within 10 sleep cat "/proc/$!/comm"
        ip link add "vps$number" up master internet type veth peer eth0 netns $!
        ip link add "mesh$number" up master mesh type veth peer eth1 netns $!
        on $number bash -es $number >"vps$number.log" 2>&1 <<'END' || { cat "vps$number.log" && false; }
ip link set lo up && ip link set eth0 up
ip address add "192.0.2.$1/24" dev eth0 && ip address add "2001:db8::$1/64" dev eth0 nodad
ip link set eth1 up && ip address add "10.8.0.$1/24" dev eth1
cp /etc/passwd /etc/group "out/vps$1/etc"
openssl rand -hex 16 >"out/vps$1/etc/machine-id"
for folder in /etc /usr/local; do mount --bind "out/vps$1$folder" $folder; done
for folder in /run /var/cache/bind; do mount -t tmpfs none $folder; done
mkdir /run/haproxy
# As the agent does.
find /etc/bind -name '*.db' -exec sed -i 's/.* ; serial$/1/' {} +
rndc-confgen -a
windlass-dns-failover check
haproxy -f /etc/haproxy/haproxy.cfg -p /run/haproxy.pid
named -g </dev/null &
windlass-dns-failover follow </dev/null &
echo $! >/run/follow.pid
END
    done
    for number in 1 2 3; do
        within 30 '' on $number windlass-dns-failover served
        within 30 '1 2 3' edges "192.0.2.$number" www.failover.example.org
    done
}

# Concurrent challenges must all find the only worker that has the token.
challenges() {
    curl -sS --no-progress-meter --parallel --parallel-immediate --max-time 9 \
        'http://192.0.2.2/.well-known/acme-challenge/token?[1-12]' | grep -c proof
}

at_a_provider() {
    define '' '' ''
    boot
    "$provider" $resolver serve provider &
    within 30 'provider.test.' dig +short @$resolver example.org NS
    "$provider" $resolver enter <<<'add www.example.org A 192.0.2.1'
    within 0 '*add failover.example.org NS ns-vps1.example.org*
change www.example.org CNAME www.failover.example.org
*negative TTL is up to 60 seconds.' doctor
    doctor | "$provider" $resolver enter
    within 10 'DNS is correct*' doctor
    within 0 '1 2 3' edges $resolver www.example.org
    within 0 '*status: NOERROR*' dig @$resolver www.example.org CAA
    within 0 '*status: REFUSED*' dig @192.0.2.1 example.net
    within 0 '' on 1 ss -Hlnu src 127.0.0.0/8:53

    link 1 down
    within 30 '2 3' edges 192.0.2.2 www.failover.example.org
    within 5 '2 3' edges 2001:db8::3 new.failover.example.org AAAA
    within 25 '2 3' edges $resolver www.example.org
    within 0 '*The name server ns-vps1.example.org at 192.0.2.1 fails*' doctor
    mkdir -p worker2 worker3/.well-known/acme-challenge
    echo proof >worker3/.well-known/acme-challenge/token
    for number in 2 3; do
        on $number python3 -m http.server --directory "worker$number" 8402 &>/dev/null &
        within 30 '*Directory listing*' curl -s "http://192.0.2.$number:8402"
    done
    within 0 12 challenges

    link 1 up
    on 3 pkill -STOP --pidfile /run/haproxy.pid
    within 30 '1 2' edges 192.0.2.3 www.failover.example.org

    echo 'retired: soon' >>cluster/nodes/vps3.yaml
    windlass render --out "$PWD/retiring"
    # It may still be among the nodes that run a site.
    within 0 0 grep -cP '^(?!.*"nodes":).*vps3' retiring/vps1/etc/windlass/dns-failover/names.json
    sed -i 's/, aliases: [a-z.]*//' cluster/cluster.yaml
    within 0 '*delete failover.example.org NS ns-vps3*change www.example.org A 192.0.2.1*add www.example.org A 192.0.2.2*' doctor
}

# rent_address NUMBER COMMAND...: a stranger's server takes the address of a dead node.
rent_address() {
    ip address add "192.0.2.$1/24" dev internet
    on 2 ip neighbour flush all
    "${@:2}" &>/dev/null &
    within 30 "*another machine than vps$1 answers at 192.0.2.$1*" cat follower.log
}

restart_follower() {
    on 2 pkill --pidfile /run/follow.pid
    within 10 '' on 2 ss -Hltn sport 8407
    rm -f follower.log
    on 2 sh -c 'echo $$ >/run/follow.pid && exec windlass-dns-failover follow' >follower.log 2>&1 &
    within 30 '*not responding*' cat follower.log
}

strangers() {
    define '' '' ''
    boot
    # vps3 goes back to a release without the proof.
    # shellcheck disable=SC2016 # the node expands it
    on 3 sh -c 'sed /windlass-challenge/d /etc/haproxy/haproxy.cfg >/run/earlier.cfg &&
        haproxy -f /run/earlier.cfg -p /run/haproxy.pid -st "$(cat /run/haproxy.pid)"'
    curl -sSi --http1.0 -H 'Windlass-Challenge: guess' http://192.0.2.1 >recorded
    link 1 down
    ip link set mesh1 down
    within 30 '2 3' edges 192.0.2.2 www.failover.example.org

    # Even after a restart, when the dead edge cannot be asked, a recorded answer is no proof.
    restart_follower
    rent_address 1 socat TCP-LISTEN:80,bind=192.0.2.1,reuseaddr,fork 'SYSTEM:read -r _; cat recorded'
    within 0 'vps1.example.org *' curl -s http://192.0.2.1
    restart_follower
    within 0 '2 3' edges 192.0.2.2 www.failover.example.org

    link 3 down
    ip link set mesh3 down
    rent_address 3 python3 -m http.server --bind 192.0.2.3 80
    on 2 pkill -STOP --pidfile /run/haproxy.pid
    within 30 '*not responding: *vps2 (192.0.2.2)*' cat follower.log
    within 5 2 edges 192.0.2.2 www.failover.example.org

    ip address delete 192.0.2.1/24 dev internet
    link 1 up
    on 2 ip neighbour flush all
    within 30 1 edges 192.0.2.2 www.failover.example.org
}

on_our_bind() {
    define ', dns-primary' ', dns-secondary' ', dns-secondary'
    cat >cluster/zones/example.org.yaml <<END
contact: hostmaster@example.org
primary: { role: dns-primary }
secondaries: { role: dns-secondary }
nameservers: [vps1.example.org, vps2.example.org, vps3.example.org]
records: [{ name: "@", type: MX, value: 10 vps1.example.org. }, { name: git, type: CNAME, value: vps1 }]
END
    boot
    for number in 1 2 3; do
        within 30 '*flags: qr aa;*ANSWER: 3*example.org.??15?IN?A*' dig +norec "@192.0.2.$number" example.org
    done
    link 1 down
    within 30 '2 3' edges 192.0.2.2 example.org +norec +dnssec
    within 5 '2 3' edges 192.0.2.3 example.org AAAA +norec
    within 0 'www.failover.example.org.*' dig +short +norec @192.0.2.2 www.example.org
    within 0 '2 3' edges 192.0.2.2 www.failover.example.org
    within 0 '10 vps1.example.org.' dig +short +norec @192.0.2.2 example.org MX
    for name in vps1 git ns-vps1; do within 0 1 edges 192.0.2.2 $name.example.org +norec; done
    link 1 up
    within 30 '1 2 3' edges 192.0.2.2 example.org

    ip link set mesh1 down
    for number in 1 2 3; do within 30 '2 3' edges "192.0.2.$number" www.failover.example.org; done
    within 5 '2 3' edges 192.0.2.1 example.org +norec
    ip link set mesh down
    for number in 1 2 3; do within 30 '"mesh=down"' readiness "192.0.2.$number" failover.example.org; done
    for number in 1 2 3; do within 10 '1 2 3' edges "192.0.2.$number" www.failover.example.org; done
}

# The example's vps1 alone, with a placeholder for its database.
cut_off() {
    "$program" init cluster --example stack >/dev/null
    windlass component add dns-failover >/dev/null
    sed -i s/consul-dns/dns-failover/ cluster/nodes/*
    windlass render --out "$PWD/out" --node vps1
    ip link set lo up
    for address in 192.0.2.11 198.19.33.1; do ip address add $address dev lo; done
    echo 'key xfer { algorithm hmac-sha256; secret "AAAA"; };' >out/vps1/etc/bind/windlass.key
    for folder in /etc /usr/local; do mount --bind "out/vps1$folder" $folder; done
    for folder in /run /var/cache/bind; do mount -t tmpfs none $folder; done
    rndc-confgen -a
    socat TCP-LISTEN:80,fork PIPE &
    named -g 2>named.log &
    windlass-dns-failover follow >follow.log &
    within 30 11 edges 192.0.2.11 www.site.cluster.example.org
    within 30 '12 13' edges 192.0.2.11 shop.site.cluster.example.org
    socat TCP-LISTEN:3306,fork 'EXEC:echo greeting' &
    within 30 11 edges 192.0.2.11 shop.site.cluster.example.org

    # The real proxy, which has a member only once that reports its health.
    kill $!
    mkdir /run/windlass-db-proxy
    for address in 198.19.33.2 10.83.0.1; do ip address add $address dev lo; done
    # -dW: a warning would be logged at every reload.
    haproxy -dW -c -f /etc/windlass/db-proxy/haproxy.cfg
    haproxy -f /etc/windlass/db-proxy/haproxy.cfg &>proxy.log &
    within 30 '*one,BACKEND*,DOWN,*' socat 'EXEC:echo show stat!!STDOUT' UNIX:/run/windlass-db-proxy/stats
    within 30 '"mariadb=down mesh=down shared=down"' readiness 192.0.2.11 site.cluster.example.org
    python3 -m http.server 4569 &>/dev/null &
    within 30 '"mariadb=up mesh=down shared=down"' readiness 192.0.2.11 site.cluster.example.org
}

"$2"
