//! A machine at home: other machines reach it at its router's address, which none of its own
//! interfaces has.

use std::net::Ipv4Addr;

use anyhow::{Context as _, Result, ensure};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec, wait_until};

use super::fixture::{SOON, answers, set};

/// A client on the internet. The lab's own addresses are private, as neighbours' are.
const STRANGER: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 7);

/// Makes the lab's network a router that forwards SSH and DNS. It also forwards the answers to
/// clients inside.
fn forward(lab: &Lab, router: Ipv4Addr, home: Ipv4Addr) -> Result<()> {
    let script = format!(
        "set -e
        ip address add {router}/32 dev br-lab
        ip address add {STRANGER}/32 dev lo
        echo 1 >/proc/sys/net/ipv4/ip_forward
        for way in 'tcp 22' 'tcp 53' 'udp 53'; do
            iptables -t nat -A PREROUTING -d {router} -p ${{way% *}} --dport ${{way#* }} -j DNAT --to-destination {home}
        done
        iptables -t nat -A POSTROUTING -d {home} -s 10.81.0.0/16 -j MASQUERADE"
    );
    let status = lab.run_in_net("sh").args(["-c", &script]).status()?;
    ensure!(status.success(), "the router");
    Ok(())
}

/// Whether a client on the internet gets an answer.
fn is_reachable(lab: &Lab, ip: Ipv4Addr, port: u16) -> Result<bool> {
    let to = format!("TCP:{ip}:{port},bind={STRANGER},connect-timeout=2");
    let said = lab
        .run_in_net("socat")
        .args(["-u", &to, "STDOUT"])
        .output()?;
    Ok(said.stdout == b"hello\n")
}

/// Neighbours reach this port until the firewall comes.
fn roll_and_end_6001(cluster: &Cluster) -> Result<()> {
    let port = "port 6001/tcp in private networks";
    let said = cluster.says(&["adopt", "homelab", "--end", port, "--yes"])?;
    said.ended(0).names(&["Rolled out"]);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn a_name_server_at_home_listens_on_the_address_that_it_has() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = Cluster::make(&lab)?;
    let homelab = lab.node("homelab");
    let home = homelab.ip();
    let [a, b, c, _] = home.octets();
    let router = Ipv4Addr::new(a, b, c, 99);
    forward(&lab, router, home)?;
    cluster.replace("nodes/homelab.yaml", &home.to_string(), &router.to_string())?;
    cluster.commit("The machine at home is behind a router")?;

    // The roll does not begin, and the message says what to write.
    let said = cluster.says(&["roll", "--yes"])?;
    let listen = format!("listen: {{ public: {home} }}");
    said.ended(1).names(&["homelab", "bind-primary", &listen]);
    assert_eq!(
        homelab.sh("ls /etc/bind/windlass.key 2>&1 | grep -c cannot")?,
        "1"
    );

    homelab.sh("for port in 6000 6001; do systemd-run --quiet socat TCP-LISTEN:$port,fork,reuseaddr EXEC:'echo hello'; done")?;
    wait_until(SOON, || is_reachable(&lab, home, 6001).unwrap_or(false)).context("before")?;

    // The component's own variable does as well. People also write the address that it has there.
    let both = format!("lan: {home}, public: {router}");
    cluster.replace("nodes/homelab.yaml", &format!("public: {router}"), &both)?;
    let lan = format!("networks: {{ lan: {home}/32,");
    cluster.replace("cluster.yaml", "networks: {", &lan)?;
    let vars = format!("{{ bind-primary: {{ listen: [{home}] }}, firewall: {{ open: [6000] }} }}");
    set(&cluster, "homelab", &vars)?;
    roll_and_end_6001(&cluster)?;
    let listens = homelab.sh("ss -Hltn 'sport = :53'")?;
    assert!(listens.contains(&format!("{home}:53")), "{listens}");

    // The firewall has found the interface, though the machine does not have the address there
    // either.
    assert!(is_reachable(&lab, home, 6000)?, "6000 is open");
    assert!(!is_reachable(&lab, home, 6001)?, "6001 is open to everyone");
    assert_eq!(answers(&lab, home, 6000)?, "hello\n", "a neighbour");
    assert_eq!(answers(&lab, home, 6001)?, "", "a neighbour");
    Ok(())
}

/// Offers in a network whose addresses are not those of RFC 1918.
const OFFERS: &str = "name: shared
on: { nodes: [homelab] }
offers: { ports: [{ port: 6002, on: vpn, for: all }, { port: 6003, on: vpn, for: everyone }] }
";

/// The machine's address in that network, a global IPv6 address, and programs that listen on all.
const AT_HOME: &str = "set -e
ip address add 100.64.0.50/24 dev host0
ip address add 2001:db8::50/64 dev host0 nodad
for port in 6000 6001 6002 6003; do
    systemd-run --quiet socat TCP6-LISTEN:$port,fork,reuseaddr,ipv6only=0 EXEC:'echo hello'
done";

#[test]
#[ignore = "lab: needs root"]
fn a_node_without_a_public_address_judges_the_interface_that_leads_out() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = Cluster::make(&lab)?;
    let (vps1, homelab) = (lab.node("vps1"), lab.node("homelab"));
    let home = homelab.ip();
    homelab.sh(AT_HOME)?;
    vps1.sh(
        "ip address add 100.64.0.11/24 dev host0 && ip address add 100.64.0.99/24 dev host0
        ip address add 2001:db8::99/64 dev host0 nodad",
    )?;
    let reaches = |to: &str, port: u16, from: &str| {
        let ask = format!("socat -u TCP:{to}:{port},bind={from},connect-timeout=2 STDOUT");
        vps1.sh(&ask).is_ok_and(|said| said == "hello")
    };
    let as_node = |port| reaches("100.64.0.50", port, "100.64.0.11");
    let as_stranger = |port| reaches("100.64.0.50", port, "100.64.0.99");
    let over_ipv6 = |port| reaches("[2001:db8::50]", port, "[2001:db8::99]");
    wait_until(SOON, || {
        (6000..=6003).all(|port| as_stranger(port) && over_ipv6(port))
    })?;

    let networks = format!("networks: {{ lan: {home}/32, vpn: 100.64.0.0/24,");
    cluster.replace("cluster.yaml", "networks: {", &networks)?;
    let at_home = "nodes/homelab.yaml";
    cluster.replace(at_home, "{ public:", "{ vpn: 100.64.0.50, lan:")?;
    cluster.replace(at_home, "network: public", "network: lan")?;
    cluster.replace(at_home, "roles: [", "roles: [web, ")?;
    cluster.replace(
        "nodes/vps1.yaml",
        "{ public:",
        "{ vpn: 100.64.0.11, public:",
    )?;
    cluster.write("components/shared/component.yaml", OFFERS)?;
    set(&cluster, "homelab", "{ firewall: { open: [6000] } }")?;
    roll_and_end_6001(&cluster)?;

    assert!(as_stranger(6000) && over_ipv6(6000), "6000 is open");
    assert!(!as_stranger(6001), "6001 is open to everyone");
    assert!(!over_ipv6(6001), "6001 is open over IPv6");
    assert_eq!(answers(&lab, home, 6001)?, "", "a neighbour");
    assert!(as_node(6002) && !as_stranger(6002), "offered to nodes");
    assert!(
        as_stranger(6003) && !over_ipv6(6003),
        "offered in one network"
    );
    let site = |from| {
        vps1.sh(&format!(
            "curl -fsS -m 2 --interface {from} http://100.64.0.50:8081/"
        ))
    };
    assert_eq!(site("100.64.0.11")?, "www on homelab");
    assert!(site("100.64.0.99").is_err(), "the site's port is open");
    // The node's own addresses are filtered on a trusted interface too.
    homelab.sh(
        "iptables -t mangle -S WINDLASS-PUBLIC | grep -e '-d 100.64.0.50/32 .*-g WINDLASS-PRIVATE'",
    )?;
    Ok(())
}
