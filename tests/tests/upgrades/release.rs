//! The procedure of docs/node-upgrades.md: Debian 12 to 13, while Galera takes writes.

use std::collections::BTreeSet;
use std::sync::mpsc::{self, Sender};
use std::time::Duration;

use anyhow::{Result, ensure};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Base, Disk, Lab, LabSpec};

use super::fixture::{
    Background, THREE, add_upgrades, bare, explained, firmware, on_all, roll, says,
};
use super::mirror::Mirror;

const VERSIONS: &str =
    ". /etc/os-release; echo $VERSION_ID $(mariadb -NBe 'SELECT VERSION()' | cut -d . -f 1,2)";

/// Each node gets its role. `components` is the value of that key in cluster.yaml.
pub(super) fn meshed(lab: &Lab, roles: [&str; 3], components: &str) -> Result<Cluster> {
    let mut cluster = bare(
        lab,
        &[
            "base",
            "sshd",
            "firewall",
            "netfilter",
            "wireguard",
            "haproxy",
            "galera",
        ],
    )?;
    cluster.encrypt_secrets()?;
    for (from, to) in [
        ("networks: { ", "networks: { mesh: 10.8.0.0/24, "),
        ("healthy_deadline: 12s", "healthy_deadline: 40s"),
        ("progress_deadline: 2m", "progress_deadline: 10m"),
        ("reconnect_deadline: 8s", "reconnect_deadline: 30s"),
    ] {
        cluster.replace("cluster.yaml", from, to)?;
    }
    cluster.append("cluster.yaml", &format!("components: {components}\n"))?;
    for ((host, name), role) in (1..).zip(THREE).zip(roles) {
        let file = format!("nodes/{name}.yaml");
        cluster.replace(&file, "roles: [", &format!("roles: [wireguard, {role}, "))?;
        cluster.replace(
            &file,
            "addresses: { ",
            &format!("addresses: {{ mesh: 10.8.0.{host}, "),
        )?;
    }
    add_upgrades(&cluster)?;
    Ok(cluster)
}

fn galera(lab: &Lab) -> Result<Cluster> {
    let cluster = meshed(lab, ["galera"; 3], "{ galera: { vars: { memory: 32M } } }")?;
    says(&cluster, "component add db-proxy", 0, &[])?;
    says(&cluster, "secret make", 0, &[])?;
    roll(&cluster)?;
    Ok(cluster)
}

/// Offers each row to the members in turn, and reports whether one has acknowledged it.
fn writer(lab: &Lab, results: Sender<(u32, bool)>) -> Background {
    let (mut nodes, mut id) = (lab.nodes().to_vec(), 0);
    Background::every(Duration::from_millis(700), move || {
        id += 1;
        nodes.rotate_left(1);
        let insert = format!(
            "timeout 20 mariadb --connect-timeout=2 -e 'REPLACE INTO shop.orders VALUES ({id}, UUID())'"
        );
        let _ = results.send((id, nodes.iter().any(|node| node.sh(&insert).is_ok())));
    })
}

#[test]
#[ignore = "lab: needs root"]
fn a_running_cluster_goes_from_debian_12_to_13() -> Result<()> {
    let lab = Lab::boot(&LabSpec {
        base: Base::Members,
        disk: Disk::Memory { mib: 3072 },
        ..LabSpec::only(&THREE)
    })?;
    let (_firmware, mirror) = (firmware(&lab), Mirror::start(&lab)?);
    mirror.fetch("trixie", lab.node("vps1"), "full-upgrade")?;
    let cluster = galera(&lab)?;
    explained(&lab, upgrade(&lab, &cluster))
}

fn upgrade(lab: &Lab, cluster: &Cluster) -> Result<()> {
    lab.node("vps1").sh("mariadb -e 'CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY, note TEXT)'")?;
    let (sender, results) = mpsc::channel();
    let writer = writer(lab, sender);
    says(
        cluster,
        "run upgrades release trixie --node vps3 --yes",
        0,
        &["upgraded to trixie"],
    )?;
    assert_eq!(on_all(lab, VERSIONS)?, ["12 10.11", "12 10.11", "13 11.8"]);
    says(
        cluster,
        "run upgrades release trixie --yes",
        0,
        &["runs trixie already"],
    )?;
    drop(writer);
    assert_eq!(on_all(lab, VERSIONS)?, ["13 11.8"; 3]);

    let results = Vec::from_iter(results.try_iter());
    println!("{} rows were written", results.len());
    ensure!(results.len() > 100);
    for rows in on_all(
        lab,
        "mariadb -NBe 'SET wsrep_sync_wait = 1; SELECT id FROM shop.orders'",
    )? {
        let rows: BTreeSet<u32> = rows.lines().flat_map(str::parse).collect();
        let lost = results
            .iter()
            .find(|(id, is_acknowledged)| !is_acknowledged || !rows.contains(id));
        ensure!(lost.is_none(), "refused or lost: {lost:?}");
    }
    on_all(lab, "grep -a '^11.8' /var/lib/mysql/mariadb_upgrade_info")?;
    says(cluster, "status", 0, &[])?;
    cluster.replace("cluster.yaml", "memory: 32M", "memory: 48M")?;
    roll(cluster)
}
