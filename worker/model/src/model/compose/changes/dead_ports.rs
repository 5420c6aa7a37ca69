//! Warns of a forward that names a node and a port which a stack no longer publishes.

use std::collections::BTreeMap;

use super::deployed::services;
use crate::codes::definitions::FORWARD_TARGET;
use crate::finding::Finding;
use crate::model::Model;
use crate::model::compose::stack::Stack;

/// The stack for each node, protocol and port.
fn published<'a>(stacks: &[&'a Stack]) -> BTreeMap<(&'a str, &'a str, u16), &'a str> {
    let mut all = BTreeMap::new();
    for deployed in services(stacks) {
        for port in &deployed.service.ports {
            for node in &deployed.service.nodes {
                let key = (node.as_str(), port.protocol, port.published);
                all.insert(key, deployed.stack.name.as_str());
            }
        }
    }
    all
}

pub(super) fn findings(model: &Model, old: &[&Stack], new: &[&Stack]) -> Vec<Finding> {
    let (before, after) = (published(old), published(new));
    let forwards = model.forwards.values();
    let to_nodes = forwards.filter(|forward| forward.stack().is_none());
    let findings = to_nodes.filter_map(|forward| {
        let node = forward.to.node.as_ref()?.as_str();
        forward.listen.iter().find_map(|listen| {
            let port = forward.to.port.map_or(listen.first, |port| port.get());
            let key = (node, listen.protocol.as_str(), port);
            let stack = before.get(&key).filter(|_| !after.contains_key(&key))?;
            let message = format!("the stack `{stack}` no longer publishes port {port} on {node}");
            let finding = Finding::warning(FORWARD_TARGET, message).at(forward.place(&forward.to));
            Some(finding.hint("delete this forward, or write `to: { stack: NAME }`"))
        })
    });
    findings.collect()
}
