//! Finds values of the firewall's `deny` that shut out everyone, or a source that `allow` names.
//! They are mostly meant as "deny all but these", but `deny` wins. Older copies of the component
//! are checked too.

use std::net::IpAddr;

use ipnet::IpNet;
use memchr::memmem;
use serde_json::Value;
use windlass_model::codes::components::LOCKS_OUT;
use windlass_model::finding::Finding;
use windlass_model::model::{Defined, Node};

use super::inputs::Inputs;
use super::vars::{place_of_var, var};
use crate::component::Folder;

const HINT: &str =
    "remove that entry from `deny`: the firewall already drops all that nothing opens";

pub(super) fn lockouts(inputs: &Inputs<'_>) -> Vec<Finding> {
    let firewall = inputs.components.get("firewall");
    let Some(folder) = firewall.filter(|folder| !allows_first(folder)) else {
        return Vec::new();
    };
    let nodes = inputs.model.nodes.iter();
    nodes
        .filter(|(name, node)| folder.is_on(inputs.model, name, node))
        .filter_map(|(_, node)| {
            let place = || place_of_var(inputs.snapshot, folder, node, "deny");
            Some(of_node(inputs, folder, node)?.at(place()).hint(HINT))
        })
        .collect()
}

/// The owner has reordered the rules of their copy.
fn allows_first(folder: &Folder) -> bool {
    let position = |text: &str| memmem::find(folder.files.get("rules.tera")?, text.as_bytes());
    position("vars.allow")
        .zip(position("vars.deny"))
        .is_some_and(|(allow, deny)| allow < deny)
}

/// An error where SSH cannot work, and otherwise a warning.
fn of_node(inputs: &Inputs<'_>, folder: &Folder, node: &Defined<Node>) -> Option<Finding> {
    let denied = IpNet::aggregate(&networks(var(inputs.model, folder, node, "deny")));
    let denies_family = |address: IpAddr| {
        denied
            .iter()
            .any(|network| network.prefix_len() == 0 && network.contains(&address))
    };
    if ssh_address(node).is_some_and(denies_family) {
        let message =
            "`deny` covers every address and wins over `allow`, so nobody could log in or push";
        return Some(Finding::error(LOCKS_OUT, message));
    }
    let has_worker = inputs.model.nodes.len() == 1 || node.has_role("windlass-worker");
    let is_denied = |source: &IpNet| denied.iter().any(|network| network.contains(source));
    let mut warning = None;
    for rule in items(var(inputs.model, folder, node, "allow")) {
        let sources = networks(rule.get("from"));
        if let Some(source) = sources.iter().find(|source| is_denied(source)) {
            let message = format!(
                "`deny` covers {source} and wins over `allow`, so that source is locked out"
            );
            if has_worker && opens_ssh(rule, node) && sources.iter().all(is_denied) {
                return Some(Finding::error(LOCKS_OUT, message));
            }
            warning.get_or_insert(message);
        }
    }
    let message = warning.or_else(|| {
        let mut addresses = node.addresses.values().map(|address| address.value);
        let address = addresses.find(|address| denies_family(*address))?;
        let family = if address.is_ipv4() { 4 } else { 6 };
        Some(format!(
            "`deny` covers every IPv{family} address, so the node's own is unreachable"
        ))
    })?;
    Some(Finding::warning(LOCKS_OUT, message))
}

fn ssh_address(node: &Node) -> Option<IpAddr> {
    match &node.ssh.network {
        Some(network) => Some(node.addresses.get(&network.value)?.value),
        None => node.ssh.address.as_ref()?.to_string().parse().ok(),
    }
}

fn opens_ssh(rule: &Value, node: &Node) -> bool {
    let ports = node.ssh.listens();
    let is_ssh = |port: &Value| {
        *port == "ssh"
            || ports
                .iter()
                .any(|ssh| *port == *ssh || port.as_str() == Some(ssh.to_string().as_str()))
    };
    let opens_all = items(rule.get("protocol"))
        .iter()
        .any(|protocol| *protocol == "all");
    items(rule.get("to")).is_empty() && (opens_all || items(rule.get("port")).iter().any(is_ssh))
}

fn networks(value: Option<&Value>) -> Vec<IpNet> {
    let parse = |text: &str| {
        let single = text.parse::<IpAddr>().map(IpNet::from);
        single.or_else(|_| text.parse::<IpNet>()).ok()
    };
    items(value)
        .iter()
        .filter_map(|item| parse(item.as_str()?))
        .collect()
}

/// Older copies have no types, so a list may be written as its only item.
pub(super) fn items(value: Option<&Value>) -> &[Value] {
    match value {
        None | Some(Value::Null) => &[],
        Some(Value::Array(items)) => items,
        Some(item) => std::slice::from_ref(item),
    }
}
