//! Three nodes with the components of 0.4.0 are pinned, updated and reverted while a shop takes orders.

use anyhow::Result;
use windlass_tests::lab::{Base, Disk, LabSpec};

use super::application;
use super::owner::Owner;
use super::provider::Provider;
use super::quick_start::prepare_worker;
use super::vps::{PACKAGES, rent_nearby};

const STEPS: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/onboarding/component_update.sh"
);

#[test]
#[ignore = "lab: needs root"]
fn no_request_fails() -> Result<()> {
    let owner = Owner::boot(&LabSpec {
        base: Base::Stack,
        disk: Disk::Host,
        ..LabSpec::only(&["vps1", "vps2", "vps3"])
    })?;
    let mut command = format!("ssh-agent bash {STEPS}");
    for node in owner.lab.nodes() {
        rent_nearby(&owner, node, PACKAGES)?;
        application::offer_base_image(node)?;
        command += &format!(" {}", node.ip());
    }
    let provider = Provider::start(&owner)?;
    let _services = prepare_worker(&owner, &provider)?;
    owner.succeeds(&command).map(drop)
}
