//! Gives a node the public addresses of the machine that replaces it.

use std::net::IpAddr;

use anyhow::{Context as _, Result, ensure};
use windlass_adapters::node::SshTarget;
use windlass_model::ids::NodeName;

use crate::checkout::Checkout;
use crate::setup::addresses::is_global;
use crate::setup::change::RepoChange;
use crate::setup::login::Login;
use crate::setup::yaml_edit::{self, scalar};

pub(super) fn replace(
    session: &Checkout,
    change: &mut RepoChange,
    name: &NodeName,
    addresses: &[IpAddr],
) -> Result<()> {
    let model = change.model()?;
    let node = model
        .nodes
        .get(name)
        .with_context(|| format!("there is no node {name}"))?;
    if addresses.is_empty() {
        return Ok(());
    }
    let file = &node.file;
    ensure!(
        node.listen.is_empty(),
        "{name} is behind NAT: commit its new addresses in {file}, and omit --public-address"
    );
    let is_new = addresses
        .iter()
        .any(|new| node.addresses.values().all(|old| old.value != *new));
    if let Some(old) = SshTarget::all(&model).get(name).filter(|_| is_new) {
        ensure!(
            Login::of_node(session, old)?.as_user("true", &[]).is_err(),
            "the old {name} still runs, with the same keys and perhaps newer data: run `windlass backup now`, and turn it off"
        );
    }
    let mut unused = addresses.to_vec();
    for (network, old) in &node.addresses {
        if network.as_str() != model.cluster.edge.network.as_str() && !is_global(&old.value) {
            continue;
        }
        let index = unused.iter().position(|new| new.is_ipv4() == old.is_ipv4());
        let index = index.with_context(|| {
            format!("give another --public-address in place of {old}, or remove that from {file}")
        })?;
        let new = scalar(&unused.remove(index).to_string());
        for path in [["addresses", network.as_str()], ["ssh", "address"]] {
            let written = yaml_edit::get(&change.text(file)?, &path).unwrap_or_default();
            if written.as_str().and_then(|text| text.parse().ok()) == Some(old.value) {
                change.edit(file, |text| yaml_edit::set(text, &path, &new))?;
            }
        }
    }
    ensure!(
        unused.is_empty(),
        "{name} had fewer public addresses: commit further ones in {file}"
    );
    Ok(())
}
