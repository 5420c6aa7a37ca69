//! Two applications under load follow their private repositories at a real Gitea.

use std::os::unix::fs::symlink;
use std::process::Command;

use anyhow::{Context as _, Result};
use windlass_tests::cluster::Said;
use windlass_tests::lab::{Base, Disk, LabSpec};

use super::owner::Owner;
use super::provider::Provider;
use super::quick_start::prepare_worker;
use super::vps::{PACKAGES, rent_nearby};

const TESTS: &str = env!("CARGO_MANIFEST_DIR");

#[test]
#[ignore = "lab: needs root"]
fn a_push_to_an_application_deploys_it() -> Result<()> {
    let gitea = std::env::split_paths(&std::env::var("PATH")?)
        .find(|dir| dir.join("gitea").is_file())
        .context("this suite needs `gitea` in PATH; see tests/README.md")?;
    let owner = Owner::boot(&LabSpec {
        base: Base::Stack,
        disk: Disk::Host,
        ..LabSpec::only(&["vps1"])
    })?;
    owner.add_to_profile(&format!("PATH=$PATH:{}", gitea.display()))?;
    let image = Said::of(&mut Command::new(format!("{TESTS}/lab/images/node.sh")))?.ended(0);
    symlink(image.out.trim(), owner.home.join("node.tar"))?;
    let node = owner.lab.node("vps1");
    rent_nearby(&owner, node, PACKAGES)?;
    let provider = Provider::start(&owner)?;
    let _services = prepare_worker(&owner, &provider)?;
    let script = format!("{TESTS}/tests/onboarding/push_to_deploy.sh");
    owner
        .succeeds(&format!(
            "ssh-agent bash {script} {} {}",
            owner.lab.outside_ip(),
            node.ip()
        ))
        .map(drop)
}
