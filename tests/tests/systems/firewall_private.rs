//! The firewall in private networks: a VPS reaches at home only what is offered to it.
//!
//! `gateway` has a link to `vps1`, which stands for a VPN, and a LAN with `homelab` and a NAS.

use std::path::PathBuf;

use anyhow::{Context as _, Result};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec, Node, NodeSpec, wait_until};

use super::firewall::ours;
use super::fixture::{SOON, roll, set, without_services};

const VPS: &str = "10.84.1.1";
const GATEWAY: &str = "192.168.50.10";
const HOMELAB: &str = "192.168.50.20";
const NAS: &str = "192.168.50.9";

const LINK: &str = r#"name: link
on: { nodes: [gateway] }
offers:
  tunnels: [{ interface: vpn0, from: 10.84.1.1 }]
  rules:
    - { table: filter, chain: FORWARD, rule: "-i vpn0 -j ACCEPT\n-o vpn0 -j ACCEPT" }
    - { table: nat, chain: PREROUTING, rule: "-p tcp --dport 6010 -j REDIRECT --to-ports 6000" }
    - { rule: "-i vpn0 -p tcp --dport 6010 -j ACCEPT" }
"#;

const STORE: &str = "name: store
on: { nodes: [homelab] }
offers:
  ports:
    - { port: 6001, on: home, for: { role: edge } }
    - { port: 6002, on: home, for: { nodes: [gateway] } }
    - { port: 6003, on: home, for: everyone }
";

const LISTEN: &str = "for port in $PORTS; do
    systemd-run --quiet socat TCP-LISTEN:$port,fork,reuseaddr EXEC:'echo hello'
done";

/// A path of the machine's network namespace.
fn namespace(node: &Node) -> Result<PathBuf> {
    let wanted = node.sh("readlink /proc/self/ns/net")?;
    let processes = std::fs::read_dir("/proc")?.flatten();
    processes
        .map(|process| process.path().join("ns/net"))
        .find(|path| std::fs::read_link(path).is_ok_and(|link| link.as_os_str() == &*wanted))
        .context("the machine has no process")
}

/// Joins two machines by a cable, which has the same name at both ends.
fn connect(lab: &Lab, name: &str, ends: [(&str, &str); 2]) -> Result<()> {
    let mut ip = lab.run_in_net("ip");
    let [near, far] = ends.map(|(node, _)| namespace(lab.node(node)));
    ip.args(["link", "add", name, "netns"]).arg(near?);
    ip.args(["type", "veth", "peer", name, "netns"]).arg(far?);
    assert!(ip.status()?.success());
    for (node, address) in ends {
        let up = format!("ip address add {address} dev {name} && ip link set {name} up");
        lab.node(node).sh(&up)?;
    }
    Ok(())
}

fn boot() -> Result<(Lab, Cluster)> {
    let mut spec = LabSpec::only(&["vps1", "homelab"]);
    spec.nodes.push(NodeSpec::new("gateway", 13));
    let lab = Lab::boot(&spec)?;
    let (vps, gateway) = (
        format!("{VPS} peer {GATEWAY}"),
        format!("{GATEWAY} peer {VPS}"),
    );
    connect(&lab, "vpn0", [("vps1", &vps), ("gateway", &gateway)])?;
    let (gateway, homelab) = (format!("{GATEWAY}/24"), format!("{HOMELAB}/24"));
    connect(&lab, "lan0", [("gateway", &gateway), ("homelab", &homelab)])?;
    let route = |to: &str| format!("ip route add {to} via {GATEWAY}");
    lab.node("vps1").sh(&route("192.168.50.0/24"))?;
    let homelab = lab.node("homelab");
    homelab.sh(&format!("{}; ip address add {NAS}/24 dev lan0", route(VPS)))?;
    // As on a machine with Docker.
    let forward = "sysctl -qw net.ipv4.ip_forward=1 && iptables -P FORWARD DROP";
    lab.node("gateway").sh(forward)?;

    let cluster = without_services(&lab)?;
    let networks = "networks: { home: [10.84.0.0/16, 192.168.50.0/24], ";
    cluster.replace("cluster.yaml", "networks: { ", networks)?;
    cluster.replace("nodes/gateway.yaml", "[edge, web, dns-secondary]", "[]")?;
    for (node, address) in [("vps1", VPS), ("gateway", GATEWAY), ("homelab", HOMELAB)] {
        let addresses = format!("addresses: {{ home: {address}, ");
        cluster.replace(&format!("nodes/{node}.yaml"), "addresses: { ", &addresses)?;
    }
    cluster.write("components/link/component.yaml", LINK)?;
    cluster.write("components/store/component.yaml", STORE)?;
    cluster.commit("Connect the home")?;
    Ok((lab, cluster))
}

/// Those of the ports that answer.
fn open(from: &Node, to: &str, ports: &str) -> Result<String> {
    from.sh(&format!(
        "for port in {ports}; do
            {{ socat -u TCP:{to}:$port,connect-timeout=2 STDOUT 2>/dev/null | grep -q hello && echo $port; }} &
        done | sort | paste -sd ' '"
    ))
}

