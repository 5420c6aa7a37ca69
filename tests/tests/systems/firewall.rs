//! The firewall's chains: they close ports even where another program opens them, and leave the
//! rules of others alone.

use anyhow::{Context as _, Result};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec, Node, wait_until};

use super::fixture::{SOON, answers, roll, rolled_out, set};

/// All rules but ours, without counters.
fn foreign(node: &Node) -> Result<String> {
    node.sh(
        "for save in iptables-save ip6tables-save; do $save | grep -v -e '^#' -e WINDLASS- | sed 's/ \\[.*\\]$//'; done",
    )
}

/// Rules as Docker and fail2ban leave them.
const OTHERS: &str = "
set -e
iptables -N DOCKER-USER
iptables -A DOCKER-USER -s 203.0.113.0/24 -j DROP
iptables -A FORWARD -j DOCKER-USER
iptables -P FORWARD DROP
iptables -t nat -A POSTROUTING -s 172.18.0.0/16 -j MASQUERADE
for filter in iptables ip6tables; do
    $filter -N f2b-sshd
    $filter -A f2b-sshd -j RETURN
    $filter -I INPUT 1 -p tcp --dport 22 -j f2b-sshd
done
";

pub fn ours(node: &Node) -> Result<String> {
    node.sh("for filter in iptables ip6tables; do
            for table in mangle filter; do $filter -t $table -S 2>/dev/null | grep WINDLASS-; done
        done; true")
}

#[test]
#[ignore = "lab: needs root"]
fn the_firewall_keeps_to_its_own_chains() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = rolled_out(&lab)?;
    let vps1 = lab.node("vps1");
    vps1.sh(OTHERS)?;
    let others = foreign(vps1)?;
    assert!(others.contains("DOCKER-USER") && others.contains("f2b-sshd"));

    set(&cluster, "vps1", "{ firewall: { open: [6000/tcp] } }")?;
    roll(&cluster)?;
    assert!(ours(vps1)?.contains("--dport 6000 -j RETURN"));
    assert_eq!(foreign(vps1)?, others, "after a change");
    vps1.sh("for port in 6000 6001; do systemd-run --quiet socat TCP-LISTEN:$port,fork,reuseaddr EXEC:'echo hello'; done")?;
    let hello = |port: u16| answers(&lab, vps1.ip(), port).is_ok_and(|said| said == "hello\n");
    wait_until(SOON, || hello(6000)).context("6000 is open")?;
    assert!(!hello(6001), "6001 is open to everyone");

    cluster.says(&["rollback", "--yes"])?.ended(0);
    assert!(!ours(vps1)?.contains("--dport 6000"));
    assert_eq!(foreign(vps1)?, others, "after going back");

    // After a restart, other programs restore their own rules; ours return by themselves, before
    // the machine has its addresses.
    vps1.restart()?;
    vps1.wait_ssh(SOON)?;
    vps1.sh("systemctl start hello@www")?;
    let ours_again = ours(vps1)?;
    for rule in [
        "-A PREROUTING -j WINDLASS-PUBLIC",
        "-i host0 -g WINDLASS-IN",
    ] {
        assert!(ours_again.contains(rule), "{rule}: {ours_again}");
    }
    vps1.sh(OTHERS)?;
    let others = foreign(vps1)?;
    nowhere_but_at_home(&cluster)?;
    assert_eq!(
        ours(vps1)?,
        "",
        "something of the removed component is left"
    );
    assert_eq!(foreign(vps1)?, others, "after the component was removed");
    assert!(ours(lab.node("homelab"))?.contains("WINDLASS-IN"));
    Ok(())
}

fn nowhere_but_at_home(cluster: &Cluster) -> Result<()> {
    // The component's own tests expect it on every node.
    std::fs::remove_dir_all(cluster.checkout().join("components/firewall/tests"))?;
    let home = "on: { nodes: [homelab] }";
    cluster.replace("components/firewall/component.yaml", "on: all", home)?;
    cluster.commit("No firewall on vps1")?;
    roll(cluster)
}

