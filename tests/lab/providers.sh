#!/bin/bash
# Three hosting providers, and the internet between them.
#   providers.sh internet DESK    in the lab's network, whose bridge has the address DESK
#   providers.sh rent NODE        at the console of a new machine; prints its public address
# vps1 has IPv4 and IPv6, and root's authorized_keys is rewritten at every boot. vps2 is behind NAT without hairpinning, and
# only `admin` logs in. vps3 has an MTU of 1400, and gets no ICMP.
set -euo pipefail
nat=198.18.113.8 behind_nat=172.31.5.12 narrow=198.18.114.9

internet() {
    sysctl -qwe net.bridge.bridge-nf-call-iptables=0 net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 \
        net.ipv4.conf.{all,br-lab}.{send_redirects,rp_filter}=0
    ip -batch - <<END
address add 198.18.100.1/24 dev br-lab
address add 2001:2::1/64 dev br-lab nodad
address add 172.31.0.1/20 dev br-lab
address add 198.18.114.1/24 dev br-lab noprefixroute
route add $narrow dev br-lab mtu lock 1400
route add $nat dev br-lab src $1
END
    nft -f - <<END
table ip providers {
    chain inbound { type nat hook prerouting priority -100; ip daddr $nat dnat to $behind_nat; }
    chain from_desk { type nat hook output priority -100; ip daddr $nat dnat to $behind_nat; }
    chain outbound { type nat hook postrouting priority 100; ip saddr $behind_nat snat to $nat; }
    chain routed {
        type filter hook forward priority 0
        ip saddr $behind_nat ip daddr $behind_nat drop
        ip daddr $behind_nat ct state new ct status ! dnat drop
        ip daddr $narrow ip protocol icmp drop
        ip saddr $narrow ip protocol icmp drop
    }
    chain silent { type filter hook output priority 0; oifname br-lab icmp type destination-unreachable drop; }
}
END
}

# connect HOST_NAME MTU SETTING...
connect() {
    echo "$1" >/etc/hostname
    hostname "$1"
    printf '%s\n' '127.0.0.1 localhost' "127.0.1.1 $1" >/etc/hosts
    printf '%s\n' '[Match]' Name=host0 '[Link]' "MTUBytes=$2" '[Network]' IPv6AcceptRA=no "${@:3}" >/etc/systemd/network/10-host0.network
    ip address flush dev host0
    systemctl restart systemd-networkd
    /usr/lib/systemd/systemd-networkd-wait-online --interface=host0:routable --timeout=30
}

rewrite_keys_at_boot() {
    cp /root/.ssh/authorized_keys /etc/provider-keys
    printf '%s\n' '[Unit]' Before=ssh.service '[Service]' Type=oneshot 'ExecStart=cp /etc/provider-keys /root/.ssh/authorized_keys' \
        '[Install]' WantedBy=multi-user.target >/etc/systemd/system/provider-keys.service
    systemctl --quiet enable provider-keys
}

rent() {
    case $1 in
    vps1)
        rewrite_keys_at_boot
        connect debian-2gb-fsn1-1 1500 Address=198.18.100.7/24 Gateway=198.18.100.1 Address=2001:2::7/64 Gateway=2001:2::1
        echo 198.18.100.7
        ;;
    vps2)
        rm /root/.ssh/authorized_keys
        connect ip-172-31-5-12 1500 Address=$behind_nat/20 Gateway=172.31.0.1 LinkLocalAddressing=no
        echo $nat
        ;;
    vps3)
        connect vps3 1400 Address=$narrow/24 Gateway=198.18.114.1 LinkLocalAddressing=no
        echo $narrow
        ;;
    esac
}

"$@"
