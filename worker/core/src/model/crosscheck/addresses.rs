//! Checks networks and the nodes' addresses in them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::unknown::unknown;
use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::ids::NodeName;
use crate::model::{Defined, Model, Node, as_yaml, edge_networks, has_family, peer_address};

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
    for network in [
        Some(&edge.network),
        edge.network6.as_ref(),
        cluster.internal.as_ref(),
    ]
    .into_iter()
    .flatten()
    {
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
                        "name the network of the translated address: `listen: {{ {other}: {} }}` if others dial {own}",
                        as_yaml(held.value)
                    ),
                    None => format!("add the address that others dial to `addresses`, as `{network}`"),
                };
                Finding::error(codes::UNKNOWN_NETWORK, message).hint(hint)
            }
            Some(dialled) if dialled.is_ipv4() != held.is_ipv4() => {
                let (own, family) = (family(held.value), family(dialled.value));
                let message = format!("{held} is {own}, and the node's address in `{network}` is {family}");
                Finding::error(codes::OUTSIDE_NETWORK, message)
                    .related(node.place(dialled), "others dial this address")
                    .hint(format!("write the {family} address that `ip addr` shows on the machine"))
            }
            Some(dialled) if held.is_unspecified() || held.is_loopback() || held.is_multicast() => {
                let message = format!("what others send to {dialled} cannot arrive at {held}");
                Finding::error(codes::OUTSIDE_NETWORK, message).hint(format!(
                    "write the address that `ip addr` shows on the machine, or remove the entry if it shows {dialled}"
                ))
            }
            Some(_) => return None,
        };
        Some(finding.at(node.place(held)))
    })
}

pub(super) fn family(address: IpAddr) -> &'static str {
    if address.is_ipv4() { "IPv4" } else { "IPv6" }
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
        families(model, findings);
    }
}

/// Nodes that ask each other have an address family in common. A warning, because a machine may
/// have a way out that its file does not list.
fn families<'a>(model: &'a Model, findings: &mut Findings) {
    let mut apart = apart(model);
    if apart.is_empty() {
        return;
    }
    let mut tell = |from: &[&'a NodeName], to: &[&'a NodeName], what: &str, place: Location| {
        for (from, to) in from
            .iter()
            .flat_map(|from| to.iter().map(move |to| (*from, *to)))
        {
            let Some(address) = apart.remove(&(from, to)) else {
                continue;
            };
            findings.push(no_way(from, to, what, address).at(place.clone()));
        }
    };
    let role = model.cluster.edge.role.as_str();
    let edge = model.in_order().filter(|(_, node)| node.has_role(role));
    let edge: Vec<&NodeName> = edge.map(|(name, _)| name).collect();
    let mut seen = BTreeSet::new();
    for (name, site) in &model.sites {
        let instances = model.instances(site);
        if seen.insert(instances.clone()) {
            tell(
                &edge,
                &instances,
                &format!("the site `{name}`"),
                site.whole(),
            );
        }
    }
    for (name, zone) in &model.zones {
        let (primary, secondaries) = (
            model.nodes_of(&zone.primary),
            model.nodes_of(&zone.secondaries),
        );
        tell(
            &secondaries,
            &primary,
            &format!("the zone {name}"),
            zone.whole(),
        );
    }
    for (name, forward) in &model.forwards {
        if let Some(to) = &forward.to.node {
            let what = format!("the forward `{name}`");
            tell(
                &model.nodes_of(&forward.on),
                &[&to.value],
                &what,
                forward.place(to),
            );
        }
    }
}

fn no_way(from: &NodeName, to: &NodeName, what: &str, address: IpAddr) -> Finding {
    let family = family(address);
    let message = format!(
        "`{from}` asks `{to}` for {what}, but `{to}` has only {family} addresses and `{from}` has none"
    );
    Finding::warning(codes::EDGE_ADDRESS, message).hint(format!(
        "give `{from}` an {family} address, or put both into a VPN and name its network as `internal` in cluster.yaml"
    ))
}

/// The pairs of nodes without a family in common, with the address that the first would dial.
fn apart(model: &Model) -> BTreeMap<(&NodeName, &NodeName), IpAddr> {
    let all = || {
        model
            .nodes
            .values()
            .flat_map(|node| node.addresses.values())
    };
    let mut apart = BTreeMap::new();
    for (from, node) in model.nodes.iter().filter(|(_, n)| !n.addresses.is_empty()) {
        if all().all(|address| has_family(node, address.value)) {
            continue;
        }
        for to in model.nodes.keys() {
            let address = peer_address(model, from, to).filter(|to| !has_family(node, *to));
            apart.extend(address.map(|address| ((from, to), address)));
        }
    }
    apart
}
