//! The guide's application, which is built on a machine without access to Docker Hub.

use std::fs;
use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::Said;
use windlass_tests::lab::Node;

use super::owner::Owner;

/// What the components install.
pub(super) const PACKAGES: &str =
    "apparmor ^docker(-buildx|-cli|[.]io)$ galera-4 mariadb-backup mariadb-server python3 rsync";
const TESTS: &str = env!("CARGO_MANIFEST_DIR");

/// Docker gets the Dockerfile's base image when a roll first starts it.
pub(super) fn offer_base_image(node: &Node) -> Result<()> {
    let built = Said::of(&mut Command::new(format!("{TESTS}/lab/images/python.sh")))?.ended(0);
    fs::copy(built.out.trim(), node.root().join("root/python.tar"))?;
    let folder = node.root().join("etc/systemd/system/docker.service.d");
    fs::create_dir_all(&folder)?;
    let import = "[Service]\nExecStartPost=-sh -c 'docker import /root/python.tar python:3.13-slim && rm /root/python.tar'\n";
    Ok(fs::write(folder.join("base-image.conf"), import)?)
}

/// A function of application.sh, which visits the shop at this node.
pub(super) fn step(owner: &Owner, name: &str, edge: &Node) -> Result<()> {
    let script = format!(
        "bash {TESTS}/tests/onboarding/application.sh {name} {}",
        edge.ip()
    );
    owner.succeeds(&script).map(drop)
}
