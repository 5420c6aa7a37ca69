//! The manual's "From a Mac or Windows", on a small, distant machine whose apt is busy.

use std::fs;

use anyhow::Result;
use windlass_tests::cluster::Authority;
use windlass_tests::lab::{Base, Disk, LabSpec};

use super::owner::Owner;
use super::provider::Provider;
use super::{application, vps};

const STEPS: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/onboarding/on_the_node.sh"
);

#[test]
#[ignore = "lab: needs root"]
fn a_desk_needs_only_git_and_ssh() -> Result<()> {
    let owner = Owner::boot(&LabSpec {
        base: Base::Bare,
        disk: Disk::Host,
        ..LabSpec::only(&["vps1"])
    })?;
    let node = owner.lab.node("vps1");
    let _link = vps::rent(
        &owner,
        node,
        &format!("{} {}", vps::PACKAGES, application::PACKAGES),
    )?;
    application::offer_base_image(node)?;
    let provider = Provider::start(&owner)?;
    let authority = Authority::asking(&owner.lab, provider.dns)?;
    let roots = [fs::read(authority.own_root())?, fs::read(authority.root())?];
    fs::write(owner.home.join("roots.pem"), roots.concat())?;
    owner.add_to_profile(&format!(
        "export LAB={} NODE={} HOST_KEY='{}' CA={}",
        owner.lab.number(),
        node.ip(),
        node.host_key(),
        authority.directory()
    ))?;
    let step = |name: &str| owner.succeeds(&format!("ssh-agent bash {STEPS} {name}"));

    step("prepare")?;
    owner.add_to_profile("PATH=/usr/bin")?;
    provider.enter(&step("create_cluster")?.out)?;
    step("install_worker")?;
    owner.add_to_profile("cd cluster")?;
    provider.enter(&step("add_application")?.out)?;
    step("push")?;
    application::step(&owner, "order", node)?;
    step("verify").map(drop)
}
