//! Checks networks and the nodes' addresses in them.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::unknown::unknown;
use super::unreachable::{self, family};
use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::model::{Defined, Node, as_yaml, edge_networks};

/// Every address is in a network that exists; every network that is named exists.
pub(super) fn networks(view: &View<'_>, findings: &mut Findings) {
    let cluster = &view.model.cluster;
    let known = || cluster.networks.keys().map(|name| name.as_str());
    for node in view.model.nodes.values() {
        findings.extend(listens(node));
        for (network, address) in &node.addresses {
            let Some(ranges) = cluster.networks.get(network) else {
                findings.push(
                    unknown(codes::UNKNOWN_NETWORK, "network", network.as_str(), known())
                        .at(node.place(address)),
                );
                continue;
            };
            if !ranges.iter().any(|range| range.contains(&address.value)) {
                findings.push(
                    Finding::error(
                        codes::OUTSIDE_NETWORK,
                        format!("{address} is outside the network `{network}`"),
                    )
                    .at(node.place(address))
                    .related(cluster.place(ranges), "the network is defined here")
                    .hint("correct the address, or widen the network"),
                );
            }
        }
    }
    let edge = &cluster.edge;
    let published = [Some(&edge.network), edge.network6.as_ref()];
    for network in published.into_iter().flatten().chain(cluster.internals()) {
        if !cluster.networks.contains_key(&network.value) {
            findings.push(
                unknown(codes::UNKNOWN_NETWORK, "network", network.as_str(), known())
                    .at(cluster.place(network)),
            );
        }
    }
}

/// Each entry of `listen` stands for one of the node's `addresses`.
fn listens(node: &Defined<Node>) -> impl Iterator<Item = Finding> {
    node.listen.iter().filter_map(|(network, held)| {
        let finding = match node.addresses.get(network) {
            None => {
                let message = format!("the node has no address in the network `{network}`");
                let mut alike = node.addresses.iter();
                let hint = match alike.find(|(_, own)| own.is_ipv4() == held.is_ipv4()) {
                    Some((other, own)) => format!(
                        "name the network of the NAT address: `listen: {{ {other}: {} }}` if others connect to {own}",
                        as_yaml(held.value)
                    ),
                    None => format!("add the address that others connect to to `addresses`, as `{network}`"),
                };
                Finding::error(codes::UNKNOWN_NETWORK, message).hint(hint)
            }
            Some(dialled) if dialled.is_ipv4() != held.is_ipv4() => {
                let (own, family) = (family(held.value), family(dialled.value));
                let message = format!("{held} is {own}, and the node's address in `{network}` is {family}");
                Finding::error(codes::OUTSIDE_NETWORK, message)
                    .related(node.place(dialled), "others connect to this address")
                    .hint(format!("write the {family} address that `ip addr` shows on the machine"))
            }
            Some(dialled) if held.is_unspecified() || held.is_loopback() || held.is_multicast() => {
                let message = format!("traffic to {dialled} cannot arrive at {held}");
                Finding::error(codes::OUTSIDE_NETWORK, message).hint(format!(
                    "write the address that `ip addr` shows on the machine, or remove the entry if it shows {dialled}"
                ))
            }
            Some(_) => return None,
        };
        Some(finding.at(node.place(held)))
    })
}

/// No two nodes have the same address.
pub(super) fn duplicates(view: &View<'_>, findings: &mut Findings) {
    let mut seen: BTreeMap<IpAddr, (Location, &str)> = BTreeMap::new();
    for (name, node) in &view.model.nodes {
        for address in node.addresses.values() {
            let place = node.place(address);
            match seen.get(&address.value) {
                Some((first, owner)) if *owner != name.as_str() => findings.push(
                    Finding::error(
                        codes::DUPLICATE_ADDRESS,
                        format!("{address} is already the address of `{owner}`"),
                    )
                    .at(place)
                    .related(first.clone(), "first used here")
                    .hint("give each node its own address"),
                ),
                Some(_) => {}
                None => {
                    seen.insert(address.value, (place, name.as_str()));
                }
            }
        }
    }
}

/// Every edge node has an address in a network where sites are published, and can ask its peers.
pub(super) fn edge_is_published(view: &View<'_>, findings: &mut Findings) {
    let (model, cluster) = (view.model, &view.model.cluster);
    let edge = &cluster.edge;
    if !edge_networks(model).all(|network| cluster.networks.contains_key(network)) {
        return;
    }
    let networks = match &edge.network6 {
        Some(second) if second.value != edge.network.value => {
            format!("`{}` or `{second}`", edge.network)
        }
        _ => format!("`{}`", edge.network),
    };
    let before = findings.len();
    for (name, node) in model.in_order() {
        let is_published = edge_networks(model).any(|own| node.addresses.contains_key(own));
        if is_published || !node.has_role(edge.role.as_str()) {
            continue;
        }
        let mut own = node.addresses.iter();
        let second = own.find(|(network, address)| {
            edge.network6.is_none() && address.is_ipv6() && cluster.networks.contains_key(*network)
        });
        let hint = match second {
            Some((network, _)) => format!(
                "give it an address there, or publish its IPv6 address: add `network6: {network}` to `edge` in cluster.yaml"
            ),
            None => "give it an address there, or another role".to_owned(),
        };
        let message = format!("the edge node `{name}` has no address in the network {networks}");
        findings.push(
            Finding::error(codes::EDGE_ADDRESS, message)
                .at(node.whole())
                .related(
                    cluster.place(&edge.network),
                    "sites are published in this network",
                )
                .hint(hint),
        );
    }
    // A missing address would be reported again for each peer.
    if findings.len() == before {
        unreachable::peers(view, findings);
    }
}
