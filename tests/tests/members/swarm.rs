//! Docker Swarm over the mesh: its boot order, its closed ports, and each way out of a broken raft.

use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, Node, wait_until};

use super::fixture::{
    PATIENCE, THREE, add, bare, connect, give, private, roll, runs, stack_lab, status_says, take,
};
use super::lifecycle::{self, Setting, System};

const COMPONENT: &str = "components/swarm/component.yaml";
const ALL_IN: &str = "swarm is up on vps1, vps2 and vps3.";
const BOOTSTRAP: [&str; 5] = ["bootstrap", "swarm", "vps1", "--confirm", "swarm"];

/// Makes the image `box`, which has only busybox.
pub const IMAGE: &str = "tar -C /bin -c busybox | docker import - box";
const PUBLISH: &str =
    "docker run --detach --restart always --publish 9001:80 box /busybox httpd -f";
const MIRROR: &str = "name: cache
on: { nodes: [vps1] }
offers: { registries: [{ address: '127.0.0.1:5001', mirror: true }] }
";
const KEEP: &str = "echo 1 | docker config create kept -";
/// Overwrites the beginning of each raft log.
const DAMAGE: &str = "systemctl stop docker.socket docker
for log in /var/lib/docker/swarm/raft/wal-v3-encrypted/*.wal; do
    yes | dd of=$log bs=64 seek=1 count=8 conv=notrunc iflag=fullblock status=none
done
systemctl start --no-block docker";

fn defined(lab: &Lab, members: &[&str]) -> Result<Cluster> {
    let cluster = bare(lab, &["base", "firewall", "netfilter", "wireguard"])?;
    add(&cluster, &["swarm"])?;
    give(&cluster, "swarm", members)?;
    cluster.replace(COMPONENT, "settle: 60s", "settle: 20s")?;
    Ok(cluster)
}

fn in_a_mesh(lab: &Lab) -> Result<Cluster> {
    let mut cluster = defined(lab, &THREE)?;
    connect(&mut cluster, lab)?;
    cluster.says(&["secret", "make"])?.ended(0);
    Ok(cluster)
}

pub fn eventually(node: &Node, script: &str) -> Result<()> {
    wait_until(PATIENCE, || node.sh(script).is_ok())
        .with_context(|| format!("{}: {:?}", node.name(), node.sh(script)))
}

fn swarm_id(node: &Node) -> Result<String> {
    node.sh("docker info --format '{{.Swarm.Cluster.ID}}'")
}

fn expect_three_nodes(node: &Node) -> Result<()> {
    let states = node.sh("docker node ls --format '{{.Status}}'")?;
    ensure!(states == ["Ready"; 3].join("\n"), "{states}");
    Ok(())
}

fn expect_open_only_in_the_mesh(lab: &Lab, node: &Node) -> Result<()> {
    let request = format!("curl --silent --max-time 2 http://{}:9001/", private(node));
    eventually(lab.node("vps3"), &request)?;
    for port in [9001, 2377, 7946] {
        let address = SocketAddr::from((node.ip(), port));
        let connected = TcpStream::connect_timeout(&address, Duration::from_secs(1));
        ensure!(connected.is_err(), "{address} is open");
    }
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn lifecycle() -> Result<()> {
    let system = System {
        component: "swarm",
        unit: "docker",
        prepare: "true",
        // The pause keeps the swarm small.
        write: r#"sleep 1 && echo 1 | docker config create "$1" - >/dev/null"#,
        read: "docker config ls --format '{{.Name}}'",
        catches_up: lifecycle::PROMPTLY,
        setting: Setting {
            file: COMPONENT,
            line: "bridge_pool: 172.{}.0.0/16",
            values: ["17", "18", "19"],
            in_effect: "docker info --format '{{(index .DefaultAddressPools 0).Base}}' | cut -d . -f 2",
        },
    };
    let mut lab = stack_lab(&THREE)?;
    let cluster = in_a_mesh(&lab)?;
    lifecycle::run(&mut lab, &cluster, &system)?;
    expect_three_nodes(lab.node("vps1"))
}

#[test]
#[ignore = "lab: needs root"]
fn one_node_is_taken_over_grows_reboots_and_shrinks() -> Result<()> {
    let lab = stack_lab(&THREE)?;
    let vps1 = lab.node("vps1");
    vps1.sh(&format!("systemctl start docker && {IMAGE} && {PUBLISH}"))?;
    let mut cluster = defined(&lab, &["vps1"])?;
    let refused = roll(&cluster, "Add a swarm")?.ended(1);
    refused.names(&["only containers with a restart policy return"]);
    vps1.sh("docker rm --force $(docker ps --quiet)")?;
    let first = cluster.says(&["roll", "--yes"])?.ended(0);
    first.names(&["swarm is up on vps1."]);
    vps1.sh("docker service create --detach --name old box /busybox sleep 9999")?;
    eventually(vps1, "docker ps | grep old")?;

    connect(&mut cluster, &lab)?;
    cluster.says(&["secret", "make"])?.ended(0);
    give(&cluster, "swarm", &["vps2", "vps3"])?;
    roll(&cluster, "Grow")?.ended(0).names(&[ALL_IN]);
    vps1.sh("ls /var/lib/docker/swarm.*/raft && ! docker ps --all | grep old")?;

    settings_are_reloaded(&lab, &cluster)?;
    docker_waits_for_the_firewall_and_the_mesh(&lab, &cluster)?;

    take(&cluster, "swarm", "vps1")?;
    let shrunk = roll(&cluster, "Shrink")?.ended(0);
    shrunk.names(&["forgot vps1", "swarm is up on vps2 and vps3."]);
    vps1.sh("! systemctl is-active docker docker.socket && ! ip link show docker0")?;
    vps1.sh("! iptables-save | grep WINDLASS-EGRESS")?;
    let left = lab.node("vps2").sh("docker node ls --quiet")?;
    assert_eq!(left.lines().count(), 2);
    Ok(())
}

