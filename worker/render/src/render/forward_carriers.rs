//! Decides which component carries a forward on each node that listens, and refuses forwards for
//! which that is not clear.

use windlass_model::codes::definitions as codes;
use windlass_model::finding::Finding;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::ports::Protocol;
use windlass_model::model::{Defined, Forward};
use windlass_model::yaml::{At, did_you_mean};

use super::inputs::Inputs;
use crate::component::Folder;
use crate::component::format::Carried;

pub(super) fn carries(folder: &Folder, protocol: Protocol) -> bool {
    folder.definition.carries.contains(&match protocol {
        Protocol::Tcp => Carried::Tcp,
        Protocol::Udp => Carried::Udp,
    })
}

/// The component that `by` names; else the node's carriers, of which those with `fallback` count
/// only where there is no other.
pub(super) fn chosen<'a>(
    inputs: &Inputs<'a>,
    forward: &'a Defined<Forward>,
    protocol: Protocol,
    node: &NodeName,
) -> Vec<&'a ComponentName> {
    if let Some(by) = &forward.by {
        return vec![&by.value];
    }
    let (fallbacks, ordinary): (Vec<&Folder>, Vec<&Folder>) = inputs
        .components
        .iter()
        .filter(|folder| carries(folder, protocol) && is_on(inputs, folder, node))
        .partition(|folder| folder.definition.fallback.value);
    let carriers = if ordinary.is_empty() {
        fallbacks
    } else {
        ordinary
    };
    carriers.into_iter().map(Folder::name).collect()
}

fn is_on(inputs: &Inputs<'_>, folder: &Folder, name: &NodeName) -> bool {
    let node = inputs.model.nodes.get(name);
    node.is_some_and(|node| folder.is_on(inputs.model, name, node))
}

pub(super) fn unclear(inputs: &Inputs<'_>) -> Vec<Finding> {
    let forwards = inputs.model.forwards.values();
    forwards
        .filter_map(|forward| match &forward.by {
            Some(by) => Some(unfit(inputs, forward, by)?.at(forward.place(by))),
            None => ambiguous(inputs, forward),
        })
        .collect()
}

fn unfit(inputs: &Inputs<'_>, forward: &Forward, by: &At<ComponentName>) -> Option<Finding> {
    let refuse = |message, hint| Some(Finding::error(codes::WRONG_CARRIER, message).hint(hint));
    let protocols = || forward.listen.iter().map(|ports| ports.protocol);
    let able: Vec<&str> = inputs
        .components
        .iter()
        .filter(|folder| protocols().all(|protocol| carries(folder, protocol)))
        .map(|folder| folder.name().as_str())
        .collect();
    let Some(folder) = inputs.components.get(by.as_str()) else {
        let add = format!("add it with `windlass component add {by}`");
        let hint = if able.is_empty() {
            add
        } else {
            format!(
                "{add}, or correct the name: {}",
                did_you_mean(by.as_str(), &able)
            )
        };
        return refuse(format!("there is no component `{by}`"), hint);
    };
    if let Some(protocol) = protocols().find(|protocol| !carries(folder, *protocol)) {
        let protocol = protocol.as_str();
        let hint = if able.is_empty() {
            format!("name a component that has `{protocol}` in its `carries`")
        } else {
            format!("write one of: {}", able.join(", "))
        };
        let protocol = protocol.to_uppercase();
        return refuse(format!("`{by}` does not forward {protocol}"), hint);
    }
    let listening = inputs.model.nodes_of(&forward.placement()).into_iter();
    let lacking: Vec<&str> = listening
        .filter(|node| !is_on(inputs, folder, node))
        .map(NodeName::as_str)
        .collect();
    if lacking.is_empty() {
        return None;
    }
    let hint = match folder.selector(inputs.model).roles() {
        [role, ..] => format!("give the role `{role}` to every node that listens, or narrow `on`"),
        [] => format!("add these nodes to `components.{by}.on` in cluster.yaml, or narrow `on`"),
    };
    refuse(
        format!("the component `{by}` is not on {}", lacking.join(", ")),
        hint,
    )
}

/// Several ordinary carriers may share the forwards by rules of their own. Where they do not, their
/// offered ports collide.
fn ambiguous(inputs: &Inputs<'_>, forward: &Defined<Forward>) -> Option<Finding> {
    let is_fallback = |name: &ComponentName| {
        let folder = inputs.components.get(name.as_str());
        folder.is_some_and(|folder| folder.definition.fallback.value)
    };
    for node in inputs.model.nodes_of(&forward.placement()) {
        for ports in forward.listen.iter() {
            if let [first, second, ..] = chosen(inputs, forward, ports.protocol, node)[..]
                && is_fallback(first)
            {
                let message = format!("both `{first}` and `{second}` could forward this on {node}");
                let finding = Finding::error(codes::SEVERAL_CARRIERS, message);
                let hint = format!("add `by: {first}` or `by: {second}`");
                return Some(finding.at(forward.place(ports)).hint(hint));
            }
        }
    }
    None
}
