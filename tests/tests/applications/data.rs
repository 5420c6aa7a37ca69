//! Rolls keep a stack's data, and its services connected. The owner's steps are scripts in `data/`.

use std::process::Command;

use anyhow::{Result, ensure};
use windlass_tests::lab::Lab;

use crate::members::fixture::{add, bare, connect, give, stack_lab};

const COMPONENTS: [&str; 6] = [
    "base",
    "firewall",
    "haproxy",
    "netfilter",
    "sshd",
    "wireguard",
];

#[test]
#[ignore = "lab: needs root"]
fn one_node_fails_no_request_during_releases() -> Result<()> {
    run("handover", &["vps1"])
}

#[test]
#[ignore = "lab: needs root"]
fn storage_is_left_only_with_consent() -> Result<()> {
    run("storage", &["vps1"])
}

#[test]
#[ignore = "lab: needs root"]
fn databases_on_another_node_get_folders_and_passwords() -> Result<()> {
    run("databases", &["vps1", "vps2"])
}

#[test]
#[ignore = "lab: needs root"]
fn services_recover_and_failures_name_their_cause() -> Result<()> {
    run_with_worker("failures", &["vps1"])
}

#[test]
#[ignore = "lab: needs root"]
fn data_moves_without_losing_a_write() -> Result<()> {
    run_with_worker("moves", &["vps1", "vps2"])
}

#[test]
#[ignore = "lab: needs root"]
fn only_a_lasting_fault_of_an_image_fails_its_roll() -> Result<()> {
    run("pulls", &["vps1", "vps2"])
}

#[test]
#[ignore = "lab: needs root"]
fn a_resync_keeps_files_and_volumes() -> Result<()> {
    run("resync", &["vps1", "vps2", "vps3"])
}

#[test]
#[ignore = "lab: needs root"]
fn data_outside_volumes_outlasts_upgrades_and_removals() -> Result<()> {
    run("unsaved", &["vps1", "vps2"])
}

#[test]
#[ignore = "lab: needs root"]
fn output_is_unaltered_and_logs_stay_masked() -> Result<()> {
    run("output", &["vps1", "vps2"])
}

fn run_with_worker(script: &str, names: &[&str]) -> Result<()> {
    let lab = stack_lab(names)?;
    // nspawn covers /proc/kmsg, which keeps the checks' sandbox from starting.
    lab.node("vps1")
        .offer_packages(&["age", "bubblewrap", "git"])?;
    lab.node("vps1").sh("umount /proc/kmsg")?;
    run_in(&lab, script, names)
}

#[test]
#[ignore = "lab: needs root"]
fn one_node_builds_an_image_for_all() -> Result<()> {
    let names = ["vps1", "vps2", "vps3"];
    let lab = stack_lab(&names)?;
    // Debian 12 has no package for Buildx, and needs none.
    let packages = ["age", "bubblewrap", "^(git|docker-buildx)$"];
    for name in ["vps1", "vps2"] {
        lab.node(name).offer_packages(&packages)?;
    }
    lab.node("vps1").sh("umount /proc/kmsg")?;
    run_in(&lab, "builds", &names)
}

fn run(script: &str, names: &[&str]) -> Result<()> {
    run_in(&stack_lab(names)?, script, names)
}

/// The script runs in the checkout. Nothing is rolled yet.
fn run_in(lab: &Lab, script: &str, names: &[&str]) -> Result<()> {
    let mut cluster = bare(lab, &COMPONENTS)?;
    connect(&mut cluster, lab)?;
    add(&cluster, &["stacks"])?;
    give(&cluster, "swarm", names)?;
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/applications/data");
    let mut bash = Command::new("bash");
    bash.arg(format!("{folder}/{script}.sh"))
        .current_dir(cluster.checkout())
        .env("PROGRAM", format!("{:?}", cluster.windlass(&[])))
        .env("NODES", names.join(" "));
    for node in lab.nodes() {
        let ssh = node.ssh_command("root");
        bash.env(format!("SSH_{}", node.name()), format!("{ssh:?}"));
    }
    ensure!(bash.status()?.success(), "{script}.sh failed");
    Ok(())
}
