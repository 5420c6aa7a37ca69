//! The tutorial's cluster enables failover, loses each node in turn, and replaces the first.

use std::fs;
use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use windlass_tests::cluster::Said;
use windlass_tests::lab::{Base, Disk, LabSpec, SlowLink};

use super::application;
use super::owner::Owner;
use super::provider::Provider;
use super::quick_start::prepare_worker;
use super::vps::{DNS_PACKAGES, PACKAGES, rent_nearby};

const NODES: [&str; 3] = ["vps1", "vps2", "vps3"];
const TESTS: &str = env!("CARGO_MANIFEST_DIR");
/// A packet between two nodes passes two links, and so takes 25 ms.
const DELAY: Duration = Duration::from_micros(12_500);

fn prepare(owner: &Owner, name: &str) -> Result<()> {
    let node = owner.lab.node(name);
    let packages = format!(
        "{PACKAGES} {DNS_PACKAGES} {} rabbitmq-server",
        application::PACKAGES
    );
    rent_nearby(owner, node, &packages)?;
    application::offer_base_image(node)?;
    let built = Said::of(&mut Command::new(format!("{TESTS}/lab/images/postgres.sh")))?.ended(0);
    fs::copy(built.out.trim(), node.root().join("root/postgres.tar"))?;
    step(owner, "prepare", name)
}

fn step(owner: &Owner, name: &str, node: &str) -> Result<()> {
    let command = format!("bash {TESTS}/tests/onboarding/failover.sh {name} {node}");
    owner.succeeds(&command).map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn any_one_of_three_nodes_can_vanish() -> Result<()> {
    let owner = Owner::boot(&LabSpec {
        base: Base::Stack,
        disk: Disk::Host,
        ..LabSpec::only(&NODES)
    })?;
    let lab = &owner.lab;
    owner.add_to_profile(&format!(
        "export LAB={} DESK={}",
        lab.number(),
        lab.outside_ip()
    ))?;
    fs::write(
        owner.home.join(".ssh/config"),
        "IdentityFile ~/.ssh/servers\n",
    )?;
    let mut links = Vec::new();
    for name in NODES {
        owner.add_to_profile(&format!("export {name}={}", lab.node(name).ip()))?;
        links.push(SlowLink::start(lab.node(name), DELAY)?);
        prepare(&owner, name)?;
    }
    let provider = Provider::delegating(&owner)?;
    let _services = prepare_worker(&owner, &provider)?;
    for name in ["define", "deploy", "grow", "enable_failover"] {
        step(&owner, name, "")?;
    }
    for lost in ["vps2", "vps3", "vps1"] {
        step(&owner, "start_ordering", lost)?;
        lab.node(lost).kill()?;
        for name in [
            "serve_without",
            "push_without",
            "count_alerts",
            "restore_without",
        ] {
            step(&owner, name, lost)?;
        }
        if lost != "vps1" {
            lab.node(lost).start()?;
            step(&owner, "rejoin", lost)?;
        }
    }
    windlass_tests::lab::Lab::attach(lab.number())?.reinstall("vps1")?;
    prepare(&owner, "vps1")?;
    step(&owner, "replace", "vps1")?;
    drop(links);
    Ok(())
}
