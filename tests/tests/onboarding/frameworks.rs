//! Applications in real frameworks, without a Dockerfile, go from `app add` to HTTPS.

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
fn each_serves_works_and_survives_a_release() -> Result<()> {
    let mut images = Vec::new();
    for name in "composer debian golang nginx node php python ruby redis".split(' ') {
        let script = if name == "redis" { "redis" } else { "official" };
        let mut recipe = Command::new(format!("{TESTS}/lab/images/{script}.sh"));
        images.push((name, Said::of(recipe.arg(name))?.ended(0).out));
    }
    let owner = Owner::boot(&LabSpec {
        base: Base::Stack,
        disk: Disk::Host,
        ..LabSpec::only(&["vps1"])
    })?;
    for (name, tar) in images {
        std::os::unix::fs::symlink(tar.trim(), owner.home.join(format!("{name}.tar")))?;
    }
    let node = owner.lab.node("vps1");
    rent_nearby(&owner, node, PACKAGES)?;
    let provider = Provider::start(&owner)?;
    let _services = prepare_worker(&owner, &provider)?;
    let (hub, ip) = (owner.lab.outside_ip(), node.ip());
    let command = format!("ssh-agent bash {TESTS}/tests/onboarding/frameworks.sh {hub} {ip}");
    owner.succeeds(&command).map(drop)
}
