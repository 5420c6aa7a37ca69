//! Applications that were not written for Windlass are added with only a host name, and then serve.

use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::Said;
use windlass_tests::lab::{Base, Disk, LabSpec};

use super::owner::Owner;
use super::provider::Provider;
use super::quick_start::prepare_worker;
use super::vps::{PACKAGES, rent_nearby};

const TESTS: &str = env!("CARGO_MANIFEST_DIR");

#[test]
#[ignore = "lab: needs root"]
fn they_serve_after_the_first_command() -> Result<()> {
    let owner = Owner::boot(&LabSpec {
        base: Base::Stack,
        disk: Disk::Host,
        ..LabSpec::only(&["vps1", "vps2", "vps3"])
    })?;
    for image in ["django", "node", "redis"] {
        let built = Said::of(&mut Command::new(format!("{TESTS}/lab/images/{image}.sh")))?.ended(0);
        std::os::unix::fs::symlink(built.out.trim(), owner.home.join(format!("{image}.tar")))?;
    }
    let mut command = format!(
        "ssh-agent bash {TESTS}/tests/onboarding/three_applications.sh {}",
        owner.lab.outside_ip()
    );
    for node in owner.lab.nodes() {
        rent_nearby(&owner, node, PACKAGES)?;
        command += &format!(" {}", node.ip());
    }
    let provider = Provider::start(&owner)?;
    let _services = prepare_worker(&owner, &provider)?;
    owner.succeeds(&command).map(drop)
}
