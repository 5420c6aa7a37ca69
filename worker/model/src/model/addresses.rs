//! Which of a node's addresses is meant: by the world, by another node, in a named network.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::names::Label;
use super::{Model, Node};
use crate::ids::NodeName;

/// The address at which a node is published or reached in a network.
pub fn address_of(node: &Node, network: &Label) -> Option<IpAddr> {
    node.addresses.get(network).map(|address| address.value)
}

/// The address that the machine itself has in a network, after a provider or router translated it.
pub fn held_address(node: &Node, network: &Label) -> Option<IpAddr> {
    let dialled = address_of(node, network)?;
    Some(node.listen.get(network).map_or(dialled, |held| held.value))
}

/// The networks in which sites are published.
pub fn edge_networks(model: &Model) -> impl Iterator<Item = &Label> {
    let edge = &model.cluster.edge;
    let both = [Some(&edge.network), edge.network6.as_ref()];
    both.into_iter().flatten().map(|network| &network.value)
}

/// The address of an edge node that is published in `edge.network6` alone.
fn second_only(model: &Model, node: &Node) -> Option<IpAddr> {
    let edge = &model.cluster.edge;
    if !node.has_role(edge.role.as_str()) || node.addresses.contains_key(&edge.network.value) {
        return None;
    }
    address_of(node, edge.network6.as_ref()?)
}

/// The address at which other nodes reach this one: where sites are published, else its first.
pub fn published_address(model: &Model, name: &NodeName) -> Option<IpAddr> {
    let node = model.nodes.get(name)?;
    let first = || node.addresses.values().next().map(|address| address.value);
    address_of(node, &model.cluster.edge.network)
        .or_else(|| second_only(model, node))
        .or_else(first)
}

/// A node's address in this network; without one, the address at which other nodes reach it.
pub fn address_in(model: &Model, name: &NodeName, network: Option<&Label>) -> Option<IpAddr> {
    match network {
        Some(network) => address_of(model.nodes.get(name)?, network),
        None => published_address(model, name),
    }
}

/// Whether the node has an address of this address's family.
pub(crate) fn has_family(node: &Node, address: IpAddr) -> bool {
    let mut own = node.addresses.values();
    own.any(|own| own.is_ipv4() == address.is_ipv4())
}

/// The networks in which nodes ask each other, the preferred one first.
pub fn internal_networks(model: &Model) -> impl Iterator<Item = &Label> {
    let all = model.cluster.internals().iter();
    all.map(|network| &network.value)
}

/// The network of the address at which one node asks another.
pub fn peer_network<'a>(model: &'a Model, to: &'a Node, address: IpAddr) -> Option<&'a Label> {
    internal_networks(model)
        .chain(edge_networks(model))
        .chain(to.addresses.keys())
        .find(|network| address_of(to, network) == Some(address))
}

/// The address at which one node asks another: in the first internal network that both are in, else
/// the published one. Where the asking node has no way to that, one in a network or family of both.
pub fn peer_address(model: &Model, from: &NodeName, to: &NodeName) -> Option<IpAddr> {
    let published = published_address(model, to)?;
    let (Some(from), Some(to)) = (model.nodes.get(from), model.nodes.get(to)) else {
        return Some(published);
    };
    let shared = |network: &Label| address_of(from, network).and_then(|_| address_of(to, network));
    if let Some(internal) = internal_networks(model).find_map(shared) {
        return Some(internal);
    }
    if !edge_networks(model).any(|network| to.addresses.contains_key(network))
        && let Some(address) = to.addresses.keys().find_map(shared)
    {
        return Some(address);
    }
    let is_mixed = second_only(model, from).is_some() || second_only(model, to).is_some();
    if has_family(from, published) && !is_mixed {
        return Some(published);
    }
    let mut networks = edge_networks(model).chain(to.addresses.keys());
    let mut all = to.addresses.values().map(|own| own.value);
    let other = networks.find_map(shared);
    other
        .or_else(|| all.find(|address| has_family(from, *address)))
        .or(Some(published))
}

/// An address of a node with `ssh.jump`, to which the worker may have no way.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JumpedAddress {
    pub node: NodeName,
    /// What the machine itself has for it.
    pub held: IpAddr,
    /// It is in a network where sites are published.
    pub is_public: bool,
    /// Sites are published at it, so every client must reach it.
    pub is_published: bool,
}

/// All addresses of the nodes with `ssh.jump`.
pub fn jumped_addresses(model: &Model) -> BTreeMap<IpAddr, JumpedAddress> {
    let mut all = BTreeMap::new();
    for (name, node) in model.nodes.iter().filter(|(_, n)| !n.ssh.jump.is_empty()) {
        let is_edge = node.has_role(model.cluster.edge.role.as_str());
        for (network, address) in &node.addresses {
            let mut public = edge_networks(model).filter_map(|edge| address_of(node, edge));
            let is_public = public.any(|own| own == address.value);
            let jumped = JumpedAddress {
                node: name.clone(),
                held: held_address(node, network).unwrap_or(address.value),
                is_public,
                is_published: is_public && is_edge,
            };
            all.insert(address.value, jumped);
        }
    }
    all
}

/// An address as a value in `{ … }`, where the colons of IPv6 need quotes.
pub fn as_yaml(address: IpAddr) -> String {
    match address {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => format!("\"{address}\""),
    }
}
