//! The stack's `networks`, and which of them a service joins.

use std::collections::{BTreeMap, BTreeSet};

use super::keys;
use super::reader::{StackReader, short};
use super::stack::{Attachment, Service};
use super::units::{OBJECT_NAME, SWITCH, is_name};
use crate::codes::definitions as codes;
use crate::yaml::{At, Written};

pub(super) type Networks = BTreeMap<String, Attachment>;

/// Docker's own networks, which a service cannot join as an overlay.
const RESERVED: [&str; 4] = ["bridge", "none", "ingress", "docker_gwbridge"];

fn network(name: String, internal: bool) -> Attachment {
    Attachment {
        name,
        aliases: BTreeSet::new(),
        internal,
    }
}

/// The name outside of the file, if a network, volume, config or secret is `external`.
pub(super) fn external_name(
    reader: &mut StackReader<'_>,
    key: &At<String>,
    node: &Written,
) -> Option<At<String>> {
    let external = node.get("external")?;
    if external.is_map() {
        return reader.required(external, "name");
    }
    reader.value(node, "external", &SWITCH).filter(|it| *it)?;
    Some(reader.field(node, "name").unwrap_or_else(|| key.clone()))
}

/// What Docker calls a network or volume.
pub(super) fn docker_name(
    reader: &mut StackReader<'_>,
    key: &At<String>,
    node: &Written,
) -> String {
    let given = external_name(reader, key, node).or_else(|| reader.field(node, "name"));
    let name = given.unwrap_or_else(|| key.with(format!("{}_{key}", reader.stack)));
    reader.parse(&name, &OBJECT_NAME).unwrap_or_default()
}

pub(super) fn declared(reader: &mut StackReader<'_>, document: &Written) -> Networks {
    let default = network(format!("{}_default", reader.stack), false);
    let mut networks = Networks::from([("default".to_owned(), default)]);
    for (key, node) in reader.entries(document.get("networks")) {
        reader.check_keys(node, &keys::NETWORK);
        let name = docker_name(reader, key, node);
        if RESERVED.contains(&name.as_str()) || name.contains('.') {
            let message = format!("an overlay network cannot be called `{name}`");
            reader.error(
                codes::STACK_NAME,
                key,
                &message,
                "give it another `name`, without dots",
            );
        }
        let driver = reader.field(node, "driver");
        if let Some(driver) = driver.filter(|it| !["bridge", "overlay"].contains(&it.as_str())) {
            let message = format!("the network driver `{}` is not supported", short(&driver));
            let hint = "remove `driver`; a service that needs the node's network takes `network_mode: host`";
            reader.error(codes::STACK_UNSUPPORTED, &driver, &message, hint);
        }
        let internal = reader.value(node, "internal", &SWITCH).unwrap_or_default();
        networks.insert(key.value.clone(), network(name, internal));
    }
    networks
}

pub(super) fn read(
    reader: &mut StackReader<'_>,
    node: &Written,
    networks: &Networks,
    service: &mut Service,
) {
    let mut names = BTreeSet::from([service.name.value.clone()]);
    let container = reader.field(node, "container_name");
    names.extend(container.and_then(|name| reader.parse(&name, &OBJECT_NAME)));
    for (key, aliases) in joined(reader, node) {
        let Some(network) = networks.get(&key.value) else {
            let known: Vec<&str> = networks.keys().map(String::as_str).collect();
            let hint = format!("add `{}:` below the top-level `networks`", short(&key));
            reader.unknown("network", &key, &known, &hint);
            continue;
        };
        let mut attachment = network.clone();
        attachment.aliases = names.iter().cloned().chain(aliases).collect();
        service
            .networks
            .retain(|other| other.name != attachment.name);
        service.networks.push(attachment);
    }
    let mode = reader.field(node, "network_mode");
    if let Some(mode) = mode
        .as_ref()
        .filter(|it| !["host", "bridge", "default"].contains(&it.as_str()))
    {
        let message = format!("`network_mode: {}` is not supported", short(mode));
        let hint = "remove `network_mode`: services reach each other by name, and a network with `internal: true` has no way out";
        reader.error(codes::STACK_UNSUPPORTED, mode, &message, hint);
    }
    if mode.is_some_and(|mode| mode.value == "host") || service.has_host_network() {
        if let Some(listed) = node
            .get("networks")
            .filter(|_| service.networks.iter().any(|it| it.name != "host"))
        {
            let message = "a service in the node's network can join no other";
            reader.error(
                codes::STACK_UNSUPPORTED,
                listed,
                message,
                "remove `networks` or `network_mode`",
            );
        }
        service.networks = vec![network("host".to_owned(), false)];
        if let Some(port) = std::mem::take(&mut service.ports).first() {
            let message = "`ports` has no effect with `network_mode: host`";
            reader.warn(codes::STACK_IGNORED, port, message, "remove `ports`");
        }
    }
}

/// The networks that the service lists, each with its aliases there.
fn joined(reader: &mut StackReader<'_>, node: &Written) -> Vec<(At<String>, Vec<String>)> {
    let mut joined = Vec::new();
    match node.get("networks").filter(|listed| listed.is_map()) {
        Some(map) => {
            for (key, options) in map.entries() {
                reader.check_keys(options, &keys::ATTACHMENT);
                let aliases = reader.list(options, "aliases");
                let aliases = aliases.iter().filter_map(|it| alias(reader, it));
                joined.push((key.clone(), aliases.collect()));
            }
        }
        None => joined.extend(
            reader
                .list(node, "networks")
                .into_iter()
                .map(|key| (key, Vec::new())),
        ),
    }
    if joined.is_empty() {
        joined.push((node.with("default".to_owned()), Vec::new()));
    }
    joined
}

pub(super) fn alias(reader: &mut StackReader<'_>, name: &At<String>) -> Option<String> {
    if name.len() <= 253 && name.split('.').all(|label| is_name(label, "_-")) {
        return Some(name.value.clone());
    }
    let message = format!("`{}` is not a host name", short(name));
    reader.error(codes::STACK_NAME, name, &message, OBJECT_NAME.hint);
    None
}
