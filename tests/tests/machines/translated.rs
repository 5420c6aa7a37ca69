//! A machine whose address and SSH port a router translates.

use std::net::Ipv4Addr;

use anyhow::{Result, ensure};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec};

use super::fixture::change;

const HOME: &str = "nodes/homelab.yaml";

#[test]
#[ignore = "lab: needs root"]
fn a_translated_address_and_port_are_noticed_with_the_lines_to_write() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = Cluster::make(&lab)?;
    let homelab = lab.node("homelab");
    let home = homelab.ip();
    let [a, b, c, _] = home.octets();
    let router = Ipv4Addr::new(a, b, c, 99).to_string();
    let script = format!(
        "set -e
        ip address add {router}/32 dev br-lab
        echo 1 >/proc/sys/net/ipv4/ip_forward
        iptables -t nat -A PREROUTING -d {router} -p tcp --dport 2222 -j DNAT --to-destination {home}:22
        iptables -t nat -A POSTROUTING -d {home} -s 10.81.0.0/16 -j MASQUERADE"
    );
    ensure!(
        lab.run_in_net("sh")
            .args(["-c", &script])
            .status()?
            .success(),
        "the router"
    );
    let edits = [
        (HOME, &*home.to_string(), &*router),
        (HOME, "user: root,", "port: 2222, user: root,"),
    ];
    change(&cluster, "The machine at home is behind a router", &edits)?;

    let lacks = format!("homelab does not have the address {router}, it has {home}");
    let listen = format!("listen: {{ public: {home} }}");
    cluster.says(&["plan"])?.names(&[&lacks, &listen]);
    change(
        &cluster,
        "Say so",
        &[(HOME, "roles:", &format!("{listen}\nroles:"))],
    )?;
    cluster.says(&["plan"])?.hides("does not have the address");

    let said = cluster.says(&["roll", "--yes"])?;
    said.ended(1).names(&["ssh: { port: 2222, listen: 22 }"]);
    homelab.sh("test ! -e /etc/ssh/sshd_config.d/50-windlass.conf")?;
    Ok(())
}
