//! Warns of nodes that must ask another at an address to which they have no way. Only a warning,
//! because a machine may have a route that its file does not show.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::ids::NodeName;
use crate::model::{Model, Node, Placement, edge_networks, has_family, peer_address};

#[derive(Clone, Copy)]
enum Gap {
    /// The asking node has no address of this one's family.
    Family(IpAddr),
    /// A private address, of a node that shares no network with the asking one.
    Network(IpAddr),
}

pub(super) fn family(address: IpAddr) -> &'static str {
    if address.is_ipv4() { "IPv4" } else { "IPv6" }
}

/// Each pair of nodes is reported once, at the first definition that needs it.
pub(super) fn peers<'a>(view: &View<'a>, findings: &mut Findings) {
    let model = view.model;
    let mut gaps = gaps(model);
    if gaps.is_empty() {
        return;
    }
    let mut tell = |from: &[&'a NodeName], to: &[&'a NodeName], what: &str, place: Location| {
        for from in from {
            for to in to {
                let gap = gaps.remove(&(*from, *to));
                findings.extend(gap.map(|gap| finding(from, to, what, gap).at(place.clone())));
            }
        }
    };
    let edge = model.nodes_of(&Placement::Role(model.cluster.edge.role.clone()));
    let mut seen = BTreeSet::new();
    for (name, site) in &model.sites {
        let instances = model.instances(site);
        if seen.insert(instances.clone()) {
            let what = format!("the site `{name}`");
            tell(&edge, &instances, &what, site.whole());
        }
    }
    for (name, zone) in &model.zones {
        let (from, to) = (&zone.secondaries, &zone.primary);
        let (from, to) = (model.nodes_of(from), model.nodes_of(to));
        tell(&from, &to, &format!("the zone {name}"), zone.whole());
    }
    for (name, forward) in &model.forwards {
        if let Some(to) = &forward.to.node {
            let (from, what) = (
                model.nodes_of(&forward.placement()),
                format!("the forward `{name}`"),
            );
            tell(&from, &[&to.value], &what, forward.place(to));
        }
    }
}

fn finding(from: &NodeName, to: &NodeName, what: &str, gap: Gap) -> Finding {
    const VPN: &str = "put both into a VPN and name its network as `internal` in cluster.yaml";
    match gap {
        Gap::Family(address) => {
            let family = family(address);
            let message = format!(
                "`{from}` connects to `{to}` for {what}, but `{to}` has only {family} addresses and `{from}` has none"
            );
            Finding::warning(codes::EDGE_ADDRESS, message)
                .hint(format!("give `{from}` an {family} address, or {VPN}"))
        }
        Gap::Network(address) => {
            let message = format!(
                "`{from}` connects to `{to}` for {what} at the private address {address}, but they share no network"
            );
            Finding::warning(codes::NO_SHARED_NETWORK, message).hint(format!(
                "{VPN}; if a route exists, list both ranges under one name in `networks`"
            ))
        }
    }
}

fn gaps(model: &Model) -> BTreeMap<(&NodeName, &NodeName), Gap> {
    let mut gaps = BTreeMap::new();
    for (name, from) in model.nodes.iter().filter(|(_, n)| !n.addresses.is_empty()) {
        for (other, to) in &model.nodes {
            let gap = match peer_address(model, name, other) {
                Some(address) if !has_family(from, address) => Gap::Family(address),
                Some(address) if is_private(address) && is_apart(model, from, to) => {
                    Gap::Network(address)
                }
                _ => continue,
            };
            gaps.insert((name, other), gap);
        }
    }
    gaps
}

/// Everyone reaches the networks in which sites are published, whatever their addresses.
fn is_apart(model: &Model, from: &Node, to: &Node) -> bool {
    !edge_networks(model)
        .chain(from.addresses.keys())
        .any(|network| to.addresses.contains_key(network))
}

fn is_private(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            let is_carrier_grade = matches!(address.octets(), [100, 64..=127, ..]);
            address.is_private() || address.is_link_local() || is_carrier_grade
        }
        IpAddr::V6(address) => address.is_unique_local() || address.is_unicast_link_local(),
    }
}
