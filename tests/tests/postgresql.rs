//! The Django site on the cluster's PostgreSQL, from an empty folder. The steps are shell functions
//! in `lab/postgresql`, which can be repeated in a lab that was kept.

use std::env;
use std::process::{Command, Stdio};

use anyhow::{Result, ensure};
use windlass_tests::cluster::program;
use windlass_tests::lab::{Base, Disk, Lab, LabSpec, NodeSpec};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/lab/postgresql");

#[test]
#[ignore = "lab: needs root"]
fn three_nodes_lose_no_write() -> Result<()> {
    play("three_nodes", &["vps1", "vps2", "vps3"])
}

#[test]
#[ignore = "lab: needs root"]
fn one_node_takes_in_data_and_is_rebuilt() -> Result<()> {
    play("one_node", &["vps1"])
}

fn play(scenario: &str, names: &[&str]) -> Result<()> {
    let mut spec = LabSpec {
        base: Base::Stack,
        disk: Disk::Host,
        ..LabSpec::only(names)
    };
    spec.nodes.push(NodeSpec::new("store", 50));
    let mut lab = Lab::boot(&spec)?;
    if env::var_os("WINDLASS_KEEP_LAB").is_some() {
        lab.keep()?;
        eprintln!("lab {} is kept", lab.number());
    }
    let status = Command::new(format!("{SCRIPTS}/run.sh"))
        .args([lab.number().to_string().as_str(), scenario])
        .arg(program()?)
        .arg(env!("CARGO_BIN_EXE_lab"))
        .stdin(Stdio::null())
        .status()?;
    ensure!(status.success(), "{scenario}: {status}");
    Ok(())
}
