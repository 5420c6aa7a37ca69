//! What the repository must say about its workers: where they run, and where ACME challenges go.

use std::net::{IpAddr, SocketAddr};

use anyhow::{Context as _, Result, ensure};
use serde_json::json;
use windlass_model::model::{Model, address_of, published_address};

use super::options::InstallOptions;
use super::public_keys;
use super::workers::{ACME_PORT, ROLE, WorkerHost};
use crate::checkout::Checkout;
use crate::pins;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;

const CLUSTER: &str = "cluster.yaml";
const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";
const ACME_SERVER: [&str; 4] = ["components", "haproxy", "vars", "acme_server"];

pub(super) fn add_component(change: &mut RepoChange, session: &Checkout) -> Result<()> {
    pins::add::add(session, change, vec![ROLE.to_owned()])?;
    Ok(())
}

pub(super) fn add_worker(change: &mut RepoChange, model: &Model, host: &WorkerHost) -> Result<()> {
    let Some(name) = &host.node else {
        let (path, value) = (["components", ROLE, "vars", "machine"], host.as_variable()?);
        return change.edit(CLUSTER, |text| yaml_edit::set(text, &path, &value));
    };
    let node = model.nodes.get(name).context("the node has no file")?;
    change.edit(&node.file, |text| yaml_edit::append(text, &["roles"], ROLE))
}

/// Returns the directory of a certificate authority that is new to the repository.
pub(super) fn set_up_acme<'a>(
    change: &mut RepoChange,
    model: &Model,
    args: &'a InstallOptions,
    hosts: &[WorkerHost],
    has_moved: bool,
) -> Result<Option<&'a str>> {
    if args.no_acme {
        return Ok(None);
    }
    let is_first = !change.has(public_keys::CURRENT);
    let text = change.text(CLUSTER)?;
    let has_acme = model.cluster.acme.is_some();
    // Without `acme`, that address belongs to the owner's ACME client.
    let has_client = yaml_edit::get(&text, &ACME_SERVER).is_some();
    let default = (is_first && !has_acme && !has_client).then_some(LETS_ENCRYPT);
    let listed = yaml_edit::get(&text, &["acme", "authorities"]).unwrap_or_default();
    let is_listed = |url: &str| {
        let mut authorities = listed.as_array().into_iter().flatten();
        authorities.any(|authority| authority["directory"] == url)
    };
    let directory = args
        .acme_directory
        .as_deref()
        .or(default)
        .filter(|url| !is_listed(url));
    if let Some(url) = directory {
        ensure!(
            !has_acme,
            "cluster.yaml names other certificate authorities than {url}: edit `acme.authorities` there"
        );
        let name = if url == LETS_ENCRYPT {
            "letsencrypt"
        } else {
            "ca"
        };
        let value = format!("[{{ name: {name}, directory: {} }}]", json!(url));
        change.edit(CLUSTER, |text| {
            yaml_edit::set(text, &["acme", "authorities"], &value)
        })?;
    }
    let needs_servers = if has_acme {
        has_moved
    } else {
        directory.is_some()
    };
    if needs_servers && change.has("components/haproxy/component.yaml") {
        let servers: Vec<String> = hosts
            .iter()
            .map(|host| json!(challenge_address(model, host)).to_string())
            .collect();
        let value = format!("[{}]", servers.join(", "));
        change.edit(CLUSTER, |text| yaml_edit::set(text, &ACME_SERVER, &value))?;
    }
    Ok(directory)
}

/// In the internal network if every node is in it, because a provider may filter the public one.
fn challenge_address(model: &Model, host: &WorkerHost) -> String {
    let internal = model.cluster.internals().first().filter(|network| {
        model
            .nodes
            .values()
            .all(|node| address_of(node, &network.value).is_some())
    });
    let of_node = host.node.as_ref().and_then(|name| match internal {
        Some(network) => address_of(model.nodes.get(name)?, &network.value),
        None => published_address(model, name),
    });
    match of_node.or_else(|| host.target.host.parse::<IpAddr>().ok()) {
        Some(address) => SocketAddr::new(address, ACME_PORT).to_string(),
        None => format!("{}:{ACME_PORT}", host.target.host),
    }
}

pub(super) fn add_recipient(change: &mut RepoChange, session: &Checkout, key: &str) -> Result<()> {
    let before = change.text(CLUSTER)?;
    // With the worker as their only recipient, later secrets would be lost with its machine.
    if yaml_edit::get(&before, &["secrets", "recipients"]).is_none() {
        return Ok(());
    }
    let after = yaml_edit::append(&before, &["secrets", "recipients"], key)?;
    if after == before {
        return Ok(());
    }
    change.put(CLUSTER, after);
    change.reencrypt(session)
}
