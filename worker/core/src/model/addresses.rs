//! Which of a node's addresses is meant: by the world, by another node, in a named network.

use std::net::IpAddr;

use super::names::Label;
use super::{Model, Node};
use crate::ids::NodeName;

/// The address at which a node is published or reached in a network.
pub fn address_of(node: &Node, network: &Label) -> Option<IpAddr> {
    node.addresses.get(network).map(|address| address.value)
}

/// The address at which other nodes reach this one: where sites are published, else its first.
pub fn published_address(model: &Model, name: &NodeName) -> Option<IpAddr> {
    let node = model.nodes.get(name)?;
    let first = || node.addresses.values().next().map(|address| address.value);
    address_of(node, &model.cluster.edge.network).or_else(first)
}

/// A node's address in this network; without one, the address at which other nodes reach it.
pub fn address_in(model: &Model, name: &NodeName, network: Option<&Label>) -> Option<IpAddr> {
    match network {
        Some(network) => address_of(model.nodes.get(name)?, network),
        None => published_address(model, name),
    }
}

/// The address at which one node asks another: in the internal network if both are in it.
pub fn peer_address(model: &Model, from: &NodeName, to: &NodeName) -> Option<IpAddr> {
    let internal = model.cluster.internal.as_ref().and_then(|network| {
        address_of(model.nodes.get(from)?, network)?;
        address_of(model.nodes.get(to)?, network)
    });
    internal.or_else(|| published_address(model, to))
}
