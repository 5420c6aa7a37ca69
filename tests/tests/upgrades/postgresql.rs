//! Two PostgreSQL members and a witness, while one member goes from Debian 12 to 13 under writes.
//! The steps are in postgresql.txt.

use std::fs;

use anyhow::{Context as _, Result};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Base, Disk, Lab, LabSpec};

use super::fixture::{THREE, explained, firmware, roll, says};
use super::mirror::Mirror;
use super::release::meshed;

const STEPS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/upgrades/postgresql.txt");

#[test]
#[ignore = "lab: needs root"]
fn a_member_keeps_its_major_version_and_its_rows() -> Result<()> {
    let lab = Lab::boot(&LabSpec {
        base: Base::Stack,
        disk: Disk::Memory { mib: 3072 },
        ..LabSpec::only(&THREE)
    })?;
    let (_firmware, mirror) = (firmware(&lab), Mirror::start(&lab)?);
    let cluster = meshed(&lab, ["postgresql", "postgresql", "etcd"], "{}")?;
    let steps = fs::read_to_string(STEPS)?.replace("\\\n", "");
    for line in steps
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        explained(&lab, step(line, &lab, &cluster, &mirror)).with_context(|| line.to_owned())?;
    }
    Ok(())
}

fn step(line: &str, lab: &Lab, cluster: &Cluster, mirror: &Mirror) -> Result<()> {
    let (verb, rest) = line.split_once(' ').unwrap_or((line, ""));
    let parts = Vec::from_iter(rest.split(" => "));
    match verb {
        "roll" => roll(cluster),
        "fetch" => mirror.fetch("trixie", lab.node(rest), "full-upgrade"),
        "windlass" => says(cluster, parts[0], 0, &parts[1..]),
        "refused" => says(cluster, parts[0], 1, &parts[1..]),
        node => lab.node(node).sh(rest).map(|printed| print!("{printed}")),
    }
}
