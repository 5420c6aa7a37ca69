//! docs/guide.md on three empty machines. tutorial.py types its commands and compares their output.

use std::fmt::Write as _;
use std::fs;

use anyhow::Result;
use windlass_tests::lab::{Base, Disk, LabSpec};

use super::application;
use super::owner::Owner;
use super::provider::Provider;
use super::quick_start::prepare_worker;
use super::vps::{DNS_PACKAGES, PACKAGES, rent_nearby};

const NODES: [&str; 3] = ["vps1", "vps2", "vps3"];
const DRIVER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/onboarding/tutorial.py");
const RESULTS: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/tutorial");

#[test]
#[ignore = "lab: needs root"]
fn its_commands_print_what_the_page_shows() -> Result<()> {
    let owner = Owner::boot(&LabSpec {
        base: Base::Bare,
        disk: Disk::Host,
        ..LabSpec::only(&NODES)
    })?;
    let packages = format!(
        "{PACKAGES} {DNS_PACKAGES} rabbitmq-server {}",
        application::PACKAGES
    );
    let mut config = String::new();
    for (host, name) in (7..).zip(NODES) {
        let node = owner.lab.node(name);
        rent_nearby(&owner, node, &packages)?;
        application::offer_base_image(node)?;
        writeln!(config, "Host 203.0.113.{host}\nHostName {}", node.ip())?;
        config += "IdentityFile ~/.ssh/servers\n";
    }
    fs::write(owner.home.join(".ssh/config"), config)?;
    let provider = Provider::delegating(&owner)?;
    let _services = prepare_worker(&owner, &provider)?;

    let drive = |step: &str| owner.runs(&format!("python3 {DRIVER} {RESULTS} {step}"));
    owner.add_to_profile(&format!("export DESK={}", owner.lab.outside_ip()))?;
    for step in drive("begin")?.ended(0).out.split_whitespace() {
        if step == "power-off" {
            owner.lab.node("vps1").kill()?;
        } else {
            drive(step)?.ended(0);
        }
        for node in owner.lab.nodes().iter().filter(|node| node.is_running()) {
            let journal = node.sh("journalctl --no-pager")?;
            fs::write(format!("{RESULTS}/{}.log", node.name()), journal)?;
        }
    }
    Ok(())
}
