//! Checks where forwards lead.

use super::sites::unresolvable;
use super::unknown::unknown;
use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::ids::NodeName;
use crate::model::{Model, Target, internal_networks};

/// A forward leads either to a node in a network or to an address.
pub(super) fn targets_are_whole(view: &View<'_>, findings: &mut Findings) {
    for forward in view.model.forwards.values() {
        let Target {
            node,
            network,
            address,
            ..
        } = &*forward.to;
        if forward.listen.is_empty() {
            let finding = Finding::error(codes::EMPTY_LIST, "`listen` has no ports");
            findings.push(
                finding
                    .at(forward.whole())
                    .hint("list the ports to forward"),
            );
        }
        let wrong = |message: String, hint: &str| {
            Finding::error(codes::FORWARD_TARGET, message)
                .at(forward.place(&forward.to))
                .hint(hint)
        };
        match (node, network, address) {
            (Some(node), Some(network), None) => {
                let networks = &view.model.cluster.networks;
                if !networks.contains_key(&network.value) {
                    let known = networks.keys().map(|name| name.as_str());
                    findings.push(
                        unknown(codes::UNKNOWN_NETWORK, "network", network.as_str(), known)
                            .at(forward.place(network)),
                    );
                } else if let Some(target) = view.model.nodes.get(&node.value)
                    && !target.addresses.contains_key(&network.value)
                {
                    findings.push(
                        Finding::error(
                            codes::FORWARD_TARGET,
                            format!("the node `{node}` has no address in the network `{network}`"),
                        )
                        .at(forward.place(node))
                        .related(target.whole(), "the node is defined here")
                        .hint("choose a network that the node is in"),
                    );
                }
            }
            (None, None, Some(address)) => {
                findings.extend(unresolvable(address).map(|own| own.at(forward.place(address))));
            }
            (Some(node), None, None)
                if forward.stack().is_some() || is_internal(view.model, node) => {}
            (Some(node), None, None) => findings.push(wrong(
                "the forward does not say in which network it reaches the node".to_owned(),
                &network_hint(view.model, node),
            )),
            _ => findings.push(wrong(
                "a forward points either to a node in a network or to an address".to_owned(),
                "write `to: { node: …, network: …, port: … }` or `to: { address: …, port: … }`",
            )),
        }
    }
}

fn network_hint(model: &Model, node: &NodeName) -> String {
    let networks = model
        .nodes
        .get(node)
        .into_iter()
        .flat_map(|node| node.addresses.keys());
    let choices: Vec<String> = networks.map(|name| format!("`network: {name}`")).collect();
    if choices.is_empty() {
        return "add `network:`".to_owned();
    }
    format!("add {}", choices.join(" or "))
}

/// Whether the node is in an internal network. One that does not exist has its own finding.
fn is_internal(model: &Model, node: &NodeName) -> bool {
    let node = model.nodes.get(node);
    internal_networks(model)
        .any(|network| node.is_none_or(|node| node.addresses.contains_key(network)))
}
