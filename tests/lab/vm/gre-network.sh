#!/bin/sh
# Run in the virtual machine, which is the node homelab. Builds the rest of the world from network namespaces:
#   client -- net -- vpsN 198.18.N.2 == a link like a VPN's, 10.84.N.1 == homelab 192.168.50.20 -- box, a container
# homelab's default route leads to net, which passes nothing on from there: an answer arrives only through a tunnel.
set -eu
for name in client net vps1 vps2 box; do ip netns add $name; done
within() { name=$1 && shift && printf '%s\n' 'link set lo up' "$@" | ip -n "$name" -batch -; }
here() { printf '%s\n' "$@" | ip -batch -; }

within net 'link add client type veth peer eth0 netns client' 'address add 203.0.113.1/24 dev client' 'link set client up'
within client 'address add 203.0.113.7/24 dev eth0' 'address add 203.0.113.8/24 dev eth0' \
    'link set eth0 gso_max_segs 1 up' 'route add default via 203.0.113.1'
here 'link add line type veth peer home netns net' 'address add 192.168.50.20/24 dev line' 'link set line up' \
    'route add default via 192.168.50.1' \
    'link add docker0 type bridge' 'address add 172.17.0.1/24 dev docker0' 'link set docker0 up' \
    'link add veth0 type veth peer eth0 netns box' 'link set veth0 master docker0 up'
within net 'address add 192.168.50.1/24 dev home' 'link set home up' 'rule add iif home blackhole'
within box 'address add 172.17.0.2/24 dev eth0' 'link set eth0 gso_max_segs 1 up' 'route add default via 172.17.0.1'
for n in 1 2; do
    within net "link add vps$n type veth peer eth0 netns vps$n" "address add 198.18.$n.1/24 dev vps$n" "link set vps$n up"
    here "link add vpn$n mtu 1400 type veth peer vpn mtu 1400 netns vps$n" "link set vpn$n up" \
        "address add 192.168.50.20 peer 10.84.$n.1 dev vpn$n"
    within vps$n "address add 198.18.$n.2/24 dev eth0" 'link set eth0 up' "route add default via 198.18.$n.1" \
        "address add 10.84.$n.1 peer 192.168.50.20 dev vpn" 'link set vpn up'
    ip netns exec vps$n sh -ec 'sysctl -q net.ipv4.conf.all.rp_filter=1; iptables -P FORWARD DROP'
done
ip netns exec net sh -ec 'sysctl -q net.ipv4.ip_forward=1; iptables -A FORWARD -p icmp -j DROP'
sysctl -q net.ipv4.ip_forward=1 net.ipv4.conf.all.rp_filter=1

# Ports 7001 and 7002 answer with the client's address, and 7003 echoes. Docker would publish the last two so.
iptables -t nat -A PREROUTING -p tcp --dport 7002:7003 -m addrtype --dst-type LOCAL -j DNAT --to-destination 172.17.0.2
cat >/root/who <<'WHO'
read -r _
echo "$SOCAT_PEERADDR"
WHO
systemd-run --quiet sh -c "
    socat -t 20 TCP4-LISTEN:7001,fork,bind=192.168.50.20 'EXEC:sh /root/who' &
    socat -t 20 UDP4-RECVFROM:7001,fork 'EXEC:sh /root/who' &
    ip netns exec box socat -t 20 TCP4-LISTEN:7002,fork 'EXEC:sh /root/who' &
    ip netns exec box socat -t 60 TCP4-LISTEN:7003,fork EXEC:cat"
