//! Forwards by GRE. socat stands in for the kernel's tunnel device; marks, routing, NAT and the
//! firewall are real. `real_kernel_gre.rs` has the kernel's device.

use anyhow::{Context as _, Result};
use windlass_tests::lab::wait_until;

use super::fixture::{CLIENT, OTHER_CLIENT, SOON, Trial};

const BY: &str = "by: gre";
const SEEN: &str = "7001 203.0.113.7";

fn prepared(edges: &[&str], components: &[&str]) -> Result<Trial> {
    let trial = Trial::new(edges, components)?;
    trial.set_roles("homelab", "gre")?;
    for edge in edges {
        trial.set_roles(edge, "edge, gre")?;
    }
    for node in trial.lab.nodes() {
        node.sh(include_str!("../../lab/gre-stand-in.sh"))?;
        node.sh("sysctl -q net.ipv4.conf.all.rp_filter=1")?;
    }
    trial.forward("who", "[700, 700/udp]", 7001, BY)?;
    Ok(trial)
}

fn the_client_is_seen(trial: &Trial, edge: &str) -> Result<()> {
    trial.expect(edge, "700", SEEN)?;
    trial.expect(edge, "700/udp", SEEN)
}

/// With the service stopped, so that nothing is repaired. Without udev, networkd configures the link
/// before it has read the rules, so only `reconfigure` does what a restart does on a real machine.
fn routing_survives_networkd_and_the_firewall(trial: &Trial) -> Result<()> {
    let nodes = ["vps1", "homelab"].map(|name| trial.node(name));
    for node in nodes {
        node.sh("set -e
            systemctl stop windlass-gre
            ip rule add priority 100 from 192.0.2.1 table 100
            systemctl restart systemd-networkd
            networkctl reconfigure host0
            systemctl reload windlass-firewall")?;
        let is_gone = || {
            node.sh("ip rule show priority 100")
                .is_ok_and(|it| it.is_empty())
        };
        wait_until(SOON, is_gone).context("networkd deletes an ordinary rule")?;
    }
    the_client_is_seen(trial, "vps1")?;
    for node in nodes {
        node.sh("systemctl start windlass-gre")?;
    }
    Ok(())
}

fn damage_is_repaired(trial: &Trial) -> Result<()> {
    let homelab = trial.node("homelab");
    for damage in [
        "ip link set wgre-vps1 down; ip link set wgre-vps1 up",
        "systemctl kill --signal=KILL windlass-gre; ip link delete wgre-vps1",
    ] {
        homelab.sh(damage)?;
        trial.expect("vps1", "700", SEEN).context(damage)?;
    }
    for node in trial.lab.nodes() {
        node.kill()?;
    }
    for node in trial.lab.nodes() {
        node.start()?;
    }
    the_client_is_seen(trial, "vps1")
}

fn a_tunnel_leads_only_to_the_forwards_ports(trial: &Trial) -> Result<()> {
    let (vps1, home) = (trial.node("vps1"), trial.node("homelab").ip());
    let connects = |port: u16| {
        let to = format!(
            "TCP4:{home}:{port},so-bindtodevice=wgre-homelab,bind={}",
            vps1.ip()
        );
        vps1.sh(&format!("socat -u /dev/null {to},connect-timeout=2"))
            .is_ok()
    };
    assert!(connects(7001));
    assert!(!connects(22), "sshd is open to everyone, but not in here");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn the_target_sees_the_client_through_every_edge_whatever_happens_to_the_routing() -> Result<()> {
    let trial = prepared(&["vps1", "vps2"], &["gre"])?;
    trial.roll()?;
    the_client_is_seen(&trial, "vps1")?;
    the_client_is_seen(&trial, "vps2")?;
    let vps1 = trial.node("vps1").ip();
    let to_itself = format!("echo | socat -t 5 - TCP4:{vps1}:700,connect-timeout=5");
    assert_eq!(
        trial.node("homelab").sh(&to_itself)?,
        format!("7001 {vps1}")
    );
    let again = trial.cluster.says(&["roll", "--yes"])?;
    again.ended(0).hides("Rolled out");

    a_tunnel_leads_only_to_the_forwards_ports(&trial)?;
    routing_survives_networkd_and_the_firewall(&trial)?;
    damage_is_repaired(&trial)
}

#[test]
#[ignore = "lab: needs root"]
fn bad_changes_are_stopped_and_a_forward_moves_between_carriers() -> Result<()> {
    let trial = prepared(&["vps1"], &["gre", "nat"])?;
    let vps1 = trial.node("vps1");
    vps1.sh("cp /usr/local/sbin/ip /root/ip
        sed -i 's/^.bin.ip tuntap.*/echo Error: Unknown device type. >\\&2; exit 2/' /usr/local/sbin/ip")?;
    let refused = trial.try_roll()?.ended(1).hides("Rolled back");
    refused.names(&["this kernel has no GRE"]);
    vps1.sh("cp /root/ip /usr/local/sbin/ip")?;

    let proxied = format!("7001 {}", vps1.ip());
    trial.forward("who", "[700, 700/udp]", 7001, "")?;
    trial.roll()?;
    trial.expect("vps1", "700/udp", &proxied)?;
    let allow = format!("{BY}\nallow: [{CLIENT}]");
    trial.forward("who", "[700, 700/udp]", 7001, &allow)?;
    trial.roll()?;
    the_client_is_seen(&trial, "vps1")?;
    assert_eq!(trial.answer(OTHER_CLIENT, "vps1", "700"), "");

    trial.forward("who", "700", 7009, BY)?;
    let caught = trial.try_roll()?.ended(1);
    caught.names(&["Rolled back", "homelab serves port 7009/tcp"]);
    the_client_is_seen(&trial, "vps1")?;

    trial.forward("who", "[700, 700/udp]", 7001, "")?;
    trial.set_roles("vps1", "edge")?;
    trial.set_roles("homelab", "")?;
    trial.roll()?;
    trial.expect("vps1", "700", &proxied)?;
    trial.expect("vps1", "700/udp", &proxied)?;
    for node in trial.lab.nodes() {
        let left =
            "{ ip link; ip rule; iptables-save; } | grep -E 'wgre|fwmark|windlass-gre' || true";
        assert_eq!(node.sh(left)?, "", "{}", node.name());
    }
    Ok(())
}
