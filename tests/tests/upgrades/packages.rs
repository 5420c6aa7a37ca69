//! The component `upgrades` on a single node, with Debian's apt, unattended-upgrades and needrestart.

use anyhow::{Result, ensure};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Base, Disk, Lab, LabSpec, Node};

use super::fixture::{
    add_upgrades, bare, boot_ids, explained, firmware, rebooted_since, roll, says,
};
use super::mirror::Mirror;

const NOW: &str = "run upgrades now";
/// Leaves the service `widget` with a program that is no longer on the disk.
const REPLACE: &str = "cp --remove-destination /bin/sleep /usr/bin/widget";

fn version(node: &Node) -> Result<String> {
    node.sh("dpkg-query -W -f '${Version}' widget")
}

/// Whether apt's timer installs this version, and whether needrestart restarts the service.
fn automation(mirror: &Mirror, node: &Node, next: u32) -> Result<[bool; 2]> {
    mirror.publish("widget", next, "true")?;
    let process = || node.sh("systemctl show -p MainPID widget");
    let before = process()?;
    node.sh(
        "apt-get update && rm -f /var/lib/apt/periodic/* && /usr/lib/apt/apt.systemd.daily install",
    )?;
    node.sh(&format!("{REPLACE} && needrestart -l"))?;
    Ok([version(node)? == next.to_string(), process()? != before])
}

#[test]
#[ignore = "lab: needs root"]
fn updates_wait_for_their_turn() -> Result<()> {
    let lab = Lab::boot(&LabSpec {
        base: Base::Stack,
        disk: Disk::Host,
        ..LabSpec::only(&["vps1"])
    })?;
    let (_firmware, mirror, node) = (firmware(&lab), Mirror::start(&lab)?, lab.node("vps1"));
    mirror.fetch("bookworm", node, "install unattended-upgrades needrestart")?;
    mirror.publish("widget", 1, REPLACE)?;
    node.sh(r#"set -e
        apt-get update
        DEBIAN_FRONTEND=noninteractive apt-get install -y widget unattended-upgrades needrestart
        echo 'Unattended-Upgrade::Origins-Pattern { "n=bookworm-security"; };' >/etc/apt/apt.conf.d/60lab
        echo '$nrconf{restart} = "a";' >/etc/needrestart/conf.d/lab.conf
        systemd-run --service-type=exec --unit=widget widget infinity"#)?;
    assert_eq!(automation(&mirror, node, 2)?, [true, true]);
    let cluster = bare(&lab, &["base", "firewall", "netfilter", "galera"])?;
    add_upgrades(&cluster)?;
    cluster.replace(
        "components/galera/component.yaml",
        "settle: 60s",
        "settle: 5s",
    )?;
    cluster.replace("nodes/vps1.yaml", "roles: [", "roles: [galera, ")?;
    cluster.append(
        "cluster.yaml",
        "components: { galera: { vars: { network: public, memory: 32M } } }\n",
    )?;
    roll(&cluster)?;
    assert_eq!(automation(&mirror, node, 3)?, [false, false]);
    explained(&lab, upgrade(&lab, &cluster, &mirror))
}

fn upgrade(lab: &Lab, cluster: &Cluster, mirror: &Mirror) -> Result<()> {
    let (node, before) = (lab.node("vps1"), boot_ids(lab)?);
    says(cluster, "run upgrades check", 0, &["widget 3 security"])?;
    says(
        cluster,
        "status --full",
        0,
        &["security updates 1", "reboot required yes"],
    )?;
    node.sh("touch -d '-15 days' /var/lib/windlass-upgrade/security-since")?;
    says(
        cluster,
        "status",
        1,
        &["security updates have been pending since"],
    )?;

    mirror.publish("widget", 4, "exit 1")?;
    says(cluster, NOW, 1, &["error processing package widget"])?;
    says(cluster, "status", 1, &["error processing package widget"])?;
    ensure!(rebooted_since(lab, &before)? == [false]);

    mirror.publish("widget", 5, "true")?;
    says(
        cluster,
        NOW,
        0,
        &["packages upgraded: 1; rebooted for a new widget"],
    )?;
    ensure!(version(node)? == "5" && rebooted_since(lab, &before)? == [true]);
    let settled = ["security updates 0", "reboot required no"];
    says(cluster, "status --full", 0, &settled)?;

    let database = || node.sh("systemctl show -p InvocationID mariadb");
    let before = database()?;
    mirror.publish("widget", 6, "true")?;
    node.sh("apt-mark hold widget")?;
    says(cluster, NOW, 0, &["upgraded: 0; kept back: widget"])?;
    node.sh("windlass-upgrade security-updates | grep -x '1: widget' && apt-mark unhold widget")?;
    says(cluster, NOW, 0, &["packages upgraded: 1"])?;
    let sources = || node.sh("cat /etc/apt/sources.list /etc/apt/sources.list.d/*");
    let old = sources()?;
    says(cluster, "run upgrades release trixie --yes", 1, &["trixie"])?;
    mirror.publish("base-files", 13, "true")?;
    says(cluster, NOW, 1, &["another release than bookworm"])?;
    ensure!(sources()? == old && database()? == before);
    node.sh("touch /boot/vmlinuz-9; windlass-upgrade reboot-required | grep 'a new kernel'")
        .map(drop)
}