#[test]
#[ignore = "lab: needs root"]
fn a_vps_reaches_only_what_is_offered_to_it() -> Result<()> {
    const ALL: &str = "6000 6001 6002 6003";
    let (lab, cluster) = boot()?;
    let [vps, gateway, homelab] = ["vps1", "gateway", "homelab"].map(|name| lab.node(name));
    roll(&cluster)?;
    homelab.sh(&format!("PORTS='{ALL}'; {LISTEN}"))?;
    gateway.sh(&format!("PORTS=6000; {LISTEN}"))?;
    wait_until(SOON, || {
        open(homelab, HOMELAB, ALL).is_ok_and(|it| it == ALL)
            && open(gateway, GATEWAY, "6000").is_ok_and(|it| it == "6000")
    })?;
    assert_eq!(open(vps, HOMELAB, ALL)?, "6001 6003");
    assert_eq!(open(gateway, HOMELAB, ALL)?, "6002 6003");
    assert_eq!(open(vps, GATEWAY, "6000 6010")?, "6010", "offered rules");

    // The NAS is no node, and answers every ping that arrives.
    let ping = format!("ping -c 1 -W 2 {NAS}");
    assert!(gateway.sh(&ping).is_ok() && vps.sh(&ping).is_err());
    let allow = format!("allow: [{{ protocol: icmp, from: {VPS}, to: {NAS} }}]");
    set(
        &cluster,
        "gateway",
        &format!("{{ firewall: {{ {allow} }} }}"),
    )?;
    roll(&cluster)?;
    vps.sh(&ping).context("allowed by `to`")?;

    // A source that is not behind the link gets nowhere, although the way back exists.
    vps.sh("ip address add 10.84.2.1/32 dev vpn0")?;
    gateway.sh("ip route add 10.84.2.1 dev vpn0")?;
    let ping = |from: &str| vps.sh(&format!("ping -c 1 -W 2 -I {from} {GATEWAY}"));
    assert!(ping(VPS).is_ok() && ping("10.84.2.1").is_err());

    offered_rules_are_checked_restored_and_removed(&cluster, gateway)
}

fn offered_rules_are_checked_restored_and_removed(cluster: &Cluster, node: &Node) -> Result<()> {
    let saved = || node.sh("iptables-save | grep '^-A .*WINDLASS-' | sort");
    let before = saved()?;
    node.sh(
        "for table in mangle nat filter; do iptables -t $table -F; iptables -t $table -X; done",
    )?;
    node.sh("systemctl reload windlass-firewall && systemctl reload windlass-firewall")?;
    assert_eq!(saved()?, before);

    let file = "components/link/component.yaml";
    cluster.replace(file, "REDIRECT", "REDIRCT")?;
    cluster.commit("Misspell a target")?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1).names(&["WL301", "REDIRCT"]);
    assert_eq!(saved()?, before);

    std::fs::remove_dir_all(cluster.checkout().join("components/link"))?;
    cluster.commit("Remove the link")?;
    roll(cluster)?;
    let left = node.sh("iptables-save")?;
    assert!(!left.contains("WINDLASS-PREROUTING") && !left.contains("WINDLASS-FORWARD"));
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn filtering_private_networks_ends_nothing_unannounced() -> Result<()> {
    let (lab, cluster) = boot()?;
    let (vps, homelab) = (lab.node("vps1"), lab.node("homelab"));
    for node in ["homelab", "gateway"] {
        set(&cluster, node, "{ firewall: { private: open } }")?;
    }
    roll(&cluster)?;
    homelab.sh(&format!("PORTS='6000 6001 6004'; {LISTEN}"))?;
    let reached = || open(vps, HOMELAB, "6000 6001 6004");
    wait_until(SOON, || reached().is_ok_and(|it| it == "6000 6001 6004"))?;

    let ping = |to: &str| vps.sh(&format!("ping -c 1 -W 2 {to}")).is_ok();
    assert!(
        ping(HOMELAB) && !ping(NAS),
        "the gateway still guards the LAN"
    );

    let allow = format!("{{ firewall: {{ allow: [{{ port: 6004, from: {VPS} }}] }} }}");
    set(&cluster, "homelab", &allow)?;
    let said = cluster.says(&["roll", "--yes"])?.ended(1);
    let ended = "port 6000/tcp in private networks";
    said.names(&[ended, "private: open"])
        .hides("port 6001/tcp in")
        .hides("port 6004/tcp in");
    assert!(!ours(homelab)?.contains("-A WINDLASS-PRIVATE"));

    cluster
        .says(&["adopt", "homelab", "--end", ended, "--yes"])?
        .ended(0);
    assert_eq!(reached()?, "6001 6004");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn gates_catch_a_port_that_opens() -> Result<()> {
    let (lab, cluster) = boot()?;
    let (vps, homelab) = (lab.node("vps1"), lab.node("homelab"));
    cluster.append("cluster.yaml", "internal: home\n")?;
    let roll_with = |vars: &str| {
        let closed = "closed: [6004, { port: 6000, from: vps1 }]";
        set(
            &cluster,
            "homelab",
            &format!("{{ firewall: {{ {closed}, {vars} }} }}"),
        )?;
        cluster.says(&["roll", "--yes"])
    };
    roll_with("open: []")?.ended(0);
    homelab.sh(&format!("PORTS='6000 6002 6003 6004'; {LISTEN}"))?;
    let is_as_defined = || open(vps, HOMELAB, "6000 6002 6003 6004").is_ok_and(|it| it == "6003");
    wait_until(SOON, is_as_defined)?;

    let accepted = "a connection was accepted";
    let said = roll_with("open: [6004]")?.ended(1);
    said.names(&["Rolled back", "6004", accepted]);
    let said = roll_with(&format!("allow: [{{ port: 6000, from: {VPS} }}]"))?.ended(1);
    said.names(&["Rolled back", "6000", "from vps1", accepted]);

    // Nobody has listed 6002: its gate follows from the offer to the gateway.
    let careless = "name: careless
on: { nodes: [homelab] }
offers: { rules: [{ rule: -p tcp --dport 6002 -j ACCEPT }] }
";
    cluster.write("components/careless/component.yaml", careless)?;
    let said = roll_with("open: []")?.ended(1);
    said.names(&["Rolled back", "6002", "from vps1", accepted]);
    assert!(is_as_defined());
    Ok(())
}