/// A container with a web server, and port 8081 published for it: Docker rewrites the destination,
/// and lets FORWARD through.
const CONTAINER: &str = "
set -e
sysctl -qw net.ipv4.ip_forward=1
systemd-run --quiet --unit=box --property=PrivateNetwork=yes socat TCP-LISTEN:80,fork,reuseaddr EXEC:'echo box'
box=$(systemctl show --property=MainPID --value box)
ip link add box0 type veth peer name eth0 netns $box
ip address add 172.18.0.1/24 dev box0
ip link set box0 up
nsenter --target $box --net sh -ec '
    ip address add 172.18.0.2/24 dev eth0
    ip link set eth0 up
    ip route add default via 172.18.0.1'
iptables -t nat -A PREROUTING ! -i box0 -p tcp --dport 8081 -j DNAT --to-destination 172.18.0.2:80
iptables -I FORWARD -o box0 -j ACCEPT
";

/// Removes every rule, as Debian's nftables does whenever its service starts, reloads or stops.
const FLUSHES: &str = "
cat >/etc/systemd/system/nftables.service <<'UNIT'
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/sbin/flush
ExecReload=/usr/local/sbin/flush
ExecStop=/usr/local/sbin/flush
UNIT
cat >/usr/local/sbin/flush <<'END'
#!/bin/sh
for filter in iptables ip6tables; do
    for table in mangle filter; do $filter -t $table -F; $filter -t $table -X; done
done
END
chmod 755 /usr/local/sbin/flush
systemctl daemon-reload
";

#[test]
#[ignore = "lab: needs root"]
fn what_a_container_publishes_is_closed_until_the_definitions_open_it() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = Cluster::make(&lab)?;
    let vps1 = lab.node("vps1");
    vps1.sh(CONTAINER)?;
    let inside = std::net::Ipv4Addr::new(172, 18, 0, 2);
    let route = ["route", "add", "172.18.0.0/24", "via"];
    let routed = lab
        .run_in_net("ip")
        .args(route)
        .arg(vps1.ip().to_string())
        .status()?;
    assert!(routed.success());
    let open = |ip, port| answers(&lab, ip, port).is_ok_and(|said| said == "box\n");
    let published = || open(vps1.ip(), 8081);
    wait_until(SOON, || published() && open(inside, 80)).context("before the firewall")?;

    roll(&cluster)?;
    assert!(!published(), "the published port is open to everyone");
    assert!(!open(inside, 80), "a neighbour reaches the container");
    assert_eq!(vps1.sh("socat -u TCP:172.18.0.2:80 STDOUT")?, "box");

    // Another service empties the packet filter.
    vps1.sh(FLUSHES)?;
    for verb in ["start", "restart", "reload", "stop"] {
        vps1.sh(&format!("systemctl {verb} nftables"))?;
        wait_until(SOON, || {
            ours(vps1).is_ok_and(|it| it.contains("-A PREROUTING -j WINDLASS-PUBLIC"))
        })
        .with_context(|| format!("no rules after nftables' {verb}"))?;
        assert!(!published(), "after nftables' {verb}");
    }

    set(&cluster, "vps1", "{ firewall: { open: [8081] } }")?;
    roll(&cluster)?;
    assert!(published(), "the definitions open it");
    assert!(!open(inside, 80));

    refused(&cluster, vps1)
}

fn refused(cluster: &Cluster, vps1: &Node) -> Result<()> {
    // With an interface that does not exist, everything would be open.
    set(cluster, "vps1", "{ firewall: { interfaces: [eth7] } }")?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1)
        .names(&["this machine has no interface eth7", "host0"]);

    // Where another firewall would keep visitors out, the finding names it.
    let ufw = "mkdir -p /etc/ufw && echo ENABLED=yes >/etc/ufw/ufw.conf
        echo '-A ufw-user-input -p tcp -m multiport --dports 22,80,443 -j ACCEPT' >/etc/ufw/user.rules";
    vps1.sh(ufw)?;
    set(cluster, "vps1", "{ firewall: { interfaces: [host0] } }")?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1)
        .names(&["ufw lets nobody in on port 53/udp"])
        .hides("port 80");
    vps1.sh("echo '-A ufw-user-input -j ACCEPT' >>/etc/ufw/user.rules")?;
    roll(cluster)
}