fn settings_are_reloaded(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let before = runs(lab, "docker")?;
    cluster.write("components/cache/component.yaml", MIRROR)?;
    let label = "settings: { labels: [disk=ssd] }";
    cluster.replace(COMPONENT, "settings: {}", label)?;
    // No stack offers the port of `PUBLISH`.
    let allow = "vars: { firewall: { allow: [{ port: 9001, from: 10.8.0.0/24 }] } }\n";
    cluster.append("nodes/vps2.yaml", allow)?;
    roll(cluster, "Add a label and a mirror")?.ended(0);
    assert_eq!(runs(lab, "docker")?, before);
    let vps2 = lab.node("vps2");
    let info = vps2.sh("docker info")?;
    for text in ["windlass.node=vps2", "disk=ssd", "https://127.0.0.1:5001"] {
        assert!(info.contains(text), "{info}");
    }
    cluster.replace(
        COMPONENT,
        "settings: { labels",
        "settings: { nosuch: 1, labels",
    )?;
    let refused = roll(cluster, "Mistype a setting")?.ended(1);
    refused.names(&["unable to configure", "nosuch"]);
    assert_eq!(runs(lab, "docker")?, before);
    cluster.git(&["revert", "--no-edit", "HEAD"]).map(drop)
}

fn docker_waits_for_the_firewall_and_the_mesh(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let vps2 = lab.node("vps2");
    vps2.sh(&format!("{IMAGE} && {PUBLISH} && iptables -P FORWARD DROP"))?;
    expect_open_only_in_the_mesh(lab, vps2)?;
    vps2.sh("systemctl disable windlass-firewall windlass-wireguard")?;
    vps2.restart()?;
    for (reason, unit) in [("rules", "firewall"), ("address", "wireguard")] {
        eventually(
            vps2,
            &format!("journalctl -b -u docker | grep 'not start without the {reason}'"),
        )?;
        vps2.sh(&format!(
            "! pgrep dockerd && systemctl enable --now windlass-{unit}"
        ))?;
    }
    expect_open_only_in_the_mesh(lab, vps2)?;
    vps2.kill()?;
    vps2.start()?;
    expect_open_only_in_the_mesh(lab, vps2)?;
    status_says(cluster, ALL_IN).map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn recovery_from_damaged_raft_data_and_a_lost_quorum() -> Result<()> {
    let mut lab = stack_lab(&THREE)?;
    let cluster = in_a_mesh(&lab)?;
    roll(&cluster, "Add a swarm")?.ended(0).names(&[ALL_IN]);
    damaged_raft_data(&lab, &cluster).context("damaged raft data")?;
    lost_quorum(&mut lab, &cluster).context("a lost quorum")
}

/// Leaves a new, empty swarm.
fn damaged_raft_data(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (vps1, vps2) = (lab.node("vps1"), lab.node("vps2"));
    vps1.sh(KEEP)?;
    let id = swarm_id(vps1)?;
    vps2.sh(&format!("{IMAGE} && docker volume create files\n{DAMAGE}"))?;
    status_says(cluster, "damaged-swarm-data")?;
    cluster.says(&["roll", "--yes"])?.ended(0).names(&[ALL_IN]);
    assert_eq!(swarm_id(vps2)?, id);
    vps2.sh("docker config inspect kept")?;
    expect_three_nodes(vps2)?;

    // With this, dockerd ends at each start.
    vps1.sh("echo garbage >/var/lib/docker/swarm/docker-state.json")?;
    for name in THREE {
        lab.node(name).sh(DAMAGE)?;
    }
    status_says(cluster, &format!("vps1: out id={id} members=unreadable"))?;
    let damaged = format!("vps3: out id={id} members=unreadable:damaged-swarm-data");
    status_says(cluster, &damaged)?.names(&["has no quorum"]);
    cluster.says(&BOOTSTRAP)?.ended(0).names(&[ALL_IN]);
    assert_ne!(swarm_id(vps2)?, id);
    vps2.sh("docker image inspect box && docker volume inspect files")?;
    let kept = vps2.sh("ls -d /var/lib/docker/swarm.*/raft")?;
    assert_eq!(kept.lines().count(), 2, "{kept}");
    expect_three_nodes(vps1)
}

fn lost_quorum(lab: &mut Lab, cluster: &Cluster) -> Result<()> {
    lab.node("vps1").sh(KEEP)?;
    // --force-new-cluster can drop the last change.
    lab.node("vps1")
        .sh("echo 1 | docker config create last -")?;
    lab.node("vps2").kill()?;
    lab.node("vps3").kill()?;
    status_says(cluster, "has no quorum")?;
    let chosen = cluster.says(&BOOTSTRAP)?.ended(0);
    chosen.names(&["bootstrapped again on vps1"]);

    let old_key = lab.node("vps3").host_key().to_owned();
    lab.reinstall("vps3")?;
    cluster.replace("nodes/vps3.yaml", &old_key, lab.node("vps3").host_key())?;
    roll(cluster, "Replace vps3")?.names(&["vps3 joined"]);

    // No second node witnessed the first command, so a node that returns with its data needs it again.
    lab.node("vps2").start()?;
    status_says(cluster, "vps2: out")?;
    cluster.says(&BOOTSTRAP)?.ended(0).names(&[ALL_IN]);
    lab.node("vps3").sh("docker config inspect kept")?;
    expect_three_nodes(lab.node("vps2"))
}
