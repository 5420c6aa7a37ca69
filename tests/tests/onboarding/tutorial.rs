//! docs/guide.md on empty machines of three providers, under write load and through the loss of two nodes.
//! tutorial.py has the steps; this file provides the machines.

use std::env;
use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use windlass_tests::cluster::Said;
use windlass_tests::lab::{Base, Disk, Lab, LabSpec, Node, wait_until};

use super::application;
use super::owner::Owner;
use super::vps::{DNS_PACKAGES, PACKAGES, rent_nearby, uncover_kmsg};

const NODES: [&str; 3] = ["vps1", "vps2", "vps3"];
/// What the tutorial installs beyond a web server and a name server. Every backup store has MariaDB.
const SERVICES: &str = "apparmor ^docker(-buildx|-cli|[.]io)$ e2fsprogs etcd-client etcd-server \
    glusterfs-client glusterfs-server mariadb-client mariadb-server-core patroni pgbackrest postgresql \
    python3-etcd python3-psycopg2 rabbitmq-server rsync";
const DRIVER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/onboarding/tutorial.py");
const PROVIDERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/lab/providers.sh");
const RESULTS: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/tutorial");

#[test]
#[ignore = "lab: needs root"]
fn its_cluster_loses_two_nodes_and_no_order() -> Result<()> {
    let (mut owner, from) = match env::var("WINDLASS_TUTORIAL_FROM") {
        Ok(from) => {
            let (lab, step) = from.split_once(':').context("write LAB:STEP")?;
            (Owner::attach(lab.parse()?)?, step.to_owned())
        }
        Err(_) => (boot()?, "begin".to_owned()),
    };
    let steps = drive(&owner, RESULTS, &format!("from {from}"))?
        .ended(0)
        .out;
    for step in steps.split_whitespace() {
        if drive(&owner, RESULTS, step)?.code != Some(0) {
            save_journals(&owner.lab, RESULTS)?;
            let lab = owner.lab.number();
            bail!("see {RESULTS}; a kept lab continues with WINDLASS_TUTORIAL_FROM={lab}:{step}");
        }
        carry_out_request(&mut owner)?;
    }
    save_journals(&owner.lab, RESULTS)
}

pub(super) fn boot() -> Result<Owner> {
    let owner = Owner::boot(&LabSpec {
        base: Base::Bare,
        disk: Disk::Host,
        ..LabSpec::only(&NODES)
    })?;
    let (lab, desk) = (owner.lab.number(), owner.lab.outside_ip());
    owner.add_to_profile(&format!("export LAB={lab} DESK={desk}"))?;
    owner.succeeds(&format!("{PROVIDERS} internet {desk}"))?;
    for name in NODES {
        rent(&owner, name)?;
    }
    Ok(owner)
}

pub(super) fn rent(owner: &Owner, name: &str) -> Result<()> {
    let node = owner.lab.node(name);
    let packages = format!("{PACKAGES} {DNS_PACKAGES} {SERVICES}");
    rent_nearby(owner, node, &packages)?;
    application::offer_base_image(node)?;
    fs::copy(PROVIDERS, node.root().join("run-provider"))?;
    let address = node.sh(&format!("/run-provider rent {name} && rm /run-provider"))?;
    owner.add_to_profile(&format!("export {name}={}", address.trim()))
}

/// The host has no route to a provider's network, so this waits at the console.
pub(super) fn power_on(node: &Node) -> Result<()> {
    node.power_on()?;
    wait_until(Duration::from_secs(60), || {
        node.sh("systemctl is-active ssh").is_ok()
    })?;
    uncover_kmsg(node)
}

pub(super) fn drive(owner: &Owner, results: &str, step: &str) -> Result<Said> {
    owner.runs(&format!("python3 -B {DRIVER} {results} {step}"))
}

/// Does what a step has asked of the provider's console.
fn carry_out_request(owner: &mut Owner) -> Result<()> {
    let path = owner.home.join("request");
    let Ok(request) = fs::read_to_string(&path) else {
        return Ok(());
    };
    fs::remove_file(path)?;
    match request.trim().split_once(' ') {
        Some(("power-off", name)) => {
            let journal = owner.lab.node(name).sh("journalctl --no-pager")?;
            fs::write(format!("{RESULTS}/{name}-lost.log"), journal)?;
            owner.lab.node(name).kill()
        }
        Some(("reinstall", name)) => {
            owner.lab.reinstall(name)?;
            rent(owner, name)
        }
        _ => bail!("unknown request: {request}"),
    }
}

pub(super) fn save_journals(lab: &Lab, results: &str) -> Result<()> {
    for node in lab.nodes().iter().filter(|node| node.is_running()) {
        let journal = node.sh("journalctl --no-pager")?;
        fs::write(format!("{results}/{}.log", node.name()), journal)?;
    }
    Ok(())
}
